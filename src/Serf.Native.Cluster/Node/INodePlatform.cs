using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Hosts;
using Serf.Primitives;

namespace Serf.Native.Node;

/// <summary>
/// The thread, clock and name service of a node: real ones, or those of a cluster in memory. Any thread may post work,
/// and never waits.
/// </summary>
internal interface INodePlatform : IPlatform
{
    /// <summary>Runs work that waits for the disk, in the order of the calls. The caller limits the amount.</summary>
    void RunOnDisk(Action work);

    /// <param name="found">Called later, on the node's thread.</param>
    void Resolve(IReadOnlyList<string> addresses, Action<IReadOnlyList<JoinTarget>, Instant> found);
}

/// <summary>The data directory of a node. Calls may block, and throw <see cref="System.IO.IOException"/>.</summary>
internal interface INodeDirectory
{
    /// <summary>What messages call the file.</summary>
    string PathOf(string name) => name;

    /// <returns>Null if there is no such file.</returns>
    byte[]? Read(string name);

    /// <returns>-1 if there is no such file.</returns>
    long SizeOf(string name);

    /// <summary>Appends to an existing file.</summary>
    void Append(string name, ReadOnlySpan<byte> bytes, bool syncs);

    /// <summary>Replaces the content in one step, and syncs it.</summary>
    void Replace(string name, ReadOnlySpan<byte> content);
}
