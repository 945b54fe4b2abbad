using System;
using System.Globalization;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.History;

/// <summary>One line of the history: an event, a query, the run of a handler, the end of a job, or a
/// change of a member.</summary>
/// <param name="At">Milliseconds since 1970.</param>
/// <param name="Kind"><c>event</c>, <c>run</c>, <c>query</c>, <c>query-run</c>, <c>done</c>, <c>gap</c>,
/// <c>command</c>, <c>fetch</c>, <c>fetch-run</c>, <c>force-leave</c>, <c>once</c>, <c>rollout</c>, a change of keys
/// such as <c>use-key</c>, or the type of a member event.</param>
/// <param name="Name">The name of the event or the member; empty for a run from the event store.</param>
/// <param name="Id">The ID of the event; the default for a member.</param>
/// <param name="Payload">Null for none.</param>
/// <param name="Sender">
/// The hash of the sender's name (<see cref="EventOrigin.HashOf"/>), or 0. For <c>done</c>, the hash of the
/// node that finished the job.
/// </param>
/// <param name="Detail">
/// The reason for a change or for a failed run; empty for success. For <c>done</c>, the outcome.
/// </param>
/// <param name="Command">The handler of a run.</param>
internal sealed record HistoryEntry(
    long At, string Kind, string Name, EventId Id = default, byte[]? Payload = null, uint Sender = 0,
    string Detail = "", string Command = "", TimeSpan Duration = default)
{
    public const string Event = "event";
    public const string Run = "run";
    public const string Query = "query";
    public const string QueryRun = "query-run";
    public const string Done = "done";
    public const string Gap = "gap";
    public const string MemberUpdate = "member-update";
    public const string ForceLeave = "force-leave";
    public const string Once = "once";

    /// <summary>A command of <c>serf run</c>. Readers that act on events must not take it for one.</summary>
    public const string CommandEvent = "command";

    /// <summary>The record of a kept event, also when a node sends it to itself to run it.</summary>
    public const string Kept = "kept";

    /// <summary>The deletion of a kept event.</summary>
    public const string KeptDeletion = "kept-delete";
    public const string KeptAttempt = "kept-attempt";

    /// <summary>An event that only spreads the files of a rollout, and its result on a node.</summary>
    public const string Fetch = "fetch";

    /// <inheritdoc cref="Fetch"/>
    public const string FetchRun = "fetch-run";

    /// <summary>A <see cref="ClosingEvent"/>. It has the name and the payload of its rollout's batches.</summary>
    public const string RolloutEnd = "rollout";

    /// <summary>The <see cref="NodeHash"/> of runs. A history has only those of its own node.</summary>
    public const uint OwnNodeHash = 1;

    /// <summary>The job of a <c>done</c> entry had run before.</summary>
    public bool IsAgain { get; init; }

    /// <summary>The entry belongs to a command. A run that is read from the store does not know that.</summary>
    public bool IsCommand { get; init; }

    /// <inheritdoc cref="UserEvent.Series"/>
    public EventId Rollout { get; init; }

    /// <summary>Null unless the entry is a valid <see cref="RolloutEnd"/>.</summary>
    public RolloutVerdict? Verdict { get; init; }

    /// <summary>The version of the deploy that a <see cref="RolloutEnd"/> ends; otherwise empty.</summary>
    public string Version { get; init; } = "";

    /// <summary>The last line of the output of a run that has failed; otherwise empty.</summary>
    public string LastLine { get; init; } = "";

    /// <inheritdoc cref="UserEvent.WholeTarget"/>
    public ByteString WholeTarget { get; init; }

    /// <inheritdoc cref="UserEvent.DueAt"/>
    public long DueAt { get; init; }

    /// <summary>The nodes that an event is for; empty for all.</summary>
    public string Target { get; init; } = "";

    /// <summary>The node that has sent an event or a query; empty if it is not known.</summary>
    public string SenderName { get; init; } = "";

    /// <summary>The signer of an event, of a query, or of the retry behind a run; empty for none.</summary>
    public string Signer { get; init; } = "";

    /// <summary>A signed event, for the search for its <see cref="Signer"/>; otherwise null.</summary>
    public UserEvent? Unchecked { get; init; }

    /// <summary>The Lamport time of a query.</summary>
    public ulong QueryTime { get; init; }

    public bool IsOfQuery => Kind is Query or QueryRun;

    /// <summary>The entry describes a user event.</summary>
    public bool IsOfEvent => Kind is Event or Fetch or CommandEvent or Kept or KeptDeletion or KeptAttempt;

    /// <summary>The entry describes a result for a user event.</summary>
    public bool IsOfRun => Kind is Run or FetchRun;

    /// <summary>The entry is of a kind that a reader may fold into a rollout.</summary>
    public bool IsRolloutStep => Kind == RolloutEnd || (IsOfEvent && (Kind != Event || Rollout != default));

    /// <summary>The <see cref="EventOrigin.HashOf"/> of the node that the entry is about; 0 if it is unknown.</summary>
    public uint NodeHash
    {
        get
        {
            if (IsOfRun || Kind == QueryRun)
            {
                return OwnNodeHash;
            }

            if (IsOfEvent || Kind is RolloutEnd or Query or Done)
            {
                return SenderName.Length > 0 ? EventOrigin.HashOf(ByteText.ToBytes(SenderName)) : Sender;
            }

            return EventOrigin.HashOf(ByteText.ToBytes(Kind == Once ? PartsOfOnce().Node : Name));
        }
    }

    /// <summary>Completions, and runs in the store, have no name: they know only the ID of their event.</summary>
    public bool HasName(string name)
    {
        if (Kind == Once)
        {
            return (Name + "@").StartsWith(name + "@", StringComparison.Ordinal);
        }

        return (IsOfQuery || IsOfEvent || IsOfRun || Kind == RolloutEnd) && Name == name;
    }

    /// <summary>The detail of a <see cref="Once"/> entry is such as "ended on web1: exit status 0".</summary>
    public (string State, string Node, string Reason) PartsOfOnce()
    {
        string[] halves = Detail.Split(": ", 2);
        string[] words = halves[0].Split(" on ", 2);
        return (words[0], words[^1], halves.Length > 1 ? halves[1] : "");
    }

    public static HistoryEntry Of(JobCompletion completion, bool isAgain) =>
        new(completion.At, Done, "", completion.Id, Sender: completion.Node, Detail: completion.OutcomeText)
        {
            IsAgain = isAgain,
        };

    public static HistoryEntry Of(UserEvent userEvent, long now)
    {
        HistoryEntry entry = OfAnyEvent(userEvent, now);
        if (userEvent.Marks.Role != EventRole.Closing)
        {
            return entry;
        }

        ClosingEvent? end = ClosingEvent.Parse(userEvent.Payload);
        return entry with
        {
            Kind = RolloutEnd,
            Name = end?.Name.ToString() ?? "",
            Payload = end is { Payload.Length: > 0 } ? end.Payload : null,
            Detail = end?.Reason ?? "",
            IsCommand = end?.IsCommand ?? false,
            Rollout = end?.Rollout ?? default,
            Target = "",
            Verdict = end?.Verdict,
            Version = end?.Label ?? "",
        };
    }

    private static HistoryEntry OfAnyEvent(UserEvent userEvent, long now) => new(
        userEvent.AcceptedAt != 0 ? userEvent.AcceptedAt : now,
        userEvent.Marks switch
        {
            { Files.IsFetchOnly: true } => Fetch,
            { Keep.Step: KeepStep.Attempt } => KeptAttempt,
            { Keep.Step: KeepStep.Record } => Kept,
            { Keep.Step: KeepStep.Deletion } => KeptDeletion,
            _ => userEvent.Marks.Command is null ? Event : CommandEvent,
        },
        userEvent.Name.ToString(),
        userEvent.Id,
        userEvent.Payload,
        userEvent.Origin.Sender)
    {
        IsCommand = userEvent.Marks.Command is not null || userEvent.Marks.IsDeploy,
        Rollout = userEvent.Series,
        Target = userEvent.Target?.ToString() ?? "",
        WholeTarget = userEvent.WholeTarget,
        DueAt = userEvent.DueAt,
        SenderName = userEvent.Sender.ToString(),
        Unchecked = userEvent.Signature is null ? null : userEvent,
    };

    /// <summary>Entries that a reader has missed, because it was too slow.</summary>
    public static HistoryEntry OfGap(long count, long now) => new(
        now,
        Gap,
        count.ToString(CultureInfo.InvariantCulture),
        Detail: "entries were dropped, because the reader was too slow");

    /// <param name="name">The name of the event, if it is known.</param>
    public static HistoryEntry Of(EventId id, HandlerResult result, string name = "") => new(
        result.EndedAt,
        result.IsFetchOnly ? FetchRun : Run,
        name,
        id,
        Detail: result.Failure,
        Command: result.Command,
        Duration: result.Duration)
    {
        Signer = result.RetrySigner,
        LastLine = result.IsSuccess ? "" : result.LastLine,
    };
}
