using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Events;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Handlers;

/// <summary>
/// The handlers of one life of a node with an event store. Their runs last, fail, cannot start, or end the agent, and
/// the configuration changes in between. Messages reach them a little later, as from another thread.
/// </summary>
internal sealed class SimHandlers : IHandlerHost, IHandlerObserver
{
    private const int QueueDepthMax = 64;
    private const int ProcessCountMax = 3;

    private static readonly TimeSpan _messageMax = TimeSpan.FromMilliseconds(3);
    private static readonly TimeSpan _short = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _reloadMax = TimeSpan.FromSeconds(30);

    private readonly SimWorld _world;
    private readonly SimHost _host;
    private readonly SimMachine _machine;
    private readonly SimRandom _random;
    private readonly Queue<Action> _inbox = [];
    private readonly HandlerScheduler _runs;
    private readonly Instant _startedAt;
    private Instant _lastMessage;
    private Instant _wakeAt = Instant.Never;
    private ulong _end;

    public SimHandlers(SimWorld world, SimHost host, SimMachine machine, ulong end)
    {
        _world = world;
        _host = host;
        _machine = machine;
        _random = machine.Random;
        _end = end;
        _startedAt = world.Now;
        _runs = new HandlerScheduler(this, this, QueueDepthMax) { Concurrency = ProcessCountMax };
        _runs.Table.Checkpoints = machine.Checkpoints;
        _runs.StoredEnd = end;
        _runs.Table.InterruptedDelay = TimeSpan.FromSeconds(2);
        _runs.Retries = machine.Retries;
        machine.PrefetchChecker.StartAgent();
        Configure();
        PlanReload();
    }

    long IHandlerHost.Now => (_world.Now - SimWorld.Origin).Ticks / TimeSpan.TicksPerMillisecond;

    long IHandlerHost.WallTime => _host.Store!.WallTime;

    bool IHandlerHost.IsEnding => IsEnding;

    private bool IsEnding { get; set; }

    public ulong FirstNeeded => _runs.Table.FirstNeeded;

    /// <summary>The node delivers an event.</summary>
    public void Accept(UserEvent userEvent)
    {
        _end = Math.Max(_end, userEvent.Position + 1);
        _machine.Owe(userEvent);
        Pass(() => _runs.Accept(Invocation(userEvent)));
    }

    /// <summary>The node holds an event back, to merge it with others.</summary>
    public void Merge(UserEvent userEvent)
    {
        _end = Math.Max(_end, userEvent.Position + 1);
        Pass(() => _runs.Merging(Invocation(userEvent)));
    }

    /// <summary>The agent ends in order.</summary>
    public void Finish()
    {
        IsEnding = true;
        _runs.LeavesStored = true;
        while (_inbox.TryDequeue(out Action? work))
        {
            work();
        }

        _runs.End();
        _runs.Table.Queues.ForEach(static queue => (queue.Worker as SimWorker)?.Kill());
        _runs.Table.Close();
    }

    string IHandlerHost.TimeText(long moment) => moment.ToString(CultureInfo.InvariantCulture);

    void IHandlerHost.Post(Action work) => Pass(work);

    IOrphanedHandler? IHandlerHost.FindOrphan(int process, ulong start, bool isWorker) =>
        _machine.Processes.Find(process, start);

    void IHandlerHost.Start(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (!invocation.IsPrefetched && _random.Below(50) == 0)
        {
            _world.Report.See(CoveragePoint.HandlerNotStarted);
            _runs.ReleasePrefetched(queue);
            _runs.Complete(queue, invocation, new RunOutcome("fork/exec /bin/sh: resource temporarily unavailable", IsAttempt: false));
            return;
        }

        if (queue.IsWorker)
        {
            queue.Worker ??= new SimWorker(_world, _host, _machine, _runs, queue, Pass);
            ((SimWorker)queue.Worker).Begin(invocation);
            return;
        }

        string handler = SimMachine.NameOf(queue.Command);
        int number = SimEvents.NumberOf((UserEvent)invocation.Event);
        string? complaint = _machine.Checker.Begin(
            handler, number, _machine.Retries.Count, queue.IsOnce, _world.Now - _startedAt);
        _host.Require(_world.Options.IsHostile ? null : complaint);
        _world.Report.See(CoveragePoint.HandlerRun);
        Note($"{handler} runs for event {number}, attempt {invocation.Attempt}");
        TimeSpan longest = !_world.Chaos.IsOn ? _short : _random.Below(500) switch
        {
            0 => TimeSpan.FromSeconds(20),
            < 10 => TimeSpan.FromSeconds(1),
            _ => _short,
        };
        SimProcess process = _machine.Processes.Start(_world.Now + _random.Between(TimeSpan.Zero, longest));
        if (invocation.Source is { } source)
        {
            _runs.RecordProcess(source, process.Process, process.StartedAt);
        }

        bool isDone = _random.Below(6) != 0;
        if (_random.Below(200) == 0)
        {
            _world.Schedule((process.EndAt - _world.Now) / 2, () => _world.Chaos.EndAgent(_host));
        }

        _world.ScheduleAt(process.EndAt, () => End(queue, invocation, process, handler, number, isDone));
    }

