namespace Serf.Cluster.Handlers;

/// <summary>An event that waits for a command.</summary>
/// <param name="Rank">The place in the configuration of the filter that has matched.</param>
internal readonly record struct WaitingRun(HandlerInvocation Invocation, int Rank, RunLine Line)
{
    public Arrival Arrival => Invocation.Arrival;

    /// <summary>The original's order: the oldest event first, and its handlers as they are configured.</summary>
    public bool IsBefore(WaitingRun other) =>
        Arrival == other.Arrival ? Rank < other.Rank : Arrival.IsBefore(other.Arrival);
}
