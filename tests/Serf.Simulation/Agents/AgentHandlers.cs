using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.Results;
using Serf.Deploys.Runs;
using Serf.Hosts;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Simulation.Handlers;

namespace Serf.Simulation.Agents;

/// <summary>The thread of the handlers and commands of a <see cref="SimAgent"/>.</summary>
internal sealed class AgentHandlers : HandlerCallbacks, IAgentHandlers, IHandlerHost, ICommandHost, IJobObserver
{
    private static readonly TimeSpan _orphanPollTime = TimeSpan.FromMilliseconds(1);

    private readonly SimAgent _agent;
    private readonly Lane _inbox;
    private readonly Lane _background;
    private readonly NodeHandlers _handlers;
    private readonly HandlerScheduler _scheduler;
    private readonly WatchedWorkQueue _workQueue;
    private Instant _wakeAt = Instant.Never;
    private ulong _end;
    private int _directoryCount;
    private int _syncCount;

    public AgentHandlers(SimAgent agent)
        : base(agent.Wiring)
    {
        (_agent, _end) = (agent, agent.Store?.Events.End ?? 0);
        _inbox = Lane.ToThread(World, agent.Host);
        _background = Lane.ToDisk(World, agent.Host);
        _workQueue = new WatchedWorkQueue(agent);
        _handlers = new NodeHandlers(this, this, queueDepthMax: 64, this);
        _scheduler = _handlers.Scheduler;
        _scheduler.Concurrency = Machine.Concurrency;
        _scheduler.StoredEnd = _end;
        _scheduler.Retries = Machine.Retries;
        _scheduler.Gate = agent.Gate;
        _scheduler.Table.Checkpoints = agent.Store is null ? null : Machine.Checkpoints;
        Processes = new AgentProcesses(agent, _scheduler);
    }

    public AgentProcesses Processes { get; }

    /// <summary>The runs of jobs that have called <c>serf leave</c>, until the thread looks for them.</summary>
    public Queue<SimRun> Leavers { get; } = [];

    public HandlerMatcher Matcher { get; private set; } = new([], hasStore: false);

    /// <summary>A run is in progress, or has left a directory behind that no check can need.</summary>
    public bool IsBusy => _handlers.Count > 0 || _directoryCount != Deploys.Records.Directories.Count;

    public bool IsSyncingDisks => _syncCount > 0;

    /// <summary>The thread has learned of the agent's signal.</summary>
    public bool IsDraining => _scheduler.LeavesStored;

    public JobSlots Jobs => _handlers.Jobs;

    public DeployRules Deploys => _handlers.Deploys;

    public ulong FirstNeeded => _scheduler.Table.FirstNeeded;

    public long Now => (World.Now - SimWorld.Origin).Ticks / TimeSpan.TicksPerMillisecond;

    public Instant Clock => World.Now;

    public long WallTime => _agent.WallTime;

    public bool IsEnding { get; private set; }

    private Machine Machine => _agent.Machine;

    private SimCluster Cluster => Machine.Cluster;

    private SimWorld World => Cluster.World;

    public void Configure(IReadOnlyList<HandlerRule> rules)
    {
        ulong end = _end;
        Matcher = new HandlerMatcher(rules, hasStore: _agent.Store is not null);
        Post(() => _scheduler.Configure(rules, end));
    }

    /// <summary>A handler that is configured from now on begins after this event.</summary>
    public void NotePosition(UserEvent userEvent)
    {
        if (userEvent.IsStored)
        {
            _end = Math.Max(_end, userEvent.Position + 1);
        }
    }

    /// <summary>The agent ends in order.</summary>
    public void Finish()
    {
        IsEnding = true;
        _scheduler.LeavesStored = true;
        _inbox.Drain();
        _handlers.End();
        Processes.KillCommands();
        Deploys.Records.Flush();
        _scheduler.Table.Close();
    }

    /// <summary>A handler runs for the event, or has yet to.</summary>
    public bool IsPending(UserEvent userEvent) => _scheduler.Table.Describe(userEvent).IsPending;

    /// <summary>A handler has yet to run this rollout of a kept event, or to run it again.</summary>
    public bool IsBehind(ByteString name, ulong serial) => _scheduler.Table.Queues
        .Exists(queue => queue.Stored?.Checkpoint.Progress.Kept.Find(name)?.Version.IsBehind(serial) == true);

    /// <summary>The stored events that wait in memory for a handler.</summary>
    public IEnumerable<UserEvent> Waiting() => _scheduler.Table.Queues
        .SelectMany(static queue => queue.Stored?.Waiting ?? []).Select(static one => (UserEvent)one.Event);

    public void Post(Action work) => _inbox.Post(() =>
    {
        work();
        Turn();
    });

    public void Do(Action<HandlerScheduler> work) => Post(() => work(_scheduler));

    public bool TryPass(HandlerInvocation invocation, bool isMerging)
    {
        Action<HandlerInvocation> take = isMerging ? _scheduler.Merging : Accept;
        Post(() => take(invocation));
        return true;
    }

    public void BeginLeave(Action<JobLease> onJob, Action<EventId> onCommand) => Post(() =>
    {
        Deploys.Commands.IsClosed = true;
        while (Leavers.TryDequeue(out SimRun? run))
        {
            ((HandlerQueue)run.Script).MarkLeaving(hasRead: true).ForEach(onJob);
        }
    });

    public void EndJobs()
    {
        Post(() => Jobs.IsEnding = true);
        _agent.OnJobsFinished();
    }

    OutputHolder? IHandlerThread.HolderOf(EventId id) => null;

    void IHandlerThread.RemoveOutput(EventId id) => Machine.Outputs.Remove(id);

    string IHandlerHost.TimeText(long moment) => moment.ToString(CultureInfo.InvariantCulture);

