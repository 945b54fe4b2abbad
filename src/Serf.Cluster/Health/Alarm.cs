using System;
using System.Collections.Generic;

namespace Serf.Cluster.Health;

/// <summary>A present difference between what is wanted and what is (<c>docs/protocol/alarms.md</c>).</summary>
/// <param name="Kind">One of the constants.</param>
/// <param name="Name">Of the event, the job or the queue; empty for a command, and for members.</param>
/// <param name="Text">What has happened, and where.</param>
/// <param name="Reason">Why; may be empty.</param>
/// <param name="Nodes">Those that need attention, ordered by name; empty if they are not known.</param>
/// <param name="Id">A batch of the rollout, or the job of a queue that has failed last; empty for none.</param>
internal sealed record Alarm(string Kind, string Name, string Text, string Reason, List<string> Nodes, string Id = "")
{
    public const string NotReady = "not-ready";
    public const string MemberFailed = "member-failed";
    public const string MemberStopped = "member-stopped";
    public const string MemberStopping = "member-stopping";
    public const string Clock = "clock";
    public const string Disk = "disk";
    public const string OnceBlocked = "once-blocked";
    public const string Rollout = "rollout";
    public const string Version = "version";
    public const string Once = "once";
    public const string OnceOverdue = "once-overdue";
    public const string ReloadFailed = "reload-failed";
    public const string NoStore = "no-store";
    public const string PingsLost = "pings-lost";
    public const string EventsLost = "events-lost";
    public const string HandlerUnreachable = "handler-unreachable";
    public const string HandlerHangs = "handler-hangs";
    public const string HandlerBehind = "handler-behind";
    public const string HandlerFailed = "handler-failed";
    public const string QueueStalled = "queue-stalled";
    public const string QueueFull = "queue-full";
    public const string QueueFilesFull = "queue-files-full";
    public const string QueueFailed = "queue-failed";
    public const string QueueFailing = "queue-failing";
    public const string QueueWaiting = "queue-waiting";
    public const string QueueShared = "queue-shared";

    // The kinds of notices.
    public const string Trial = "trial";
    public const string Unfinished = "unfinished";
    public const string Check = "check";
    public const string Unselected = "unselected";
    public const string Unavailable = "unavailable";
    public const string Voters = "voters";

    /// <summary>What ends it. Empty for a notice that asks for nothing.</summary>
    public string Remedy { get; init; } = "";

    public bool IsOfQueue => Kind.StartsWith("queue-", StringComparison.Ordinal);

    /// <summary>A queue or a job of <c>serf once</c> can have the same name as a deploy.</summary>
    public bool IsOfRollout => Kind is Rollout or Version;

    /// <summary>The text, the reason and the remedy.</summary>
    public string Line
    {
        get
        {
            string text = Reason.Length == 0 ? Text : $"{Text} ({Reason})";
            return Remedy.Length == 0 ? text : $"{text}. {Remedy}";
        }
    }
}
