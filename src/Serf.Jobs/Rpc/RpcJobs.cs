using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Jobs.Handlers;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Jobs.Rpc;

// The requests and replies of the commands for work queues: docs/protocol/rpc.md#queues.

/// <summary>Body of <c>jobs</c>.</summary>
/// <param name="Name">Empty for all queues.</param>
/// <param name="State">Empty for all states.</param>
/// <param name="Limit">0 for the most that a reply can have.</param>
/// <param name="Id">If not empty, only this job, which may have ended.</param>
/// <param name="IsBrief">The payloads are left out.</param>
internal record struct JobsRequest(ByteString Name, string State, int Limit, string Id, bool IsBrief) : IRecord
{
    /// <summary>Nanoseconds for which the reply waits while the job with <see cref="Id"/> is open.</summary>
    public long Wait { get; set; }

    /// <summary>The ID of the last job of the previous list; null or empty for the first list.</summary>
    public string? After { get; set; }

    /// <summary>The job with <see cref="Id"/> comes with its payload, even if that is a file.</summary>
    public bool WantsLarge { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        After = fields.Includes(After is { Length: > 0 }) ? fields.Text(6, "After"u8, After) : null;
        IsBrief = fields.Flag(4, "Brief"u8, IsBrief);
        Id = fields.Text(3, "ID"u8, Id);
        WantsLarge = fields.Flag(7, "Large"u8, WantsLarge, isOptional: true);
        Limit = fields.Number(2, "Limit"u8, Limit);
        Name = fields.Text(0, "Name"u8, Name);
        State = fields.Text(1, "State"u8, State);
        Wait = fields.Includes(Wait != 0) ? fields.Number(5, "Wait"u8, Wait) : 0;
    }
}

/// <summary>Body of <c>cancel-job</c>, and an entry of <see cref="RetryJobsRequest"/>.</summary>
/// <param name="Signature">Of a retry; null for none.</param>
internal record struct NamedJob(string Id, byte[]? Signature = null) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Id = fields.Text(0, "ID"u8, Id);
        Signature = fields.Includes(Signature is not null) ? fields.Bytes(1, "Signature"u8, Signature) : null;
    }
}

/// <summary>Body of <c>retry-jobs</c>.</summary>
internal record struct RetryJobsRequest(IReadOnlyList<NamedJob> Jobs) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Jobs = fields.Records(0, "Jobs"u8, Jobs);
}

/// <summary>Body of <c>create-queue</c>, <c>clear-queue</c> and <c>delete-queue</c>.</summary>
internal record struct QueueRequest(ByteString Name) : IRecord
{
    /// <summary>Restricts <c>clear-queue</c> to the waiting or the delayed jobs; null or empty for both.</summary>
    public string? State { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Name = fields.Text(0, "Name"u8, Name);
        State = fields.Includes(State is { Length: > 0 }) ? fields.Text(1, "State"u8, State) : null;
    }
}

/// <summary>Reply to the commands that change queues or jobs.</summary>
/// <param name="Count">The jobs that were retried or cancelled.</param>
/// <param name="Running">The nodes on which cancelled jobs are still running, separated by commas.</param>
/// <param name="Unconfirmed">Why the change may be missing on a disk or on a member; or empty.</param>
internal record struct QueueChange(int Count, string Running = "", string Unconfirmed = "") : IRecord
{
    /// <summary>The failed members, which may still run cancelled jobs; null for none.</summary>
    public IReadOnlyList<ByteString>? FailedMembers { get; set; }

    /// <summary>The running jobs that <c>clear-queue</c> has left alone.</summary>
    public int KeptRunningCount { get; set; }

    /// <summary>The failed jobs that <c>clear-queue</c> has left alone.</summary>
    public int KeptFailedCount { get; set; }

    /// <summary>The delayed jobs that <c>clear-queue</c> has left alone.</summary>
    public int KeptDelayedCount { get; set; }

