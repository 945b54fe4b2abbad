using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>Runs the events that <see cref="IReportRules.Runs"/> names, for a <see cref="HandlerLink"/>.</summary>
internal interface IEventRunner
{
    /// <summary>On the node's thread.</summary>
    void Begin(HandlerInvocation invocation);

    /// <summary>On the node's thread.</summary>
    void OnEnded(UserEvent userEvent, Instant now);

    /// <summary>Whether a result of any event is <see cref="HandlerResult.IsHiddenFromEarlier"/>. Any thread.</summary>
    bool Hides(UserEvent userEvent, HandlerResult result);
}
