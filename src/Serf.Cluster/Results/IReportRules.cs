namespace Serf.Cluster.Results;

/// <summary>
/// What an extension adds to this node's reports. The defaults add nothing. Calls come on the node's thread.
/// </summary>
internal interface IReportRules
{
    /// <summary>The host has received an event, which need not be for this node.</summary>
    void OnDelivered(UserEvent userEvent)
    {
    }

    /// <summary>Whether the extension runs the event in place of the handlers, beside others of its name.</summary>
    bool Runs(UserEvent userEvent) => false;

    /// <returns>Null for an event that is for the handlers.</returns>
    EventReport? Describe(HandlerResultStore store, EventRuns entry) => null;

    /// <summary>The last step of each report.</summary>
    EventReport Complete(EventRuns entry, EventReport report) => report;

    /// <returns>Null if the failed runs may be repeated. Otherwise <see cref="Describe"/> has a report.</returns>
    string? RefusalOfRetry(UserEvent userEvent) => null;

    /// <summary>A signer has asked to end the run of an event, or to keep it from starting.</summary>
    void Stop(EventId id, string signer)
    {
    }
}

internal sealed class NoReportRules : IReportRules;