    /// <summary>The part of <see cref="Count"/> that was delayed, if a queue was cleared or deleted.</summary>
    public int DelayedCount { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Count = fields.Number(0, "Count"u8, Count);
        DelayedCount = fields.Includes(DelayedCount != 0) ? fields.Number(6, "Delayed"u8, DelayedCount) : 0;
        FailedMembers = fields.Includes(FailedMembers is { Count: > 0 })
            ? fields.Texts(3, "FailedMembers"u8, FailedMembers!)
            : null;
        KeptDelayedCount =
            fields.Includes(KeptDelayedCount != 0) ? fields.Number(7, "KeptDelayed"u8, KeptDelayedCount) : 0;
        KeptFailedCount = fields.Includes(KeptFailedCount != 0) ? fields.Number(5, "KeptFailed"u8, KeptFailedCount) : 0;
        KeptRunningCount =
            fields.Includes(KeptRunningCount != 0) ? fields.Number(4, "KeptRunning"u8, KeptRunningCount) : 0;
        Running = fields.Text(1, "Running"u8, Running);
        Unconfirmed = fields.Text(2, "Unconfirmed"u8, Unconfirmed);
    }
}

/// <summary>Reply to <c>queues</c>. The fields are those of <see cref="IJobQueues"/>.</summary>
/// <param name="NotReadyReason">Why the node has not joined its cluster; or empty.</param>
internal record struct QueueList(
    IReadOnlyList<RpcQueue> Queues, bool IsDraining, int HeldCount, string Pause, string NotReadyReason) : IRecord
{
    public readonly List<QueueSummary> Summaries =>
        (Queues ?? []).Select(static queue => queue.Summary).ToList();

    /// <summary>The agent has release 2.0 or later. Clients of 2.0 ask for each of its six flags.</summary>
    public bool IsCurrent { get; set; }

    /// <inheritdoc cref="IJobQueues.HasSuccessor"/>
    public bool HasSuccessor { get; set; }

    /// <summary>The names whose events wait for a first worker, those with the most first.</summary>
    public readonly List<QueueSummary> Unhandled =>
        [.. Summaries.Where(static queue => !queue.IsQueue).OrderByDescending(static queue => queue.WaitingCount)];

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        _ = fields.Flag(12, "Backoff"u8, IsCurrent, isOptional: true);
        _ = fields.Flag(5, "Declares"u8, IsCurrent, isOptional: true);
        _ = fields.Flag(9, "Delays"u8, IsCurrent, isOptional: true);
        IsDraining = fields.Flag(1, "Draining"u8, IsDraining);
        HeldCount = fields.Number(2, "Held"u8, HeldCount);
        _ = fields.Flag(7, "Keys"u8, IsCurrent, isOptional: true);
        IsCurrent = fields.Flag(13, "Large"u8, IsCurrent, isOptional: true);
        NotReadyReason = fields.Text(4, "Obstacle"u8, NotReadyReason);
        Pause = fields.Text(3, "Pause"u8, Pause);
        Queues = fields.Records(0, "Queues"u8, Queues);
        HasSuccessor = fields.Flag(6, "Successor"u8, HasSuccessor, isOptional: true);
        _ = fields.Flag(8, "Waits"u8, IsCurrent, isOptional: true);
    }
}