    void IHandlerObserver.Report(LogLevel level, string text) => ((ILog)_host).Write(level, text);

    void IHandlerObserver.Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (SimMachine.NameOf(command) == SimMachine.WorkerName && !_world.Options.IsHostile)
        {
            _host.Require(_machine.PrefetchChecker.Report(invocation, outcome, isOver));
        }

        if (isOver)
        {
            _machine.Checker.GiveUp(SimMachine.NameOf(command), SimEvents.NumberOf((UserEvent)invocation.Event));
        }
    }

    void IHandlerObserver.Respond(QueryEvent query, byte[] output)
    {
    }

    void IHandlerObserver.Drained()
    {
    }

    void IHandlerObserver.RunOnDisk(Action work) => ((IStoreRunner)_host.Store!).Run((store, _) =>
    {
        if (store.Sync() is not null)
        {
            _machine.Checker.FailSync();
        }

        work();
        return null;
    });

    void IHandlerObserver.ReadStored(StoredEventQueue queue, ulong position) => ((IStoreRunner)_host.Store!).ReadFrom(
        position,
        (events, next, lostCount) => Pass(
            () => _runs.Fill(queue, [.. events.Select(Invocation)], next, lostCount)));

    private void End(
        HandlerQueue queue, HandlerInvocation invocation, SimProcess process, string handler, int number, bool isDone)
    {
        if (!_machine.Processes.IsThere(process))
        {
            // The power has failed.
            return;
        }

        _machine.Processes.End(process);
        _machine.Checker.EndProcess(handler);
        Pass(() =>
        {
            if (!IsEnding || isDone)
            {
                _machine.Checker.End(handler, number, isDone);
            }

            Note($"{handler} has ended for event {number}, {(isDone ? "done" : "failed")}");
            _runs.Complete(queue, invocation, isDone ? RunOutcome.Success : new RunOutcome("exit status 1"));
        });
    }

    private void Note(string text) => _world.Log?.Invoke(_host, LogLevel.Debug, $"simulation: {text}");

    private HandlerInvocation Invocation(UserEvent userEvent) => new(userEvent, _host.Name, _host.Serf.Tags);

    private void Configure()
    {
        IReadOnlyList<HandlerRule> rules = _machine.DrawRules();
        ulong end = _end;
        Note($"handlers {string.Join(", ", rules.Select(rule => rule.Command))} from {end} on");
        Pass(() => _runs.Configure(rules, end));
    }

    private void PlanReload() => _world.Schedule(_random.Between(TimeSpan.Zero, _reloadMax), () =>
    {
        if (!_host.IsStopped && _world.Chaos.IsOn)
        {
            _world.Report.See(CoveragePoint.HandlerReload);
            _host.Enter(Configure);
            PlanReload();
        }
    });

    // The thread of the handlers takes one message after the other.
    private void Pass(Action work)
    {
        if (IsEnding)
        {
            return;
        }

        _inbox.Enqueue(work);
        Instant at = _world.Now + _random.Between(TimeSpan.Zero, _messageMax);
        _lastMessage = at > _lastMessage ? at : _lastMessage;
        _world.ScheduleAt(_lastMessage, () => _host.Enter(() =>
        {
            if (_inbox.TryDequeue(out Action? next))
            {
                next();
                Turn();
            }
        }));
    }

    private void Turn()
    {
        foreach (HandlerQueue queue in _runs.Table.Queues)
        {
            if (queue.Stored is { Orphan: SimProcess process } stored)
            {
                if (_machine.Processes.IsThere(process))
                {
                    WakeAt(process.EndAt + _messageMax);
                }
                else
                {
                    stored.EndOrphan(failure: null);
                }
            }
        }

        long now = ((IHandlerHost)this).Now;
        StartWorkers(now);
        long next;
        do
        {
            while (_runs.StartReady())
            {
            }

            next = _runs.ActivateDue();
        }
        while (next <= now && _runs.Ready.Count > 0 && _runs.Count < ProcessCountMax);

        if (next != long.MaxValue)
        {
            WakeAt(_world.Now + TimeSpan.FromMilliseconds(Math.Max(next - now, 1)));
        }
    }

    private void StartWorkers(long now)
    {
        foreach (HandlerQueue queue in _runs.Table.Queues.FindAll(static queue => queue.IsWorker))
        {
            while (!queue.IsActive && queue.IsReady(now, takesStored: true))
            {
                queue.IsActive = true;
                _runs.Begin(queue);
            }

            if (!queue.IsActive && queue.Filters.Count == 0)
            {
                _runs.Table.Remove(queue);
            }
        }
    }

    private void WakeAt(Instant at)
    {
        if (at >= _wakeAt && _wakeAt > _world.Now)
        {
            return;
        }

        _wakeAt = at;
        _world.ScheduleAt(at, () => _host.Enter(() =>
        {
            if (!IsEnding)
            {
                Turn();
            }
        }));
    }
}
