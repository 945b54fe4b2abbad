using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Simulation.Handlers;

namespace Serf.Simulation.Jobs;

/// <summary>
/// The thread of the <c>one:</c> handlers in one life of an agent. It sits between them and the node's work queue, and
/// reports to the checker which jobs they get and give back.
/// </summary>
internal sealed class JobHandlers : HandlerThread, IHandlerHost, IHandlerObserver, IWorkQueue
{
    private static readonly TimeSpan _longRun = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan _saveInterval = TimeSpan.FromSeconds(3);

    private readonly JobWorld _jobWorld;
    private readonly JobAgent _agent;
    private readonly JobLane _desk;
    private readonly Dictionary<IJobHandler, Watch> _watches = [];
    private readonly Dictionary<JobLease, JobTurn> _turns = [];
    private ulong _end;

    public JobHandlers(SimWorld world, JobWorld jobWorld, JobAgent agent, EventStore store)
        : base(world, agent.Host, agent)
    {
        (_jobWorld, _agent, _end) = (jobWorld, agent, store.End);
        _desk = NewLane(world, agent.Host);
        Runs = new HandlerScheduler(this, this, queueDepthMax: 64) { ProcessCountMax = 2, StoredEnd = _end, Retries = Machine.Retries };
        Runs.Table.Checkpoints = Machine.Checkpoints;
        store.FirstNeeded = () => Runs.Table.FirstNeeded;
        Configure();
        PlanSave();
    }

    public bool IsBusy => Runs.Count > 0;

    public long WallTime => SimStore.TimeOf(World.Now);

    protected override HandlerScheduler Runs { get; }

    private JobMachine Machine => _agent.Machine;

    private IWorkQueue Desk => _agent.Host.Serf.WorkQueue;

    public void Configure()
    {
        (List<HandlerRule> rules, ulong end) = (Machine.Rules(), _end);
        _agent.Note($"has the handlers {string.Join(", ", rules.Select(rule => rule.Command))}");
        _jobWorld.Record.NoteHandlers(_agent.Host, isWorker: rules.Count > 0);
        _agent.Host.Serf.ConfigureJobs(rules, Runs.ProcessCountMax, World.Now);
        Post(() => Runs.Configure(rules, end));
    }

    public void Take(UserEvent userEvent, bool isMerging)
    {
        _end = Math.Max(_end, userEvent.Position + 1);
        Action<HandlerInvocation> take = isMerging ? Runs.Merging : Runs.Accept;
        Post(() => take(Invocation(userEvent)));
    }

    public void LeaveStored() => Post(() => Runs.LeavesStored = true);

    /// <summary>The agent ends in order.</summary>
    public void Finish() => End();

    IOrphanedHandler? IHandlerHost.FindOrphan(int process, ulong start, bool isWorker) => Machine.Processes.Find(process, start);

    void IHandlerHost.Start(HandlerQueue queue, HandlerInvocation invocation)
    {
        SimRandom random = World.Random;
        if (World.Chaos.IsOn && random.Happens(_jobWorld.Options.FailingRuns / 10))
        {
            Runs.Complete(queue, invocation, new RunOutcome("fork/exec: no memory", IsAttempt: false));
            return;
        }

        JobTurn turn = _turns[invocation.Lease!];
        _agent.Note($"begins {turn.Job}");
        _agent.Host.Require(_jobWorld.Checker.Begin(turn));
        bool isLong = World.Chaos.IsOn && random.Happens(_jobWorld.Options.LongRuns);
        TimeSpan time = turn.Job.RunTime ?? random.Between(TimeSpan.Zero, isLong ? _longRun : _jobWorld.Options.RunTime);
        bool fails = turn.Job.Fails || (Machine.IsBroken && World.Chaos.IsOn) || random.Happens(_jobWorld.Options.FailingRuns);
        RunOutcome outcome = new(fails ? "exit status 1" : null) { Duration = time };
        if (turn.Job.IsPoison)
        {
            World.Schedule(time / 2, () => _jobWorld.Poison(_agent));
            time = _longRun;
        }

        SimProcess process = Machine.Processes.Start(World.Now + time);
        Runs.RecordProcess(invocation.Source!, process.Process, process.StartedAt);
        World.Schedule(time, () =>
        {
            Machine.Processes.End(process);
            Post(() => Runs.Complete(queue, invocation, outcome));
        });
    }

    void IHandlerObserver.Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (outcome.IsAttempt)
        {
            JobTurn turn = _turns[invocation.Lease!];
            _agent.Note($"ends {turn.Job}: {outcome.Failure ?? "ok"}{(isOver ? "" : ", to be tried again")}");
            _agent.Host.Require(_jobWorld.Checker.EndRun(turn, outcome.IsSuccess, isOver, Machine.Retries.Count));
        }
    }

    void IHandlerObserver.ReadStored(StoredEventQueue queue, ulong position) => ((IStoreRunner)_agent).ReadFrom(
        position, (events, next, lostCount) => Post(() => Runs.Fill(queue, [.. events.Select(Invocation)], next, lostCount)));

    void IHandlerObserver.RunOnWorkQueue(Action<IWorkQueue, Instant> work) => _desk.Post(() => work(this, World.Now));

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

    private void PlanSave() => World.Schedule(_saveInterval, () => _agent.Host.Enter(() =>
    {
        Post(Runs.Table.SaveCheckpoints);
        PlanSave();
    }));

    protected override Instant Advance()
    {
        Instant wakeAt = Instant.Never;
        foreach (HandlerQueue queue in Runs.Table.Queues)
        {
            if (queue.Source is { Orphan: SimProcess process } stored)
            {
                if (Machine.Processes.IsThere(process))
                {
                    wakeAt = Instant.Min(wakeAt, Instant.Max(process.EndAt, World.Now) + MessageTime);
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
            _ = Runs.StartReady();
            next = Runs.ActivateDue();
        }
        while (next <= Now && Runs.Ready.Count > 0 && Runs.Count < Runs.ProcessCountMax);

        return Instant.Min(wakeAt, InstantOf(next));
    }

    /// <summary>A handler as the work queue sees it.</summary>
    private sealed class Watch(JobHandlers owner, IJobHandler handler) : IJobHandler
    {
        public bool StartsProcesses => handler.StartsProcesses;

        public void Give(List<HandlerInvocation> runs)
        {
            foreach (HandlerInvocation run in runs)
            {
                SimJob job = owner._jobWorld.Record.Find((UserEvent)run.Event);
                owner._agent.Note($"takes {job}, attempt {run.Attempt}");
                owner._turns[run.Lease!] = owner._jobWorld.Checker.Give(job, owner._agent.Host);
            }

            handler.Give(runs);
        }

        public void Recall() => handler.Recall();
    }
}