/// <summary>One queue of a <see cref="QueueList"/>.</summary>
internal record struct RpcQueue(QueueSummary Summary) : IRecord
{
    private static readonly QueueSummary _empty = new(default, false, 0, 0, 0, 0, 0, 0, []);

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        QueueSummary queue = Summary ?? _empty;
        List<RpcWorker> workers = queue.Workers.ConvertAll(static worker => new RpcWorker(worker));
        Summary = queue with
        {
            DelayedCount = fields.Includes(queue.DelayedCount != 0)
                ? fields.Number(13, "Delayed"u8, queue.DelayedCount)
                : 0,
            FailedCount = fields.Number(4, "Failed"u8, queue.FailedCount),
            IsQueue = fields.Flag(1, "IsQueue"u8, queue.IsQueue),
            SucceededInLastMinute = fields.Number(7, "LastMinute"u8, queue.SucceededInLastMinute),
            Name = fields.Text(0, "Name"u8, queue.Name),
            NextDueAt = fields.Includes(queue.NextDueAt != 0) ? fields.Number(14, "NextDueAt"u8, queue.NextDueAt) : 0,
            OldestAt = fields.Number(5, "OldestAt"u8, queue.OldestAt),
            PausedCount = fields.Includes(queue.PausedCount != 0)
                ? fields.Number(15, "Paused"u8, queue.PausedCount)
                : 0,
            RetryingCount = fields.Includes(queue.RetryingCount != 0)
                ? fields.Number(11, "Retrying"u8, queue.RetryingCount)
                : 0,
            RunningCount = fields.Number(3, "Running"u8, queue.RunningCount),
            SucceededCount = fields.Number(6, "Succeeded"u8, queue.SucceededCount),
            WaitReason = fields.Includes(queue.WaitReason.Length > 0)
                ? fields.Text(10, "WaitReason"u8, queue.WaitReason)
                : "",
            WaitingCount = fields.Number(2, "Waiting"u8, queue.WaitingCount),
            WaitsFor = fields.Includes(queue.WaitsFor.Length > 0) ? fields.Text(12, "WaitsFor"u8, queue.WaitsFor) : "",
            Workers = fields.Records(8, "Workers"u8, workers)
                .Select(static worker => worker.Summary).ToList(),
        };
    }
}

/// <summary>One worker of an <see cref="RpcQueue"/>.</summary>
internal record struct RpcWorker(WorkerSummary Summary) : IRecord
{
    private static readonly WorkerSummary _empty = new(default, 0, false, false);

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        WorkerSummary worker = Summary ?? _empty;
        Summary = worker with
        {
            IsBackingOff = fields.Flag(3, "BackingOff"u8, worker.IsBackingOff),
            IsDraining = fields.Flag(2, "Draining"u8, worker.IsDraining),
            Failure = fields.Includes(!worker.Failure.IsEmpty) ? fields.Text(6, "Failure"u8, worker.Failure) : default,
            Trouble = fields.Includes(worker.Trouble != HandlerTrouble.None)
                ? HandlerTroubles.Parse(fields.Text(5, "Handler"u8, worker.Trouble.Label()))
                : HandlerTrouble.None,
            Node = fields.Text(0, "Node"u8, worker.Node),
            RunningCount = fields.Number(1, "Running"u8, worker.RunningCount),
            IsSilent = fields.Flag(4, "Silent"u8, worker.IsSilent, isOptional: true),
        };
    }
}

/// <summary>Reply to <c>jobs</c>.</summary>
/// <param name="HasMore">Further jobs match the request.</param>
/// <param name="NotReadyReason">Why the node has not joined its cluster; or empty.</param>
internal record struct JobList(IReadOnlyList<RpcJob> Jobs, bool HasMore, string NotReadyReason) : IRecord
{
    /// <inheritdoc cref="IJobQueues.ReliesOnOtherStores"/>
    public bool ReliesOnOtherStores { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Jobs = fields.Records(0, "Jobs"u8, Jobs);
        HasMore = fields.Flag(1, "More"u8, HasMore);
        NotReadyReason = fields.Text(2, "Obstacle"u8, NotReadyReason);
        ReliesOnOtherStores = fields.Flag(3, "OtherStores"u8, ReliesOnOtherStores, isOptional: true);
    }
}

