using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Handlers;

namespace Serf.Simulation.Jobs;

/// <summary>
/// The thread of the <c>one:</c> handlers in one life of an agent. It sits between them and the node's work queue, and
/// reports to the checker which jobs they get and give back.
/// </summary>
internal sealed class JobHandlers : IHandlerHost, IHandlerObserver, IWorkQueue
{
    private static readonly TimeSpan _messageTime = TimeSpan.FromMilliseconds(0.5);
    private static readonly TimeSpan _messageStall = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _longRun = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan _saveInterval = TimeSpan.FromSeconds(3);

    private readonly SimWorld _world;
    private readonly JobWorld _jobWorld;
    private readonly JobAgent _agent;
    private readonly JobLane _inbox;
    private readonly JobLane _desk;
    private readonly HandlerScheduler _runs;
    private readonly Dictionary<IJobHandler, Watch> _watches = [];
    private readonly Dictionary<JobLease, JobTurn> _turns = [];
    private Instant _wakeAt = Instant.Never;
    private ulong _end;

    public JobHandlers(SimWorld world, JobWorld jobWorld, JobAgent agent, EventStore store)
    {
        (_world, _jobWorld, _agent, _end) = (world, jobWorld, agent, store.End);
        _inbox = new JobLane(world, agent.Host, _messageTime, _messageStall);
        _desk = new JobLane(world, agent.Host, _messageTime, _messageStall);
        _runs = new HandlerScheduler(this, this, queueDepthMax: 64) { ProcessCountMax = 2, StoredEnd = _end, Retries = Machine.Retries };
        _runs.Table.Checkpoints = Machine.Checkpoints;
        store.FirstNeeded = () => _runs.Table.FirstNeeded;
        Configure();
        PlanSave();
    }

    /// <summary>All of this life.</summary>
    public List<JobTurn> Turns { get; } = [];

    public bool IsBusy => _runs.Count > 0;

    public long Now => (_world.Now - SimWorld.Origin).Ticks / TimeSpan.TicksPerMillisecond;

    public long WallTime => SimStore.TimeOf(_world.Now);

    public bool IsEnding { get; private set; }

    private JobMachine Machine => _agent.Machine;

    private IWorkQueue Desk => _agent.Host.Serf.WorkQueue;

    public void Configure()
    {
        (List<HandlerRule> rules, ulong end) = (Machine.Rules(), _end);
        _agent.Note($"has the handlers {string.Join(", ", rules.Select(rule => rule.Command))}");
        _agent.Host.Serf.ConfigureJobs(rules, _runs.ProcessCountMax, _world.Now);
        Post(() => _runs.Configure(rules, end));
    }

    public void Take(UserEvent userEvent, bool isMerging)
    {
        _end = Math.Max(_end, userEvent.Position + 1);
        Action<HandlerInvocation> take = isMerging ? _runs.Merging : _runs.Accept;
        Post(() => take(Invocation(userEvent)));
    }

    public void LeaveStored() => Post(() => _runs.LeavesStored = true);

    /// <summary>The agent ends in order.</summary>
    public void Finish()
    {
        IsEnding = true;
        _inbox.Drain();
        _runs.End();
        _runs.Table.Close();
    }

    public void Post(Action work) => _inbox.Post(() =>
    {
        work();
        Turn();
    });

    string IHandlerHost.TimeText(long moment) => moment.ToString(CultureInfo.InvariantCulture);

    IOrphanedHandler? IHandlerHost.FindOrphan(int process, ulong start, bool isWorker) => Machine.Processes.Find(process, start);

    void IHandlerHost.Start(HandlerQueue queue, HandlerInvocation invocation)
    {
        SimRandom random = _world.Random;
        if (_world.Chaos.IsOn && random.Happens(_jobWorld.Options.FailingRuns / 10))
        {
            _runs.Complete(queue, invocation, new RunOutcome("fork/exec: no memory", IsAttempt: false));
            return;
        }

        JobTurn turn = _turns[invocation.Lease!];
        _agent.Note($"begins {turn.Job}");
        _agent.Host.Require(_jobWorld.Checker.Begin(turn));
        bool isLong = _world.Chaos.IsOn && random.Happens(_jobWorld.Options.LongRuns);
        TimeSpan time = random.Between(TimeSpan.Zero, isLong ? _longRun : _jobWorld.Options.RunTime);
        bool fails = (Machine.IsBroken && _world.Chaos.IsOn) || random.Happens(_jobWorld.Options.FailingRuns);
        RunOutcome outcome = new(fails ? "exit status 1" : null) { Duration = time };
        if (turn.Job.IsPoison)
        {
            _world.Schedule(time / 2, () => _jobWorld.Poison(_agent));
            time = _longRun;
        }

        SimProcess process = Machine.Processes.Start(_world.Now + time);
        _runs.RecordProcess(invocation.Source!, process.Process, process.StartedAt);
        _world.Schedule(time, () =>
        {
            Machine.Processes.End(process);
            Post(() => _runs.Complete(queue, invocation, outcome));
        });
    }

