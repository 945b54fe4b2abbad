using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>The progress of one node's handlers on one event.</summary>
internal enum RunState : byte
{
    /// <summary>The node does not know the event, or has forgotten it.</summary>
    Unknown = 0,

    /// <summary>No handler on the node matches the event.</summary>
    NoHandler = 1,

    /// <summary>A newer event with the same name has replaced it.</summary>
    Merged = 2,

    /// <summary>A handler runs, or will run.</summary>
    Waiting = 3,

    /// <summary>All handlers have ended.</summary>
    Ended = 4,

    /// <summary>
    /// Handlers match the event, but none has run: they were configured later, or the event was skipped.
    /// </summary>
    NotRun = 5,

    /// <summary>The event is a job that this node could run. No node has finished it.</summary>
    Queued = 6,

    /// <summary>The event is a job that this node has not run, and will not.</summary>
    Elsewhere = 7,

    /// <summary>The event is a job, and this node has it.</summary>
    Taken = 8,

    /// <summary>The node has joined the cluster after the event was sent, and never gets it.</summary>
    JoinedLater = 9,

    /// <summary>The node is alive and has not answered.</summary>
    Silent = 16,

    /// <summary>The node has failed or has left.</summary>
    Down = 17,

    /// <summary>The node runs a program that does not report on its handlers.</summary>
    Foreign = 18,
}