/// <summary>A <see cref="JobInfo"/> or a <see cref="JobEnd"/>.</summary>
/// <param name="Since">When the state began, in milliseconds since 1970; 0 for a new job.</param>
/// <param name="KeptUntil">See <see cref="JobInfo.KeptUntil"/>.</param>
/// <param name="WaitsFor">See <see cref="JobInfo.WaitsFor"/>; null for none.</param>
internal record struct RpcJob(
    string Id, string State, string Node, long Since, ByteString Name = default, long SentAt = 0,
    int AttemptCount = 0, ByteString Reason = default, byte[]? Payload = null, long KeptUntil = 0,
    string? WaitsFor = null) : IRecord
{
    /// <summary>The state of the waiting jobs whose time has not come, in lists and wherever users see it.</summary>
    public const string Delayed = "delayed";

    /// <inheritdoc cref="JobInfo.DueAt"/>
    public long DueAt { get; set; }

    /// <summary>By its ID, such a job is <c>waiting</c>: clients of 2.0 take a new state for an end.</summary>
    public bool IsDelayed { get; set; }

    /// <summary>Its payload is a file, and is not listed.</summary>
    public bool HasLargePayload { get; set; }

    public readonly string ShownState => IsDelayed ? Delayed : State;

    private readonly EventId ParsedId => EventId.TryParse(Id, out EventId id) ? id : default;

    public static RpcJob Of(JobInfo job) => new(
        job.Id.ToString(), job.Phase.Label(), job.Node, job.State.At, job.Event.Name, job.SentAt,
        job.AttemptCount, job.State.Reason, job.Event.Payload, job.KeptUntil, job.WaitsFor)
    {
        DueAt = job.DueAt,
        IsDelayed = job.IsDelayed,
        HasLargePayload = job.HasLargePayload,
    };

    public static RpcJob Of(JobEnd end) => new(end.Id.ToString(), end.State, end.Node, end.At);

    /// <returns>Null if the word names no state of an open or failed job.</returns>
    public static JobPhase? PhaseOf(string state) => state switch
    {
        "waiting" or Delayed => JobPhase.Waiting,
        "running" => JobPhase.Running,
        "failed" => JobPhase.Failed,
        _ => null,
    };

    /// <returns>Null if the job has ended.</returns>
    public readonly JobInfo? ToInfo() => PhaseOf(State) is not { } phase ? null : new JobInfo(
        ParsedId,
        new UserEvent(ParsedId.Time, Name, Payload, coalesce: false),
        SentAt,
        phase,
        Node,
        JobState.New with { At = Since, Reason = Reason, RunCount = ushort.CreateSaturating(AttemptCount) })
    {
        DueAt = DueAt,
        IsDelayed = IsDelayed,
        HasLargePayload = HasLargePayload,
        KeptUntil = KeptUntil,
        WaitsFor = WaitsFor ?? "",
    };

    public readonly JobEnd ToEnd() => new(ParsedId, State, Node, Since);

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        AttemptCount = fields.Number(6, "Attempts"u8, AttemptCount);
        IsDelayed = fields.Flag(11, "Delayed"u8, IsDelayed, isOptional: true);
        DueAt = fields.Includes(DueAt != 0) ? fields.Number(12, "DueAt"u8, DueAt) : 0;
        Id = fields.Text(0, "ID"u8, Id);
        KeptUntil = fields.Includes(KeptUntil != 0) ? fields.Number(9, "KeptUntil"u8, KeptUntil) : 0;
        HasLargePayload = fields.Flag(15, "Large"u8, HasLargePayload, isOptional: true);
        Name = fields.Text(4, "Name"u8, Name);
        Node = fields.Text(2, "Node"u8, Node);
        Payload = fields.Bytes(8, "Payload"u8, Payload);
        Reason = fields.Text(7, "Reason"u8, Reason);
        SentAt = fields.Number(5, "SentAt"u8, SentAt);
        Since = fields.Number(3, "Since"u8, Since);
        State = fields.Text(1, "State"u8, State);
        WaitsFor = fields.Includes(WaitsFor is { Length: > 0 }) ? fields.Text(10, "WaitsFor"u8, WaitsFor ?? "") : null;
    }
}
