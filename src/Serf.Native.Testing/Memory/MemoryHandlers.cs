using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Persistence;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Pipeline;
using Serf.Deploys.Runs;
using Serf.Hosts;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Server;

namespace Serf.Native.Memory;

/// <summary>The handler thread of a <see cref="MemoryAgent"/>, which is its node thread too.</summary>
internal sealed class MemoryHandlers
    : IClientRunHost, IClientRules, IHandlerThread, IHandlerLinkHost, IJobObserver
{
    private const long NanosecondsPerMillisecond = 1_000_000;

    private readonly MemoryHost _host;
    private readonly SerfNode _node;
    private readonly MemoryStore _store;
    private readonly ApplicationRuns _applicationRuns;

    // When each open run was first seen, or first seen canceled, as a timestamp of Stopwatch.
    private Dictionary<(int Run, bool IsCanceled), long> _seenAt = [];

    public MemoryHandlers(MemoryHost host, SerfNode node, MemoryStore store)
    {
        (_host, _node, _store) = (host, node, store);
        NodeHandlers handlers = new(this, this, Limits.HandlerQueueDepthMax);
        (Scheduler, Deploys) = (handlers.Scheduler, handlers.Deploys);
        Scheduler.StoredEnd = store.Events.End;
        Scheduler.Table.Checkpoints = host.Machine.Checkpoints;
        Runs = new ClientRuns(this, this);
        SignatureGate gate = new(
            static (_, _, _) => false, new UsedSignatures(FileContent.Missing, file: null, host.WallTime), file: null);
        Link = new HandlerLink(node, this, this, store, gate, store.Events.End);
        _applicationRuns = new ApplicationRuns(Scheduler, Runs, this);
        Applications = new ApplicationRegistry(
            this, _applicationRuns, host.Machine.Checkpoints, _ => SetClientRules(ClientRules), () => host.Now,
            host.Log);
    }

    public HandlerScheduler Scheduler { get; }

    public DeployRules Deploys { get; }

    public ClientRuns Runs { get; }

    public ApplicationRegistry Applications { get; }

    public HandlerLink Link { get; }

    public List<HandlerRule> ClientRules { get; private set; } = [];

    public int RetryCount => Scheduler.Retries.Count;

    public HandlerMatcher Matcher { get; private set; } = new([], hasStore: true);

    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>A client that stops waits for its runs.</summary>
    public bool IsAwaited => Runs.Open.Exists(
        static run => run.Client.IsStopped || run.Queue.Application is { StopAt: not null });

    public long Now => _host.Now.Nanoseconds / NanosecondsPerMillisecond;

    public long WallTime => _host.WallTime;

    Instant IClientRunHost.Clock => _host.Now;

    Instant IHostClock.Now => _host.Now;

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

    public void SetClientRules(List<HandlerRule> rules)
    {
        List<HandlerRule> all = [.. rules, .. Applications.Rules];
        (ClientRules, Matcher) = (rules, new HandlerMatcher(all, hasStore: true));
        _node.Jobs.WorkQueue.Configure(all, Limits.HandlerCountMax, _host.Now);
        Post(() => Scheduler.Configure(all, Scheduler.StoredEnd));
    }

    public void Advance()
    {
        Applications.Advance(_host.Now);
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
        NextDeadline = Instant.Min(NextDeadline, Applications.NextDeadline);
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
            _applicationRuns.Begin(application, queue, invocation, timeout);
        }
        else
        {
            Runs.Begin(queue.Client!, queue, invocation, timeout);
        }
    }

    void IHandlerObserver.ReadStored(StoredEventQueue queue, ulong position) => ((IStoreRunner)_store).ReadFrom(
        position, (events, next, lostCount) => Link.Fill(queue, events, next, lostCount));

    string IHandlerHost.TimeText(long moment) =>
        DateTimeOffset.FromUnixTimeMilliseconds(WallTime + moment - Now).ToString("u", CultureInfo.InvariantCulture);

    void IHandlerLinkHost.Post(Action<Instant> work, bool canWait) => _host.Post(work);

    void IHandlerObserver.RunOnNode(Action<Instant> work) => _host.Post(work);

    void IJobObserver.RunOnWorkQueue(Action<IWorkQueue, Instant> work) =>
        _host.Post(now => work(_node.Jobs.WorkQueue, now));

    void IHandlerObserver.ClaimFiles(FileClaim claim) => _host.Post(now => _node.Files.Claim(claim, now));

    void IHandlerObserver.ReleaseFiles(FileClaim claim) => _host.Post(now => _node.Files.Release(claim, now));

    void IHandlerObserver.Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver) =>
        Link.Ended(invocation, command, outcome, isOver);

    void IHandlerObserver.Report(LogLevel level, string text) => _host.Log.Write(level, text);

    private bool MayBegin(HandlerQueue queue) =>
        queue.Application is not { } application || _applicationRuns.Advance(queue, application, Now);

    // The rest concerns scripts, the history and live output, none of which an agent in memory has.
    IOrphanedHandler? IHandlerHost.FindOrphan(int process, ulong start, bool isWorker) => null;

    OutputHolder? IHandlerThread.HolderOf(EventId id) => null;

    void IHandlerObserver.Respond(QueryEvent query, byte[] output)
    {
    }

    void IHandlerObserver.Drained()
    {
    }

    void IHandlerLinkHost.RunEnded(HistoryEntry run)
    {
    }

    void IClientRunHost.ShowOutput(EventId id, object run, byte[] output)
    {
    }

    void IHandlerThread.RemoveOutput(EventId id)
    {
    }
}
