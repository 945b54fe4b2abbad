using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Fixtures;

/// <summary>Work queues whose answers are set beforehand and whose changes are written down.</summary>
internal sealed class CannedQueues(List<string> calls) : IJobQueues
{
    public List<QueueSummary> Queues { get; } = [];

    public List<JobInfo> Open { get; } = [];

    public Dictionary<EventId, JobCompletion> Ends { get; } = [];

    /// <summary>Runs before a job is looked up, and may change it.</summary>
    public Action<EventId>? OnFind { get; set; }

    /// <summary>Why a job is not retried, by its ID.</summary>
    public Dictionary<EventId, string> Refusals { get; } = [];

    /// <summary>What a confirmation finds missing.</summary>
    public string? Missing { get; set; }

    /// <summary>Runs before a confirmation is answered.</summary>
    public Action? OnConfirm { get; set; }

    /// <summary>Gets what goes on once the jobs on their way have come.</summary>
    public Action<Action> OnAwait { get; set; } = static next => next();

    public List<EventId> TakenLate { get; } = [];

    public List<ByteString> NamesWithWaitingEvents { get; } = [];

    public RetryRequest LastRetry { get; private set; }

    public bool IsDraining { get; private set; }

    public int HeldCount => 0;

    public bool ReliesOnOtherStores => false;

    public bool HasSuccessor => false;

    public List<ByteString> FailedMembers { get; } = [];

    public RemovalScope? LastScope { get; private set; }

    public string Pause { get; set; } = "";

    public string PauseOf(Instant now) => Pause;

    public List<QueueSummary> Summarize(Instant now) => Queues;

    public List<JobInfo> WithWaits(List<JobInfo> jobs, Instant now) => jobs;

    public QueueSummary? Summarize(ByteString name, Instant now) => Queues.Find(queue => queue.Name == name);

    public int CountOpen(ByteString name) => 0;

    public List<string> ServedNames(Instant now) =>
        Queues.FindAll(static queue => queue.Workers.Count > 0).ConvertAll(static queue => queue.Name.ToString());

    public bool IsQueue(ByteString name) => Summarize(name, default)?.IsQueue == true;

    public bool HasEventHandler(ByteString name) => false;

    public List<JobInfo> List(
        ByteString name, JobPhase? phase, int countMax, EventId after = default, JobSearch? search = null)
    {
        List<JobInfo> jobs = Open.FindAll(
            job => (name.IsEmpty || job.Event.Name == name) && job.Phase == (phase ?? job.Phase) && search?.Matches(job) != false);
        return jobs[..Math.Min(jobs.Count, countMax)];
    }

    public List<JobInfo> ListDelayed(ByteString name, int countMax, JobSearch? search = null) => [];

    public List<EventId> ListDelayedIds(ByteString name) => [];

    public List<EventId> ListWaiting(ByteString name) =>
        List(name, JobPhase.Waiting, int.MaxValue).ConvertAll(job => job.Id);

    public bool HasWaitingEvents(ByteString name) => NamesWithWaitingEvents.Contains(name);

    public JobInfo? Find(EventId id)
    {
        OnFind?.Invoke(id);
        return Open.Find(job => job.Id == id);
    }

    public JobCompletion? FindEnd(EventId id) => Ends.TryGetValue(id, out JobCompletion end) ? end : null;

    public bool WasTakenLate(EventId id) => TakenLate.Contains(id);

    public void AwaitAllJobs(Action<string?> onCompleted, Instant now) => OnAwait(() => onCompleted(null));

    public void AwaitJob(EventId id, Action onCompleted, Instant now) => OnAwait(onCompleted);

    public void AwaitQueues(Action onCompleted, Instant now) => OnAwait(onCompleted);

    public bool MayBeOpen(EventId id) => false;

    public string? Retry(EventId id, RetryRequest retry, Instant now)
    {
        LastRetry = retry;
        return Find(id) is null ? "no such job" : Refusals.GetValueOrDefault(id) ?? Note($"retry {id}");
    }

    public string? RefusalOfRetry(EventId id) => Refusals.GetValueOrDefault(id);

    public string? Cancel(EventId id, Instant now) => Find(id) is null ? "no such job" : Note($"cancel {id}");

    public string? Create(ByteString name, Instant now) => Note($"create {name}");

    public string? Delete(ByteString name, Instant now) =>
        Summarize(name, now) is null ? "no such queue" : Note($"delete {name}");

    public void SetDraining(bool isDraining, Instant now)
    {
        IsDraining = isDraining;
        calls.Add($"draining {isDraining}");
    }

    public void Confirm(Action<string?> ended, Instant now, RemovalScope scope = RemovalScope.None)
    {
        LastScope = scope;
        OnConfirm?.Invoke();
        ended(Missing);
    }

    private string? Note(string call)
    {
        calls.Add(call);
        return null;
    }
}
