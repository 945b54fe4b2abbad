namespace Serf.Cluster.Results;

/// <summary>How an event has ended by an extension's own account, which outlives the nodes' reports.</summary>
/// <param name="State">A word that clients see.</param>
/// <param name="Worker">The node of a success or a failure, or its hash if it is forgotten. Otherwise empty.</param>
/// <param name="Failure">Empty unless the run has failed.</param>
internal abstract record EventFate(string State, string Worker, string Failure)
{
    /// <summary>A sentence for users.</summary>
    public abstract string Text { get; }

    /// <returns>What the worker would report, less its command and output; null if there is no worker.</returns>
    public abstract EventReport? ToReport();
}
