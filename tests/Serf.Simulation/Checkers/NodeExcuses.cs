using Serf.Simulation.Reports;

namespace Serf.Simulation.Checkers;

/// <summary>The excuses of the worlds with members, event stores and their handlers.</summary>
internal static class NodeExcuses
{
    public const string Asked = "nodes asked in calm";
    public const string AskedLocally = "nodes asked in calm with the local profile";
    public const string Steps = "steps of key rotations";
    public const string WorldsWithForcedLeaves = "worlds with forced leaves";
    public const string WorldsWithoutSeeds = "worlds without join addresses";
    public const string Examinations = "final examinations";
    public const string Comparisons = "comparisons at rest";
    public const string Arrivals = "events that reached a store";
    public const string Copies = "pairs of a store and an event";
    public const string Runs = "runs of handlers";
    public const string FailedSyncs = "failed syncs before runs";
    public const string Receivers = "pairs of a node without a store and an event";

    private const string Handlers = "docs/event-handlers.md";
    private const string QueryPromise = "rarely one that gossip does not bring it";

    public static readonly Excuse QueryMissed =
        new(nameof(QueryMissed), "docs/protocol/cluster.md", QueryPromise, Asked, 0.003);

    /// <summary>That profile sends everything half as often.</summary>
    public static readonly Excuse QueryMissedLocally =
        new(nameof(QueryMissedLocally), "docs/protocol/cluster.md", QueryPromise, AskedLocally, 0.05);

    public static readonly Excuse RotationStepRepeated = new(
        nameof(RotationStepRepeated), "docs/security.md", "If it fails, you can safely run it again.", Steps, 0.15);

    /// <summary>An answer was on its way while its key was removed, so the query has waited for its timeout.</summary>
    public static readonly Excuse QueryLateAfterKeyRemoval = new(
        nameof(QueryLateAfterKeyRemoval), "docs/protocol/wire.md",
        "A receiver accepts both versions and tries all of its keys.", Steps, 0.02);

    /// <summary>Operators on both sides of a partition have removed each other's members.</summary>
    public static readonly Excuse JoinByHand = new(
        nameof(JoinByHand), "docs/commands.md", "the cluster stops counting it and trying to reconnect to it",
        WorldsWithForcedLeaves, 0.02);

    /// <summary>New nodes were joined only to each other, and no node has an address in the other cluster.</summary>
    public static readonly Excuse StrangersJoinedByHand = new(
        nameof(StrangersJoinedByHand), "docs/operations.md",
        "List two or three long-lived nodes in `retry_join`, the same on every node.", WorldsWithoutSeeds, 0.02);

    public static readonly Excuse SharedBucket = new(
        nameof(SharedBucket), "docs/protocol/gossip.md",
        "they exchange that bucket's status times without effect", Comparisons, 0.02);

    public static readonly Excuse OutOfOrderAfterWait = new(
        nameof(OutOfOrderAfterWait), Handlers,
        "If one of them is missing, the node waits up to 30 seconds for it before handling the later ones.",
        Arrivals, 0.01);

    public static readonly Excuse OutOfOrderBeforeMeeting = new(
        nameof(OutOfOrderBeforeMeeting), "docs/protocol/event-store.md",
        "their past events stay separate", Arrivals, 0.002);

    /// <summary>A node does not wait for an event that the store it fetches from has dropped.</summary>
    public static readonly Excuse OutOfOrderAfterDrop = new(
        nameof(OutOfOrderAfterDrop), Handlers, "drops its oldest events", Arrivals, 0.002);

    /// <summary>The store had dropped the event before its agent started, and the sender has made a copy.</summary>
    public static readonly Excuse CopyOfForgottenEvent = new(
        nameof(CopyOfForgottenEvent), "docs/protocol/events.md",
        "the agent still knows its last 512 events, until it restarts. In doubt, it delivers the copy.", Arrivals,
        0.00001);

    public static readonly Excuse MissingBeforeMeeting = new(
        nameof(MissingBeforeMeeting), Handlers, "A new node handles only the events that are sent after it joins",
        Copies, 0.4);

    /// <summary>Most stores have dropped an event, and one that has it has not chosen the one that lacks it.</summary>
    public static readonly Excuse MeetingArranged = new(
        nameof(MeetingArranged), Handlers, "drops its oldest events", Examinations, 0.002);

    /// <summary>A store has dropped events of that time. Its world has no jobs, which give way first.</summary>
    public static readonly Excuse MissingBelowFloor = new(
        nameof(MissingBelowFloor), Handlers, "drops its oldest events", Copies, 0.05);

    public static readonly Excuse LostWithFile = new(
        nameof(LostWithFile), "docs/protocol/event-store.md",
        "If some events cannot be found on any member, the agent logs their number and the handlers continue",
        Arrivals, 0.005);

    /// <summary>The event was not synced, and no store that has met this one has it.</summary>
    public static readonly Excuse UnrunWithoutCopy = new(
        nameof(UnrunWithoutCopy), "docs/protocol/event-store.md",
        "If a power failure loses events of other nodes, the node fetches them again.", Runs, 0.0005);

    /// <summary>The store is too small for its world, which has no jobs, and no longer has this event.</summary>
    public static readonly Excuse UnrunAfterDrop = new(
        nameof(UnrunAfterDrop), Handlers, "drops its oldest events", Runs, 0.012);

    /// <summary>The power has failed before the disk had synced any progress of the handler.</summary>
    public static readonly Excuse UnrunAsNewHandler = new(
        nameof(UnrunAsNewHandler), Handlers, "A new handler receives only the events that arrive from then on.",
        Runs, 0.002);

    public static readonly Excuse AgainAfterPowerFailure = new(
        nameof(AgainAfterPowerFailure), Handlers, "After a power failure, a node may repeat a run", Runs, 0.02);

    /// <summary>The handler has <c>no-repeat</c>.</summary>
    public static readonly Excuse AgainAfterFailedSync = new(
        nameof(AgainAfterFailedSync), "docs/protocol/event-store.md",
        "If that fails, the run starts anyway, and a power failure can repeat it.", FailedSyncs, 0.02);

    public static readonly Excuse MissingBeforeSnapshot = new(
        nameof(MissingBeforeSnapshot), "docs/protocol/cluster.md",
        "The node then ignores events and queries up to the stored times.", Receivers, 0.03);

    public static readonly Excuse MissingBeforeJoin = new(
        nameof(MissingBeforeJoin), Handlers, "A new node handles only the events that are sent after it joins",
        Receivers, 0.05);

    public static readonly Excuse MissingOutsideWindow = new(
        nameof(MissingOutsideWindow), "docs/protocol/cluster.md",
        "A user event or query is ignored if its time is more than 512 below the clock", Receivers, 0.6);
}
