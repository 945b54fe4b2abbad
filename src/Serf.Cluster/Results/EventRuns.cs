using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>What <see cref="HandlerResultStore"/> knows about the runs for one event.</summary>
internal sealed class EventRuns(UserEvent userEvent)
{
    public UserEvent Event { get; } = userEvent;

    /// <summary>The store has no results from before the agent's restart that are missing here.</summary>
    public bool IsWhole { get; set; }

    /// <summary>Waiting or coalesced; unknown once the handlers have received the event.</summary>
    public RunState State { get; set; }

    /// <summary>The newer event that a coalesced one has given way to.</summary>
    public EventId ReplacedBy { get; set; }

    /// <summary>Null if no handler has received the event since the agent's start.</summary>
    public RunOrder.Place? Place { get; set; }

    /// <summary>Null if the handlers received the event before the agent's start.</summary>
    public int? RunCount { get; set; }

    /// <summary>Runs on request that have not ended.</summary>
    public int RepeatCount { get; set; }

    /// <summary>The first failure among those runs; null for none.</summary>
    public string? RepeatFailure { get; set; }

    /// <summary>Gets that failure when the last of them has ended; null for nobody.</summary>
    public Action<string?>? OnRepeated { get; set; }

    /// <summary>See <see cref="HandlerResultStore.Hold"/>.</summary>
    public int HoldCount { get; set; }

    /// <summary>Why an event that has not been delivered will not run; null if it may.</summary>
    public string? Refusal { get; set; }

    public ulong LastRetry { get; set; }

    /// <summary>Until then, somebody may be waiting for the results.</summary>
    public Instant AwaitedUntil { get; set; } = Instant.LongAgo;

    /// <summary>The event is among those that may be forgotten.</summary>
    public bool IsSettled { get; set; }

    public bool IsStored => Event.IsStored;

    /// <summary>Results are still to come, and would be lost if the event were forgotten. The store finds
    /// its own events again.</summary>
    public bool IsOpen => State == RunState.Waiting || RepeatCount > 0 || HoldCount > 0 || LacksUnstoredRuns;

    /// <summary>Runs that have ended and will not be retried.</summary>
    public int OverCount { get; private set; }

    public List<HandlerResult> Results { get; } = [];

    /// <summary>An extension's last word on the runs; null before it.</summary>
    public HandlerResult? Verdict { get; set; }

    private bool LacksUnstoredRuns => !IsStored && OverCount < RunCount;

    /// <summary>Whether a handler has yet to finish the event.</summary>
    public bool IsWaiting(EventHandling handling)
    {
        if (RepeatCount > 0)
        {
            return true;
        }

        // The handlers' own progress outlives the agent, unlike the counts here.
        return IsStored ? handling.IsPending : OverCount < (RunCount ?? int.MaxValue);
    }

    public void Add(HandlerResult result)
    {
        // A retry needs a verdict of its own.
        Verdict = null;
        if (result.IsOver)
        {
            OverCount++;
        }

        if (Results.Count >= Limits.RunResultCountMax)
        {
            // Keeps the latest result of each handler, replacing any earlier result.
            Results.RemoveAt(Math.Max(Results.FindIndex(old => old.Command == result.Command), 0));
        }

        Results.Add(result);
    }

    /// <summary>Adds the results in the store, except those that are here already.</summary>
    public void Complete(List<HandlerResult> stored)
    {
        if (!IsWhole)
        {
            if (Results.Count == 0 && stored is [.., { IsVerdict: true } verdict])
            {
                Verdict ??= verdict;
            }

            stored.RemoveAll(static old => old.IsVerdict);
            stored.RemoveAll(old => Results.Exists(result =>
                result.Command == old.Command && result.Attempt == old.Attempt && result.EndedAt == old.EndedAt));
            Results.InsertRange(0, stored);
            IsWhole = true;
        }
    }
}
