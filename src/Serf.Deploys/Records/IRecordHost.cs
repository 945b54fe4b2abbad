using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;

namespace Serf.Deploys.Records;

/// <summary>The node, as <see cref="RunRecorder"/> needs it. Calls come on the handler thread.</summary>
internal interface IRecordHost
{
    /// <summary>The run is over, and must not be reported before <see cref="OnSaved"/>.</summary>
    void OnSaving(EventId id);

    /// <summary>The next agent would know that the run awaits its check.</summary>
    void OnSaved(EventId id);

    /// <summary>The wait for the return and the check has ended.</summary>
    void OnVerdict(UserEvent userEvent, HandlerResult verdict);

    /// <param name="found">Gets the event with the node's present name and tags, on the handler thread.</param>
    void Describe(UserEvent userEvent, Action<HandlerInvocation> found);
}
