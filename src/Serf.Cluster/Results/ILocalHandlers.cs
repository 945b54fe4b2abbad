using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Signing;

namespace Serf.Cluster.Results;

/// <summary>
/// The handlers of a node, as <see cref="HandlerResultStore"/> needs them. Calls come on the node's thread.
/// Callbacks run there, at once or later.
/// </summary>
internal interface ILocalHandlers
{
    /// <summary>No handler is configured.</summary>
    bool IsEmpty { get; }

    /// <param name="found">Called after the results of all runs that it does not show as pending.</param>
    void Describe(UserEvent userEvent, Action<EventHandling> found);

    /// <param name="probe">See <see cref="HandlerProbe"/>.</param>
    void HasHandler(EventId probe, Action<bool> found);

    /// <summary>Runs the handler of each of these results once more.</summary>
    /// <param name="admission">The decision about the retry; null if the name needs no signature.</param>
    /// <param name="missing">Called once for each handler that no longer exists.</param>
    void Repeat(UserEvent userEvent, List<HandlerResult> failures, Admission? admission, Action missing);

    /// <returns>Null unless a run for the event waits for nothing but such a process.</returns>
    OutputHolder? HolderOf(EventId id);
}

/// <summary>The results in an event store, which outlive the agent.</summary>
internal interface IStoredResults
{
    /// <summary>Looks for an event and its runs. On the node's thread.</summary>
    /// <param name="found">Called on that thread, with null for an event that is not there.</param>
    void FindRuns(EventId id, Action<UserEvent?, List<HandlerResult>> found);

    /// <summary>Adds the stored versions of an event. On the node's thread.</summary>
    /// <param name="done">Called on that thread. Until then, another one may use the versions.</param>
    void FindVersions(EventVersions versions, Action done);

    /// <summary>Writes the result of a run after the last event. Any thread.</summary>
    void Add(EventId id, HandlerResult result);
}
