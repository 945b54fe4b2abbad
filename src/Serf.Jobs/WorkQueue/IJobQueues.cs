using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Jobs.Handlers;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The work queues of the cluster as operators see and change them. Each node answers from its own replica.
/// Calls come on the node's thread.
/// </summary>
internal interface IJobQueues
{
    /// <summary>This node takes no further jobs until it is resumed or restarted.</summary>
    bool IsDraining { get; }

    /// <summary>The jobs that this node's handlers hold. A draining node is idle at 0.</summary>
    int HeldCount { get; }

    /// <summary>Only other members have event stores, so only they know the events without a handler.</summary>
    bool ReliesOnOtherStores { get; }

    /// <summary>A live member would take over this node's events without a handler.</summary>
    bool HasSuccessor { get; }

    /// <summary>
    /// The failed members that may have jobs, ordered by name. One that is only cut off does not hear of a change.
    /// </summary>
    List<ByteString> FailedMembers { get; }

    /// <summary>
    /// Why this node waits for other members, such as <c>until most members answer</c>; or empty.
    /// </summary>
    string PauseOf(Instant now);

    /// <summary>
    /// The queues, and the names with events that no handler has received, ordered by name.
    /// </summary>
    List<QueueSummary> Summarize(Instant now);

    /// <returns>Null if the name is no queue and has no unhandled events.</returns>
    QueueSummary? Summarize(ByteString name, Instant now);

    /// <summary>The names of the queues that have a worker, in order; a cheap call.</summary>
    List<string> ServedNames(Instant now);

    /// <summary>The waiting and running jobs of a name, without delayed ones; a cheap call.</summary>
    int CountOpen(ByteString name);

    /// <summary>Whether events of this name are jobs; a cheap call.</summary>
    bool IsQueue(ByteString name);

    /// <summary>Whether a member has announced a <c>user:NAME</c> handler for exactly this name.</summary>
    bool HasEventHandler(ByteString name);

    /// <summary>Lists jobs, oldest first. Of the events without a handler, it knows only the newest.</summary>
    /// <param name="name">Empty for all queues.</param>
    /// <param name="phase">Null for all. Only then are delayed jobs among them.</param>
    /// <param name="after">Only jobs with a later ID are listed.</param>
    /// <param name="search">Null for all jobs.</param>
    List<JobInfo> List(
        ByteString name, JobPhase? phase, int countMax, EventId after = default, JobSearch? search = null);

    /// <summary>Lists the jobs whose time has not come, the next one first.</summary>
    /// <param name="name">Empty for all queues.</param>
    /// <param name="search">Null for all jobs.</param>
    List<JobInfo> ListDelayed(ByteString name, int countMax, JobSearch? search = null);

    /// <summary>The IDs of all delayed jobs; much cheaper for a long queue.</summary>
    List<EventId> ListDelayedIds(ByteString name);

    /// <summary>Adds <see cref="JobInfo.WaitsFor"/>, which costs too much for each look at a job.</summary>
    List<JobInfo> WithWaits(List<JobInfo> jobs, Instant now);

    /// <summary>The IDs of all waiting jobs that <see cref="List"/> knows; much cheaper for a long queue.</summary>
    List<EventId> ListWaiting(ByteString name);

    /// <summary>Whether events of this name wait in the event store, and have not become jobs yet.</summary>
    bool HasWaitingEvents(ByteString name);

    /// <returns>Null if the job has ended or is unknown.</returns>
    JobInfo? Find(EventId id);

    /// <returns>
    /// Null unless the job has succeeded, expired or been cancelled. The completion of an old job has node 0, and
    /// then only the outcome <see cref="JobOutcome.Ok"/> says something.
    /// </returns>
    JobCompletion? FindEnd(EventId id);

    /// <summary>Whether a worker has taken a job that was cancelled, before it heard of that.</summary>
    bool WasTakenLate(EventId id);

    /// <summary>Waits until the queues have all jobs that any member has now. A disk may hold them up too.</summary>
    /// <param name="onCompleted">Called with null, or with the reason why some may be missing.</param>
    void AwaitAllJobs(Action<string?> onCompleted, Instant now);

    /// <summary>Waits for a moment if this node knows nothing of the job, which may be on its way.</summary>
    void AwaitJob(EventId id, Action onCompleted, Instant now);

    /// <summary>Waits for a moment if this node has a store, and has not heard of the cluster's queues yet.</summary>
    void AwaitQueues(Action onCompleted, Instant now);

    /// <summary>
    /// Whether the job is waiting or running, or may be: the node is still reading its store.
    /// </summary>
    bool MayBeOpen(EventId id);

    /// <summary>
    /// Lets a job wait again with all its attempts, if it has failed, has a long pause, or its signature has expired.
    /// </summary>
    /// <param name="retry">Its number must not be 0. Repeating a number has no effect.</param>
    /// <returns>Null, or why the job is not retried.</returns>
    string? Retry(EventId id, RetryRequest retry, Instant now);

    /// <summary>What <see cref="Retry"/> would say to an unsigned retry of a failed job. It changes nothing.</summary>
    /// <returns>Null if it would not refuse, or if the job has neither failed nor a long pause.</returns>
    string? RefusalOfRetry(EventId id);

    /// <summary>Ends a job on all nodes. A script's run continues, and a client's is canceled.</summary>
    /// <returns>Null, or why the job is not cancelled.</returns>
    /// <remarks>It can be repeated if <see cref="Confirm"/> has failed for it.</remarks>
    string? Cancel(EventId id, Instant now);

