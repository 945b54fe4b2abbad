using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Results;
using Serf.Deploys.Runs;
using Serf.Hosts;
using Serf.Jobs.Handlers;
using Serf.Primitives;

namespace Serf.Native.Memory;

/// <summary>The handler thread of a <see cref="MemoryAgent"/>, which is its node thread too.</summary>
internal sealed class MemoryHandlers : IClientRunHost, IAgentHandlers
{
    private const long NanosecondsPerMillisecond = 1_000_000;

    private readonly MemoryHost _host;

    // When each open run was first seen, or first seen canceled, as a timestamp of Stopwatch.
    private Dictionary<(int Run, bool IsCanceled), long> _seenAt = [];

    public MemoryHandlers(MemoryAgent agent, ulong storedEnd)
    {
        _host = agent.Host;
        HandlerCallbacks callbacks = new(agent);
        NodeHandlers handlers = new(callbacks, this, Limits.HandlerQueueDepthMax);
        (Scheduler, Deploys) = (handlers.Scheduler, handlers.Deploys);
        Scheduler.StoredEnd = storedEnd;
        Scheduler.Table.Checkpoints = _host.Machine.Checkpoints;
        Runs = new ClientRuns(this, callbacks);
        Applications = new ApplicationRuns(Scheduler, Runs, callbacks);
    }

    public HandlerScheduler Scheduler { get; }

    public DeployRules Deploys { get; }

    public ClientRuns Runs { get; }

    public ApplicationRuns Applications { get; }

    public ulong FirstNeeded => Scheduler.Table.FirstNeeded;

    public HandlerMatcher Matcher { get; private set; } = new([], hasStore: true);

    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>A client that stops waits for its runs.</summary>
    public bool IsAwaited => Runs.Open.Exists(
        static run => run.Client.IsStopped || run.Queue.Application is { StopAt: not null });

    public long Now => _host.Now.Nanoseconds / NanosecondsPerMillisecond;

    public long WallTime => _host.WallTime;

    Instant IHandlerHost.Clock => _host.Now;

    long IClientRunHost.SilentMilliseconds => ClientRuns.SilentMillisecondsDefault;

    long IClientRunHost.GraceMilliseconds => ClientRuns.GraceMillisecondsDefault;

    bool IHandlerHost.IsEnding => false;

    /// <summary>Whether a run has begun, or was canceled, too recently for the clock to move on without it.</summary>
    public bool HasNewRun()
    {
        Dictionary<(int Run, bool IsCanceled), long> before = _seenAt;
        _seenAt = [];
        bool isNew = false;
        foreach (ClientRuns.ClientRun run in Runs.Open)
        {
            (int, bool) key = (run.Number, run.CanceledAs is not null);
            _seenAt[key] = before.GetValueOrDefault(key, Stopwatch.GetTimestamp());
            isNew |= Stopwatch.GetElapsedTime(_seenAt[key]) < MemoryWorld.UserCodeTimeout;
        }

        return isNew;
    }

    public void Configure(IReadOnlyList<HandlerRule> handlers)
    {
        Matcher = new HandlerMatcher(handlers, hasStore: true);
        Post(() => Scheduler.Configure(handlers, Scheduler.StoredEnd));
    }

    public void Advance()
    {
        foreach (HandlerQueue queue in Scheduler.Table.Queues.FindAll(static queue => !queue.IsActive))
        {
            while (!queue.IsActive && MayBegin(queue) && queue.IsReady(Now, true))
            {
                queue.IsActive = true;
                Scheduler.Begin(queue);
            }

            if (queue is { IsActive: false, Filters.Count: 0, Application: null })
            {
                Scheduler.Table.Remove(queue);
            }
        }

        long next = Math.Min(Runs.Watch(Now), Scheduler.ActivateDue());
        NextDeadline = next == long.MaxValue ? Instant.Never : new(Math.Max(next, Now + 1) * NanosecondsPerMillisecond);
    }

    public void Post(Action work) => _host.Post(_ => work());

    public void Do(Action<HandlerScheduler> work) => Post(() => work(Scheduler));

    bool IHandlerThread.TryPass(HandlerInvocation invocation, bool isMerging)
    {
        Action<HandlerInvocation> take = isMerging ? Scheduler.Merging : Scheduler.Accept;
        Post(() => take(invocation));
        return true;
    }

    void IHandlerHost.Start(HandlerQueue queue, HandlerInvocation invocation)
    {
        long timeout = (long)Math.Ceiling(invocation.Options.Timeout?.TotalMilliseconds ?? 0);
        if (queue.Application is { } application)
        {
            Applications.Begin(application, queue, invocation, timeout);
        }
        else
        {
            Runs.Begin(queue.Client!, queue, invocation, timeout);
        }
    }

    string IHandlerHost.TimeText(long moment) =>
        DateTimeOffset.FromUnixTimeMilliseconds(WallTime + moment - Now).ToString("u", CultureInfo.InvariantCulture);

    private bool MayBegin(HandlerQueue queue) =>
        queue.Application is not { } application || Applications.Advance(queue, application, Now);

    // The rest concerns scripts, an orderly stop and live output, none of which an agent in memory has.
    IOrphanedHandler? IHandlerHost.FindOrphan(int process, ulong start, bool isWorker) => null;

    OutputHolder? IHandlerThread.HolderOf(EventId id) => null;

    void IAgentHandlers.BeginLeave(Action<JobLease> onJob, Action<EventId> onCommand)
    {
    }

    void IAgentHandlers.EndJobs()
    {
    }

    void IClientRunHost.ShowOutput(EventId id, object run, byte[] output)
    {
    }

    void IHandlerThread.RemoveOutput(EventId id)
    {
    }
}
