using Serf.Simulation.Checkers;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Events;

/// <summary>
/// When a handler may never run for an accepted event. Each is counted once for the machine that causes it, however
/// many events are affected. Each limit is at least twice the rate that full worlds show.
/// </summary>
internal static class EventExcuses
{
    public const string NewMachines = "machines that joined a formed cluster";
    public const string VanishedMachines = "machines that vanished";
    public const string RetiredMachines = "machines that retired";

    private const string Store = "docs/protocol/event-store.md";
    private const string Acceptance = "The node syncs its own events before it confirms, delivers or gossips them";

    /// <summary>The machine had joined, or the sender listed it, but the sender's event clock was behind.</summary>
    public static readonly Excuse EventBelowCutoff = new(
        nameof(EventBelowCutoff), Store,
        "events below this Lamport time were sent before the node joined its cluster, and are not accepted",
        NewMachines, 0.05);

    /// <summary>Its sender had not joined yet, and no founder has received it.</summary>
    public static readonly Excuse EarlyEventNotSent = new(
        nameof(EarlyEventNotSent), "docs/protocol/events.md",
        "a new node that joins the sender must not run these events", NewMachines, 0.02);

    /// <summary>The power of a new machine has failed before any progress of the handler was on its disk.</summary>
    public static readonly Excuse EventBeforeFirstProgress = new(
        nameof(EventBeforeFirstProgress), "docs/event-handlers.md",
        "A new handler receives only the events that arrive from then on.", NewMachines, 0.02);

    /// <summary>A client has asked for a retry, and the result was only in the memory of an earlier agent.</summary>
    public static readonly Excuse RetryWithoutResult = new(
        nameof(RetryWithoutResult), "docs/protocol/failed-events.md",
        "A handler does run again if a kill or a full disk has taken its only result.", NodeExcuses.Runs, 0.001);

    /// <summary>The node's clock is wrong, and that of a later event's signer agrees. It counts for each run.</summary>
    public static readonly Excuse EventBetweenWrongClocks = new(
        nameof(EventBetweenWrongClocks), "docs/protocol/signatures.md",
        "a later event waits behind it that is valid by the node's clock", NodeExcuses.Runs, 0.002);

    /// <summary>Its signer's clock was ahead, and the handler has an event from a better clock to run.</summary>
    public static readonly Excuse EventFromFastClock = new(
        nameof(EventFromFastClock), "docs/protocol/signatures.md",
        "The last rule keeps a signer with a wrong clock from holding up a handler.", NodeExcuses.Runs, 0.015);

    /// <summary>A client has asked for a retry, and the clock of the node or of a signer is wrong.</summary>
    public static readonly Excuse RetryUnderWrongClock = new(
        nameof(RetryUnderWrongClock), "docs/protocol/signatures.md",
        "Queries, retries, commands and kept events do not wait", NodeExcuses.Runs, 0.003);

    /// <summary>No remaining machine must have it on its disk.</summary>
    public static readonly Excuse EventLostWithSender =
        new(nameof(EventLostWithSender), Store, Acceptance, VanishedMachines, 0.2);

    /// <summary>The same, and faults have disturbed the sender or all its receivers while it retired.</summary>
    public static readonly Excuse EventLostInRetirement =
        new(nameof(EventLostInRetirement), Store, Acceptance, RetiredMachines, 0.08);
}
