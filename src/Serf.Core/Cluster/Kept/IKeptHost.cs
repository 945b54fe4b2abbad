using System;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Kept;

/// <summary>The program around <see cref="KeptEvents"/>. Calls and callbacks are on the node's thread.</summary>
internal interface IKeptHost
{
    /// <summary>Replaces and syncs the file of the table, on another thread.</summary>
    /// <param name="onCompleted">Receives null or the error.</param>
    void Save(byte[] content, Action<string?, Instant> onCompleted);

    /// <summary>Replaces the tags that show this node's versions.</summary>
    void SetTags(Tags tags, Instant now);
}