    void IHandlerObserver.Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (outcome.IsAttempt)
        {
            JobTurn turn = _turns[invocation.Lease!];
            _agent.Note($"ends {turn.Job}: {outcome.Failure ?? "ok"}{(isOver ? "" : ", to be tried again")}");
            (turn.IsRunning, turn.IsDone, turn.HasFailed) = (false, isOver, !outcome.IsSuccess);
            _agent.Host.Require(_jobWorld.Checker.EndRun(turn));
        }
    }

    void IHandlerObserver.Report(LogLevel level, string text) => ((ILog)_agent.Host).Write(level, text);

    void IHandlerObserver.Respond(QueryEvent query, byte[] output) => _agent.Host.Require("a one: handler answers a query");

    void IHandlerObserver.Drained() => _agent.Note("has drained its handlers");

    void IHandlerObserver.RunOnDisk(Action work) => _agent.Run((store, time) =>
    {
        _ = store.Sync();
        work();
        return null;
    });

    void IHandlerObserver.ReadStored(StoredEventQueue queue, ulong position) => ((IStoreRunner)_agent).ReadFrom(
        position, (events, next, lostCount) => Post(() => _runs.Fill(queue, [.. events.Select(Invocation)], next, lostCount)));

    void IHandlerObserver.RunOnWorkQueue(Action<IWorkQueue, Instant> work) => _desk.Post(() => work(this, _world.Now));

    void IWorkQueue.OnHandlerResumed(List<EventFilter> filters, ulong first, Instant now) => Desk.OnHandlerResumed(filters, first, now);

    void IWorkQueue.Want(IJobHandler handler, List<ByteString> names, int count, Instant now) => Desk.Want(WatchOf(handler), names, count, now);

    void IWorkQueue.Finish(JobLease lease, RunOutcome outcome, bool isOver, Instant now)
    {
        _turns[lease].ReturnedAt = now;
        Desk.Finish(lease, outcome, isOver, now);
    }

    void IWorkQueue.Release(JobLease lease, Instant now)
    {
        _turns[lease].ReturnedAt = now;
        Desk.Release(lease, now);
    }

    void IWorkQueue.Flush(Action onSent) => Desk.Flush(onSent);

    void IWorkQueue.Remove(IJobHandler handler, Instant now) => Desk.Remove(WatchOf(handler), now);

    void IWorkQueue.Inherit(List<ByteString> names, ulong first, Predicate<ulong> isOpen, Instant now) => Desk.Inherit(names, first, isOpen, now);

    private Watch WatchOf(IJobHandler handler) => _watches.GetValueOrDefault(handler) ?? (_watches[handler] = new Watch(this, handler));

    private HandlerInvocation Invocation(UserEvent userEvent) => new(userEvent, _agent.Host.Name, _agent.Host.Serf.Tags);

    private void PlanSave() => _world.Schedule(_saveInterval, () => _agent.Host.Enter(() =>
    {
        Post(_runs.Table.SaveCheckpoints);
        PlanSave();
    }));

    private void Turn()
    {
        if (IsEnding)
        {
            return;
        }

        Instant wakeAt = Instant.Never;
        foreach (HandlerQueue queue in _runs.Table.Queues)
        {
            if (queue.Source is { Orphan: SimProcess process } stored)
            {
                if (Machine.Processes.IsThere(process))
                {
                    wakeAt = Instant.Min(wakeAt, Instant.Max(process.EndAt, _world.Now) + _messageTime);
                }
                else
                {
                    stored.EndOrphan(failure: null);
                }
            }
        }

        long next;
        do
        {
            _ = _runs.StartReady();
            next = _runs.ActivateDue();
        }
        while (next <= Now && _runs.Ready.Count > 0 && _runs.Count < _runs.ProcessCountMax);

        wakeAt = next == long.MaxValue ? wakeAt : Instant.Min(wakeAt, _world.Now + TimeSpan.FromMilliseconds(Math.Max(next - Now, 1)));
        if (wakeAt != Instant.Never && (wakeAt < _wakeAt || _wakeAt <= _world.Now))
        {
            _wakeAt = wakeAt;
            _world.ScheduleAt(wakeAt, () => _agent.Host.Enter(Turn));
        }
    }

    /// <summary>A handler as the work queue sees it.</summary>
    private sealed class Watch(JobHandlers owner, IJobHandler handler) : IJobHandler
    {
        public bool StartsProcesses => handler.StartsProcesses;

        public void Give(List<HandlerInvocation> runs)
        {
            foreach (HandlerInvocation run in runs)
            {
                SimJob job = owner._jobWorld.Checker.Find(((UserEvent)run.Event).Id);
                owner._agent.Note($"takes {job}, attempt {run.Attempt}");
                owner.Turns.Add(owner._turns[run.Lease!] = owner._jobWorld.Checker.Give(job, owner._agent));
            }

            handler.Give(runs);
        }

        public void Recall() => handler.Recall();
    }
}