    /// <summary>Makes a name a queue before any node has a <c>one:</c> handler for it.</summary>
    /// <returns>Null, or why that has failed.</returns>
    string? Create(ByteString name, Instant now);

    /// <summary>Cancels all jobs of a queue without workers. Later events of its name are not jobs.</summary>
    /// <returns>Null, or why that has failed.</returns>
    /// <remarks>It can be repeated if <see cref="Confirm"/> has failed for it.</remarks>
    string? Delete(ByteString name, Instant now);

    void SetDraining(bool isDraining, Instant now);

    /// <summary>
    /// Waits until the changes so far are on this node's disk, and known to all live members.
    /// </summary>
    /// <param name="onCompleted">Called within a few seconds, with null or with what is missing.</param>
    /// <param name="scope">Members that have failed, and may still run such jobs, are missing too.</param>
    void Confirm(Action<string?> onCompleted, Instant now, RemovalScope scope = RemovalScope.None);
}

/// <summary>The state of one queue.</summary>
/// <param name="IsQueue">
/// False for events that no handler has received. They become jobs with a worker.
/// </param>
/// <param name="WaitingCount">Includes the jobs that wait for a retry, and those of dead nodes.</param>
/// <param name="OldestAt">
/// When the oldest waiting job was sent or became due, in milliseconds since 1970; 0 for none.
/// </param>
/// <param name="SucceededCount">Since the start of this agent.</param>
/// <param name="Workers">The live nodes with a <c>one:</c> handler for the name, ordered by name.</param>
internal sealed record QueueSummary(
    ByteString Name, bool IsQueue, int WaitingCount, int RunningCount, int FailedCount, long OldestAt,
    long SucceededCount, int SucceededInLastMinute, List<WorkerSummary> Workers)
{
    /// <summary>Why not even a free worker runs the oldest waiting job; or empty.</summary>
    public string WaitReason { get; init; } = "";

    /// <summary>The waiting jobs that have failed or crashed, and will run again.</summary>
    public int RetryingCount { get; init; }

    /// <summary>The jobs whose time has not come. They are in none of the other figures.</summary>
    public int DelayedCount { get; init; }

    /// <summary>The part of <see cref="DelayedCount"/> that has failed, and pauses before its retry.</summary>
    public int PausedCount { get; init; }

    /// <summary>The time of the next delayed job, in milliseconds since 1970; 0 for none.</summary>
    public long NextDueAt { get; init; }

    /// <inheritdoc cref="CompletionRate.CountedSeconds"/>
    public int? CountedSeconds { get; init; }

    /// <summary>The bytes that its jobs take of the room. Like the next two, it is not sent to clients.</summary>
    public long Size { get; init; }

    /// <summary>The part of <see cref="Size"/> that delayed jobs take.</summary>
    public long DelayedSize { get; init; }

    /// <summary>The bytes for the jobs of all queues together.</summary>
    public long Room { get; init; }

    /// <summary>The <see cref="JobInfo.WaitsFor"/> of the oldest waiting job, or else of a running one.</summary>
    public string WaitsFor { get; init; } = "";
}

/// <summary>A node that runs jobs of a queue.</summary>
/// <param name="IsDraining">It takes no jobs, on request or because it is stopping.</param>
/// <param name="IsBackingOff">Several jobs in a row have failed there, and it pauses between jobs.</param>
/// <param name="IsSilent">It backs off because a client that runs its jobs does not answer.</param>
internal sealed record WorkerSummary(
    ByteString Node, int RunningCount, bool IsDraining, bool IsBackingOff, bool IsSilent = false)
{
    /// <inheritdoc cref="WorkerEntry.Trouble"/>
    public HandlerTrouble Trouble { get; init; }

    /// <inheritdoc cref="WorkerEntry.Failure"/>
    public ByteString Failure { get; init; }
}

/// <summary>A job that has not ended.</summary>
/// <param name="SentAt">Milliseconds since 1970.</param>
/// <param name="Node">
/// The node that runs it or ran it last; empty for none. A hash if its name is unknown.
/// </param>
/// <param name="Phase">Differs from that of the state if the job's holder is gone.</param>
internal sealed record JobInfo(
    EventId Id, UserEvent Event, long SentAt, JobPhase Phase, string Node, JobState State)
{
    /// <summary>A handler of this node has the job.</summary>
    public bool IsHeldHere { get; init; }

    /// <summary>Until when an event without a handler waits, in milliseconds since 1970; 0 for a job.</summary>
    public long KeptUntil { get; init; }

    /// <summary>The words after "waits for", see <see cref="JobWaits"/>; or empty.</summary>
    public string WaitsFor { get; init; } = "";

    /// <summary>Its time has not come. Its phase is <see cref="JobPhase.Waiting"/> all the same.</summary>
    public bool IsDelayed { get; init; }

    /// <summary>See <see cref="Job.NextRunAt"/>.</summary>
    public long DueAt { get; init; } = Event.DueAt;

    /// <summary>Its payload is a file.</summary>
    public bool HasLargePayload { get; init; } = Event.HasLargePayload;

    /// <summary>The runs that have begun.</summary>
    public int AttemptCount => State.RunCount + (State.Phase == JobPhase.Running ? 1 : 0);
}