/// <summary>The report of one node on the handlers of one event.</summary>
/// <param name="Results">One for each run that has ended, in their order.</param>
/// <param name="KeepsEvents">
/// The node has an event store. Of a node that is down: it receives the event when it is back.
/// </param>
internal sealed record EventReport(
    RunState State, IReadOnlyList<HandlerResult> Results, bool KeepsEvents = false)
{
    /// <summary>A value of <see cref="Unfinished"/>. Requesters decide by it, and those of 2.0 show it.</summary>
    public const string InLine = "waiting in line";

    /// <summary>The handlers have not finished the event, and none of them runs it now.</summary>
    public bool IsInLine => State == RunState.Waiting && Unfinished == InLine;

    /// <summary>The node does not know the event, and never will: it has come without data, and later.</summary>
    public bool NeverReceives { get; init; }

    /// <inheritdoc cref="FailureKind.NewAgent"/>
    public bool IsFromNewAgent => Results is [{ Kind: FailureKind.NewAgent }];

    /// <inheritdoc cref="FailureKind.Unwritable"/>
    public bool HasDiskError => State == RunState.Unknown && Results is [{ Kind: FailureKind.Unwritable }];

    /// <inheritdoc cref="FailureKind.Unchecked"/>
    public bool IsUnchecked => State == RunState.Ended && Results is [.., { Kind: FailureKind.Unchecked }];

    /// <summary>Only <c>one:</c> handlers of the node match the event.</summary>
    public bool IsJob { get; init; }

    /// <summary>The node has other handlers too, and has run the event as a job.</summary>
    public bool HasRunJob { get; init; }

    /// <summary>
    /// The requester's table says that the event is a job, so only the run of that counts. Other nodes do not receive
    /// this field.
    /// </summary>
    public bool IsForJob { get; init; }

    /// <summary>
    /// The node has no handler, although the sender has named it. Other nodes do not receive this field.
    /// </summary>
    public bool IsNamed { get; init; }

    /// <summary>The results end with the runs that decide the job.</summary>
    public bool DecidesJob => HasRunJob || (IsJob && State == RunState.Ended);

    /// <summary>The last run of the job has succeeded, whatever the node's other handlers have done.</summary>
    public bool HasJobSucceeded => DecidesJob && Results is [] or [.., { IsSuccess: true }];

    /// <summary>Nothing more will happen by itself.</summary>
    public bool IsFinal =>
        State is RunState.NoHandler or RunState.Merged or RunState.Ended or RunState.NotRun
            or RunState.Foreign or RunState.Elsewhere or RunState.JoinedLater;

    /// <summary>How the node counts, unless <see cref="EventOutcome"/> excuses it.</summary>
    public NodeOutcome Outcome => State switch
    {
        RunState.Ended when IsUnchecked => NodeOutcome.Unfinished,
        RunState.Ended => IsSuccess ? NodeOutcome.Succeeded : NodeOutcome.Failed,
        RunState.Waiting or RunState.Taken => NodeOutcome.Unfinished,
        RunState.Down => NodeOutcome.Down,
        RunState.NoHandler or RunState.JoinedLater => NodeOutcome.Excused,
        RunState.Queued or RunState.Elsewhere => NodeOutcome.Excused,
        _ => NodeOutcome.Unknown,
    };

    /// <summary>The node should have run a handler.</summary>
    public bool IsCounted => Outcome != NodeOutcome.Excused;

    /// <summary>The newer event that has replaced this one. The report is about that event.</summary>
    public EventId? ReplacedBy { get; init; }

    /// <summary>
    /// Another event of this name: a newer one that ran before this event, or an older one that ran after it.
    /// </summary>
    public EventId? OutOfOrderWith { get; init; }

    /// <summary>The event is not coalesced, so <see cref="OutOfOrderWith"/> is no failure.</summary>
    public bool AllowsAnyOrder { get; init; }

    /// <summary>The node may have ended up with another payload than the other nodes.</summary>
    public bool IsOutOfOrder => OutOfOrderWith is not null && !AllowsAnyOrder;

    /// <summary>
    /// The node has no handler for the event, but one for this similar name. Usually empty.
    /// </summary>
    public string Nearest { get; init; } = "";

    /// <summary>The handlers of applications that a waiting node waits for, or <see cref="InLine"/>.</summary>
    public string Unfinished { get; init; } = "";

    /// <summary>The thousandths of the event's files that the node has; null unless a run waits for them.</summary>
    public int? Fetched { get; init; }

    /// <summary>Null unless a run waits for nothing but such a process.</summary>
    public OutputHolder? Holder { get; init; }

    /// <summary>The signer of the event, by this node's setting; empty for none.</summary>
    public string Signer { get; init; } = "";

    /// <summary>
    /// The nodes that the event is for; null for all. Other nodes do not receive this field.
    /// </summary>
    public EventTarget? Target { get; init; }

    /// <summary>A planner has chosen the nodes of <see cref="Target"/>. Other nodes do not receive it.</summary>
    public bool IsPlanned { get; init; }

    /// <summary>The name of the event; empty if the node does not know it. Other nodes do not receive it.</summary>
    public ByteString Name { get; init; }

    /// <summary>This node has the event with the flag for coalescing. Other nodes do not receive this field.</summary>
    public bool IsCoalesced { get; init; }

    /// <summary>Null unless the event needs rules of its own. Other nodes do not receive this field.</summary>
    public WatchRules? Rules { get; init; }

    /// <summary>The event has files. Other nodes do not receive this field.</summary>
    public bool HasFiles { get; init; }

    /// <summary>The report of a node that does not run a command.</summary>
    public static EventReport RefusalOfCommand(string reason) => FailureOfCommand(FailureText.Refusal(reason));

    /// <summary>The report of a node that has no result of a process.</summary>
    public static EventReport FailureOfCommand(string failure) =>
        new(RunState.Ended, [new HandlerResult("", 1, failure, default, 0, [], IsOver: true)]);

    /// <summary>The last run of every handler.</summary>
    public List<HandlerResult> LastResults
    {
        get
        {
            Dictionary<string, HandlerResult> last = [];
            foreach (HandlerResult result in Results)
            {
                last[result.Command] = result;
            }

            return [.. last.Values];
        }
    }

    /// <summary>The last run of every handler has succeeded, and in the right order.</summary>
    public bool IsSuccess =>
        State == RunState.Ended && !IsOutOfOrder && LastResults.TrueForAll(static result => result.IsSuccess);
}

/// <summary>Receives the nodes' reports on one event. It must not call the node.</summary>
internal interface IResultSink
{
    /// <summary>The sink knows that the event is a plain one for all nodes.</summary>
    bool IsOfUntargeted => false;

    /// <summary>False for a node that need not be asked.</summary>
    bool Wants(ByteString node) => true;

    /// <summary>A node has sent a new report.</summary>
    void Reported(ByteString node, EventReport report);

    /// <summary>An extension knows how the event has ended. This comes after all reports of a wait.</summary>
    void Concluded(EventFate fate)
    {
    }

    /// <summary>
    /// This is the last call. Nodes whose handlers have not ended were reported once more before it.
    /// </summary>
    void Ended();
}
