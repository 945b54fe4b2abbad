using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Jobs;

namespace Serf.Simulation.Files;

/// <summary>The thread of the handlers in one life of a <see cref="FileAgent"/>. It shows each run to the checker.</summary>
internal sealed class FileHandlers : IHandlerHost, IHandlerObserver
{
    private static readonly TimeSpan _messageTime = TimeSpan.FromMilliseconds(0.5);
    private static readonly TimeSpan _messageStall = TimeSpan.FromMilliseconds(100);

    private readonly FileCluster _cluster;
    private readonly FileAgent _agent;
    private readonly JobLane _inbox;
    private readonly JobLane _node;
    private readonly HandlerScheduler _runs;
    private readonly List<UserEvent> _running = [];
    private readonly HashSet<FileClaim> _counted = [];
    private Instant _wakeAt = Instant.Never;

    public FileHandlers(FileCluster cluster, FileAgent agent, EventStore store)
    {
        (_cluster, _agent) = (cluster, agent);
        _inbox = new JobLane(World, agent.Host, _messageTime, _messageStall);
        _node = new JobLane(World, agent.Host, _messageTime, _messageStall);
        _runs = new HandlerScheduler(this, this, queueDepthMax: 64)
        {
            ProcessCountMax = Machine.ProcessCountMax,
            StoredEnd = store.End,
            Retries = new HandlerRetryPolicy(2, KeepsOrder: true, TimeSpan.Zero),
            Gate = agent.Gate,
        };
        _runs.Table.Checkpoints = Machine.Checkpoints;
        store.FirstNeeded = () => FirstNeeded;
        agent.Host.Serf.ConfigureJobs(Machine.Rules(), Machine.ProcessCountMax, World.Now);
        _runs.Configure(Machine.Rules(), store.End);
        Save();
    }

    public bool IsBusy => _runs.Count > 0;

    public ulong FirstNeeded => _runs.Table.FirstNeeded;

    public long Now => (World.Now - SimWorld.Origin).Ticks / TimeSpan.TicksPerMillisecond;

    public long WallTime => _agent.WallTime;

    public bool IsEnding { get; private set; }

    private SimWorld World => _cluster.World;

    private FileMachine Machine => _agent.Machine;

    public bool IsUsing(ByteString id) => _running.Exists(run => run.Files?.Id == id);

    public void Take(UserEvent userEvent, bool isMerging)
    {
        if (!isMerging)
        {
            _cluster.Checker.Take(Machine, userEvent);
        }

        Action<HandlerInvocation> take = isMerging ? _runs.Merging : _runs.Accept;
        Post(() => take(Invocation(userEvent)));
    }

    public void Finish()
    {
        (IsEnding, _runs.LeavesStored) = (true, true);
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

    IOrphanedHandler? IHandlerHost.FindOrphan(int process, ulong start, bool isWorker) => null;

    void IHandlerHost.Start(HandlerQueue queue, HandlerInvocation invocation)
    {
        UserEvent userEvent = (UserEvent)invocation.Event;
        _running.Add(userEvent);
        _agent.Host.Require(_running.Count > Machine.ProcessCountMax ? "too many processes run" : _cluster.Checker.Begin(Machine, invocation));
        World.Schedule(World.Random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(200)), () => Post(() =>
        {
            bool alters = Machine.AltersFiles && invocation.FilePath is not null;
            if (alters)
            {
                _cluster.See("handler altered a file");
                Machine.Disk.Damage(userEvent.Files!.Id, invocation.FilePath!);
            }

            _running.Remove(userEvent);
            _runs.Complete(queue, invocation, new RunOutcome(alters && invocation.Attempt == 1 ? FileChecker.HandlerFailure : null));
        }));
    }

    void IHandlerObserver.Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        HandlerQueue queue = _runs.Table.Queues.First(one => one.RunningInvocation is not null && one.Command == command);
        Count(queue);
        _agent.Note($"{command} ends {invocation.FilePath} attempt {invocation.Attempt}: {outcome.Failure ?? "ok"}");
        Instant begunAt = SimWorld.Origin + TimeSpan.FromMilliseconds(queue.BegunAt);
        _agent.Host.Require(_cluster.Checker.End(Machine, invocation, command, outcome, isOver, begunAt));
    }

    void IHandlerObserver.ClaimFiles(FileClaim claim)
    {
        _agent.Host.Require(_cluster.Checker.Claim(Machine, claim.Event));
        _node.Post(() => _agent.Host.Serf.Files.Claim(claim, World.Now));

        // The agent saves the progress from time to time, also during a fetch.
        Post(_runs.Table.SaveCheckpoints);
    }

    void IHandlerObserver.ReleaseFiles(FileClaim claim) => _node.Post(() => _agent.Host.Serf.Files.Release(claim, World.Now));

    void IHandlerObserver.Report(LogLevel level, string text) => ((ILog)_agent.Host).Write(level, text);

    void IHandlerObserver.Respond(QueryEvent query, byte[] output) => _agent.Host.Require("a handler answers a query");

    void IHandlerObserver.Drained() => _agent.Note("has drained its handlers");

    void IHandlerObserver.RunOnDisk(Action work) => _agent.Run((store, time) =>
    {
        _ = store.Sync();
        work();
        return null;
    });

    void IHandlerObserver.ReadStored(StoredEventQueue queue, ulong position) => ((IStoreRunner)_agent).ReadFrom(position, (events, next, lostCount) =>
    {
        foreach (UserEvent stored in events)
        {
            stored.CheckTarget(_agent.Host.Name, _agent.Host.Serf.Tags);
            stored.Admission ??= _agent.Gate.Admit(stored, WallTime);
        }

        Post(() => _runs.Fill(queue, [.. events.Select(Invocation)], next, lostCount));
    });

    void IHandlerObserver.RunOnWorkQueue(Action<IWorkQueue, Instant> work) => _node.Post(() => work(_agent.Host.Serf.WorkQueue, World.Now));

    private HandlerInvocation Invocation(UserEvent userEvent) => new(userEvent, _agent.Host.Name, _agent.Host.Serf.Tags);

    private void Save()
    {
        Post(_runs.Table.SaveCheckpoints);
        _cluster.After(3, () => _agent.Host.Enter(Save));
    }

    private void Count(HandlerQueue queue)
    {
        if (queue.Claim is { IsWaiting: false } claim && _counted.Add(claim))
        {
            (int, string) run = (_cluster.Checker.SendOf(claim.Event).Number, queue.Command);
            Machine.ClaimCounts[run] = Machine.ClaimCounts.GetValueOrDefault(run) + 1;
        }
    }

    private void Turn()
    {
        if (IsEnding)
        {
            return;
        }

        while (_runs.StartReady())
        {
            _agent.Note("has more runs to start");
        }

        _runs.Table.Queues.ToList().ForEach(Count);
        long next = _runs.ActivateDue();
        Instant wakeAt = next == long.MaxValue ? Instant.Never : World.Now + TimeSpan.FromMilliseconds(Math.Max(next - Now, 1));
        if (wakeAt != Instant.Never && (wakeAt < _wakeAt || _wakeAt <= World.Now))
        {
            _wakeAt = wakeAt;
            World.ScheduleAt(wakeAt, () => _agent.Host.Enter(Turn));
        }
    }
}
