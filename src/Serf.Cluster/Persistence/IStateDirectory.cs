using System;
using Serf.Primitives;

namespace Serf.Cluster.Persistence;

/// <summary>Runs work that waits for the disk on another thread, in the order of the calls.</summary>
/// <param name="work">Returns null, or the error.</param>
/// <param name="onCompleted">Runs on the node's thread afterwards, with the result of the work.</param>
internal delegate void DiskRunner(Func<string?> work, Action<string?, Instant> onCompleted);

/// <summary>
/// What a <see cref="StateFile"/> and a <see cref="Journal"/> need of a directory. Calls may wait for the disk. Writes
/// return null, or the reason why they failed.
/// </summary>
internal interface IStateDirectory
{
    /// <summary>What messages call the file.</summary>
    string PathOf(string file) => file;

    /// <param name="sizeMax">The rest of a longer file may be left out.</param>
    /// <returns>Null if there is no such file.</returns>
    /// <exception cref="SerfException">The file cannot be read.</exception>
    byte[]? ReadAll(string file, int sizeMax);

    /// <summary>Writes and syncs a new file, renames it to the given name, and syncs the directory.</summary>
    string? Replace(string file, ReadOnlySpan<byte> content);

    /// <summary>Appends to a file that must exist, and syncs it. After a failure, some bytes may be in it.</summary>
    string? AppendSynced(string file, ReadOnlySpan<byte> bytes);
}
