using System;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;

namespace Serf.Cluster.Results;

/// <summary>
/// Answers an extension's question to all members. The question travels as the ID of a <see cref="HandlerProbe"/>, and
/// the answer as a result. Calls come on the node's thread.
/// </summary>
internal interface IProbeAnswerer
{
    bool Owns(EventId probe);

    /// <param name="found">Called on that thread, at once or later. It gets null if this node has no answer.</param>
    void Answer(EventId probe, HandlerResultStore store, Action<HandlerResult?> found);
}