    IOrphanedHandler? IHandlerHost.FindOrphan(int process, ulong start, bool isWorker) =>
        Machine.Processes.Find(process, start);

    void IHandlerHost.Start(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (Machine.Scripts is { } scripts)
        {
            scripts.Start(_agent, queue, invocation);
        }
        else
        {
            Processes.Start(queue, invocation);
        }
    }

    void ICommandHost.Start(CommandRun run, HandlerInvocation invocation) => Processes.Start(run, invocation);

    void ICommandHost.Stop(CommandRun run, string failure) => Processes.Stop(run, failure);

    // The copying of files takes time, in which the command may expire or be stopped.
    void IRunDirectories.MakeDirectory(EventId id, List<GrantedFile> files, Action<string, string?> onCompleted)
    {
        _directoryCount++;
        double seconds = Machine.CopySeconds
            ?? (World.Chaos.IsOn && World.Random.Below(5) == 0 ? World.Random.Between(0, 10) : 0);
        Cluster.After(seconds, () => Post(() =>
        {
            Cluster.Tell(observer => observer.OnDirectoryMade(_agent));
            onCompleted(id.ToString(), null);
        }));
    }

    void IRunDirectories.RemoveDirectory(string path) => _directoryCount--;

    void IRunDirectories.SyncDisks(Action<string?> onSynced)
    {
        List<SimRun> written = Machine.Runs.FindAll(static run => run.HasSucceeded && run.Agent.Boot == run.Machine.Boot);
        double secondsMax = World.Chaos.IsOn && World.Random.Below(3) == 0 ? 4 : 0.3;
        _syncCount++;
        Cluster.After(World.Random.Between(0, secondsMax), () => Post(() =>
        {
            _syncCount--;
            written.ForEach(static run => run.IsSynced = true);
            onSynced(null);
        }));
    }

    void IHandlerObserver.Respond(QueryEvent query, byte[] output) => _agent.Host.Require("a handler answers a query");

    public override void Drained() => _agent.Note("has drained its handlers");

    public override void ReadStored(StoredEventQueue queue, ulong position) => _agent.Store!.Read(
        position,
        (events, next, lostCount) =>
        {
            Cluster.Tell(observer => observer.OnEventsRead(_agent, events));
            _agent.Link.Fill(queue, events, next, lostCount);
        });

    void IHandlerObserver.RunOnDisk(Action work) => _agent.Store!.Run(work);

    void IHandlerObserver.RunInBackground(Action work) => _background.Post(work);

    public override void RunOnWorkQueue(Action<IWorkQueue, Instant> work) => _agent.Post(now => work(_workQueue, now));

    public override void ClaimFiles(FileClaim claim)
    {
        string handler = _scheduler.Table.Queues.FirstOrDefault(queue => queue.Claim == claim)?.Command ?? "";
        Cluster.Tell(observer => observer.OnFilesClaimed(_agent, claim, handler));
        base.ClaimFiles(claim);
    }

    protected override void OnEnded(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is UserEvent userEvent)
        {
            Observe(userEvent, invocation, command, outcome, isOver);
        }

        base.OnEnded(invocation, command, outcome, isOver);
    }

    private void Observe(UserEvent userEvent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        _agent.Note($"ends {userEvent.Name} {userEvent.Id}: {outcome.Failure ?? "ok"}{(isOver ? "" : ", for now")}");
        Machine.Outputs.Of(userEvent.Id).NoteResult(RunResults.Of(invocation, handler, outcome, isOver, WallTime));
        Cluster.Tell(observer => observer.OnOutcome(_agent, invocation, handler, outcome, isOver));
    }

    private void Accept(HandlerInvocation invocation)
    {
        Machine.Scripts?.Checker.OnArrival(invocation.Event);
        _scheduler.Accept(invocation);
    }

    private void Turn()
    {
        if (IsEnding)
        {
            return;
        }

        Instant wakeAt = WatchOrphans();
        bool hasMore;
        long next;
        do
        {
            hasMore = _scheduler.StartReady();
            StartWorkers();
            next = _scheduler.ActivateDue();
        }
        while (hasMore);

        Deploys.Records.Verify();
        if (next != long.MaxValue)
        {
            wakeAt = Instant.Min(wakeAt, World.Now + TimeSpan.FromMilliseconds(Math.Max(next - Now, 1)));
        }

        if (wakeAt != Instant.Never && (wakeAt < _wakeAt || _wakeAt <= World.Now))
        {
            _wakeAt = wakeAt;
            World.ScheduleAt(wakeAt, () => _agent.Host.Enter(Turn));
        }
    }

    private void StartWorkers()
    {
        foreach (HandlerQueue queue in _scheduler.Table.Queues.FindAll(static queue => queue.IsWorker))
        {
            while (!queue.IsActive && queue.IsReady(Now, !_scheduler.LeavesStored))
            {
                queue.IsActive = true;
                _scheduler.Begin(queue);
            }

            if (!queue.IsActive && queue.Filters.Count == 0)
            {
                _scheduler.Table.Remove(queue);
            }
        }
    }

    /// <returns>When the next process of an earlier agent has ended.</returns>
    private Instant WatchOrphans()
    {
        Instant next = Instant.Never;
        foreach (HandlerQueue queue in _scheduler.Table.Queues)
        {
            if (queue.Source is not { Orphan: SimProcess process } source)
            {
                continue;
            }

            if (Machine.Processes.IsThere(process))
            {
                next = Instant.Min(next, Instant.Max(process.EndAt, World.Now) + _orphanPollTime);
            }
            else
            {
                source.EndOrphan(failure: null);
                _scheduler.Activate(queue);
            }
        }

        return next;
    }
}
