using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Faults;
using Serf.Simulation.Once;

namespace Serf.Simulation.Jobs;

/// <summary>
/// A small cluster whose <c>one:</c> handlers work while nodes come, go and fail. Calm follows, in which all jobs must
/// end, and then rest.
/// </summary>
internal sealed class JobWorld
{
    private static readonly TimeSpan _second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _settling = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan _calmMax = TimeSpan.FromMinutes(10);

    // All drawn delays are over by then, so the waits that end by themselves get no help.
    private static readonly TimeSpan _operatorWait = TimeSpan.FromMinutes(5);

    private readonly SimWorld _world;
    private readonly SimRandom _random;
    private readonly SimCluster _cluster;
    private readonly Machine[] _machines;
    private readonly JobSettings[] _settings;
    private readonly JobWorkload _jobs;
    private readonly KeyedClients _keyed;
    private readonly MovedReminders _reminders;
    private readonly OnceWorkload _once;
    private readonly JobTraffic _traffic;

    // The machines whose clocks may be wrong.
    private readonly Machine[] _badClocks;

    // Nodes that have started, and have not tried to join yet.
    private readonly HashSet<SimAgent> _loners = [];

    // Machines that are members, and whose files show that after any failure.
    private readonly HashSet<Machine> _settled = [];

    // Nodes that are down, and will start again.
    private int _startCount;

    // In a gentle world the next node ends after this.
    private Instant _steadyAt;

    // In a gentle world no other node ends while a replacement waits for its turn.
    private bool _isReplacing;

    public JobWorld(SimWorld world, JobWorldOptions options)
    {
        (_world, _random, Options) = (world, world.Random, options);
        _cluster = new SimCluster(world) { FailingStarts = options.FailingRuns / 10 };
        _machines = [.. Enumerable.Range(0, world.Options.NodeCount).Select(_ => _cluster.Add())];
        _settings = Array.ConvertAll(_machines, machine => new JobSettings(machine, options));
        _once = new OnceWorkload(_cluster) { MayNeedReset = !options.IsGentle };
        _jobs = new JobWorkload(_cluster, options.IsGentle)
        {
            RunTime = options.RunTime,
            LongRuns = options.LongRuns,
            FailingRuns = options.FailingRuns,
            BrokenSlot = options.BrokenSlot,
            Poison = Poison,
            Delays = options.Delays,
        };

        // A late node may begin as a cluster of its own, in which its clock is no minority.
        Machine[] members = [.. _machines[..options.FounderCount], .. _machines[options.OriginalCount..]];
        _badClocks = options.ClockJumps == 0 ? [] : ClockFaults.DrawMinority(_cluster, members, options.FounderCount);
        _keyed = new KeyedClients(_cluster, Record);
        _reminders = new MovedReminders(_cluster, _jobs, _keyed);
        _traffic = new JobTraffic(world, Record);
        _cluster.Observers.Add(_traffic);
    }

    public JobWorldOptions Options { get; }

    public SimCluster Cluster => _cluster;

    public JobWorkload Jobs => _jobs;

    private JobRecorder Record => _jobs.Record;

    private JobChecker Checker => _jobs.Checker;

    private IEnumerable<SimAgent> Agents => _cluster.Agents;

    /// <returns>Null, or what went wrong.</returns>
    public string? Run()
    {
        SimOptions options = _world.Options;
        if (Options.IsGentle)
        {
            See(JobCoveragePoint.GentleWorld);
        }

        Array.ForEach(_badClocks, ClockFaults.Jump);
        foreach (Machine machine in _machines[..Options.OriginalCount])
        {
            TimeSpan wait = machine.Slot < Options.FounderCount ? _second * machine.Slot / 10 : _settling + Within(options.Chaos / 2);
            _world.Schedule(wait, () => Start(machine));
        }

        Watch();
        _world.RunUntil(_world.Now + _settling);
        Repeat(Options.Jobs, () => Send(Draw(), 1));
        Repeat(Options.Twins, SendTwins);
        Repeat(Options.Moves, MoveReminder);
        _once.Begin();
        Repeat(Options.Reloads, Reload);
        Repeat(options.Leaves, EndOne);
        Repeat(options.Crashes, KillOne);
        Repeat(options.Pauses, Freeze);
        Repeat(options.OneWayCuts, CutOneWay);
        Repeat(options.Partitions, Partition);
        _world.Schedule(Within(options.Chaos), () => Send(Draw(), Options.Backlog));
        Repeat(Options.FullDisks, FillDisk);
        Repeat(Options.ClockJumps, JumpClock);
        Repeat(Options.Retries, () => RetryOne(Draw()));
        _world.Schedule(Within(options.Chaos), RestartAll);
        _world.Schedule(Within(options.Chaos), AddWorkers);
        _world.RunUntil(_world.Now + (options.Chaos / 2) + _settling);
        Replace();
        _world.RunUntil(_world.Now + (options.Chaos / 2));
        return RunCalm() ?? DelayInCalm() ?? Examine();
    }

    /// <summary>Ends all faults, and waits until all jobs have ended.</summary>
    /// <returns>Null, or what went wrong.</returns>
    public string? Finish() => RunCalm() ?? Examine();

    public void CallOnce(SimAgent agent) => _once.SendAny(agent);

    // The clocks go on jumping, which must not keep a healthy cluster from being on time.
    private string? DelayInCalm()
    {
        if (Options.Delays == 0)
        {
            return null;
        }

        _cluster.Run(DelayChecker.RecoveryTime.TotalSeconds);
        foreach (SimAgent agent in Agents.ToList())
        {
            _traffic.NoteWork();
            JumpClock();
            _jobs.Send(agent, TimeSpan.FromMilliseconds(1 + _random.Below(5000)));
            _cluster.Run(_random.Between(0, 2));
        }

        JumpClock();
        return RunCalm();
    }

    private void JumpClock()
    {
        if (_badClocks.Length > 0)
        {
            ClockFaults.Jump(_badClocks[_random.Below(_badClocks.Length)]);
        }
    }

    // A job kills the agent that runs it.
    private void Poison(SimAgent agent)
    {
        if (!agent.Host.IsStopped)
        {
            See(JobCoveragePoint.PoisonRun);
            Kill(agent, _random.Happens(_world.Options.PowerFailures));
            StartLater(agent.Machine, Within(_second * 3));
        }
    }

    // One by one, while the other faults go on: a machine is added, and the oldest is removed soon after.
    private void Replace()
    {
        foreach (Machine added in _machines[Options.OriginalCount..])
        {
            Machine old = _machines[added.Slot - Options.OriginalCount];
            AwaitTurn();
            Start(added);
            _steadyAt = _world.Now + _settling;
            _world.RunUntil(_world.Now + Within(_second * 3));
            AwaitTurn();
            Retire(old);
            See(JobCoveragePoint.MachineReplaced);
            See(JobCoveragePoint.AllMachinesReplaced, old.Slot == Options.OriginalCount - 1);
        }
    }

    private void AwaitTurn()
    {
        _isReplacing = true;
        while (!IsSteady() || _loners.Any(static loner => !loner.Host.IsStopped))
        {
            _world.RunUntil(_world.Now + JobLinks.Interval);
        }

        _isReplacing = false;
    }

    private void Retire(Machine machine)
    {
        machine.IsRetired = true;
        if (machine.Agent is { IsEnding: false, Host.IsPaused: false } agent && (Options.IsGentle || _random.Below(4) > 0))
        {
            // A server that merely stops stays a voter.
            See(JobCoveragePoint.NodeLeft);
            agent.Terminate(leaves: true, static () => { });
        }
        else if (machine.Agent is { } living)
        {
            Kill(living, _random.Below(2) == 0);
        }
    }

    private void AddWorkers()
    {
        See(JobCoveragePoint.WorkersAddedLate, Options.HasLateWorkers && _settings[0].AwaitsHandlers);
        Array.ForEach(_settings, static settings => settings.AwaitsHandlers = false);
    }

    private void FillDisk()
    {
        if (Draw() is { Store: not null } agent)
        {
            See(JobCoveragePoint.DiskFull);
            agent.Machine.FillDisk(DiskParts.Store, _random.Between(0, 9));
        }
    }

    public void RetryOne(SimAgent? agent)
    {
        if (agent is not null && agent.Host.Serf.Jobs.Queues.List(default, JobPhase.Failed, 1) is [{ } job])
        {
            See(JobCoveragePoint.RetryRequested);
            agent.Note($"retries {Record.Find(job.Event)}");
            Record.NoteRetry(job.Id);
            agent.Host.Enter(() => agent.Host.Require(agent.Host.Serf.Jobs.Queues.Retry(job.Id, new RetryRequest(_random.Seed() | 1), _world.Now)));
        }
    }

    private string? RunCalm()
    {
        _world.Chaos.Skip();
        _world.Network.Heal();
        AddWorkers();
        Array.ForEach(_settings, static settings => settings.IsHandlerRemoved = false);
        Instant end = _world.Now + _calmMax;
        Instant operatorAt = _world.Now + _operatorWait;
        for (_traffic.NoteWork(); !_traffic.HasRested;)
        {
            _world.RunUntil(_world.Now + _second);
            Reconnect();
            _reminders.CancelRest(takesAll: !Options.IsGentle && operatorAt < _world.Now);
            if (operatorAt < _world.Now)
            {
                CorrectClocks();
                CancelStranded();
            }

            if (Unfinished() is { } work)
            {
                _traffic.NoteWork();
                if (end < _world.Now)
                {
                    return work;
                }
            }
        }

        return null;
    }

    private string? Examine() => Checker.Unrun(counts: true) ?? _once.Examine();

    // A node may know only members that are gone for good. Its `retry_join` names the present ones.
    private void Reconnect()
    {
        bool isSplit = Agents.Any(agent => agent.Host.Serf.Swim.AliveCount != Agents.Count());
        if (isSplit && Options.OriginalCount < _machines.Length && _random.Below(20) == 0 && Draw() is { } drawn)
        {
            Join(drawn);
        }
    }

    // The machines that remain may have mostly wrong clocks, or all of their workers may.
    private void CorrectClocks()
    {
        bool hasRightWorker = Agents.Any(
            agent => agent.Machine.ClockError == 0 && Record.Of(agent.Host).WorkerSince != Instant.Never);
        if (!hasRightWorker || !_jobs.DelayChecker.Clocks.HasRightMajority)
        {
            Array.ForEach(_machines, ClockFaults.Correct);
        }
    }

    // Such a job waits for a machine that never returns.
    private void CancelStranded()
    {
        if (Draw() is not { } agent)
        {
            return;
        }

        foreach (JobInfo waiting in agent.Host.Serf.Jobs.Queues.List(ByteString.FromText(SimJob.Name), JobPhase.Waiting, int.MaxValue))
        {
            if (_jobs.Payloads.MayBeStranded(Record.Find(waiting.Event)))
            {
                agent.Enter(node => node.Jobs.Queues.Cancel(waiting.Id, _world.Now));
            }
        }
    }

    private string? Unfinished()
    {
        int count = Agents.Count();
        foreach (SimAgent agent in Agents)
        {
            WorkQueueSizes tables = _jobs.TablesOf(agent);
            string? work = agent.IsEnding || agent.Host.IsPaused || agent.Host.Serf.Swim.AliveCount != count ? "is not calm"
                : agent.Handlers.IsBusy ? $"has open items: {tables}"
                : tables != default ? $"keeps {tables}"
                : null;
            if (work is not null)
            {
                return $"{agent} {work}";
            }
        }

        return _startCount > 0 ? "a node is about to start" : _jobs.FindDelayed() ?? Checker.Unrun(counts: false);
    }

    private void Watch()
    {
        foreach (SimAgent agent in Agents)
        {
            WorkQueueSizes tables = agent.Host.Serf.Jobs.WorkQueue.Tables;

            // A node has up to four slots.
            bool isLarge = tables.Held > 4 * LeaseRequest.JobsPerMessageMax || tables.Rounds > 4 * (_machines.Length + 1) || tables.Leases > LeaseGrantor.LeaseCountMax;
            agent.Host.Require(isLarge ? $"it keeps {tables}" : null);
            if (Agents.Any(other => other != agent && other.Store is not null
                && Record.Disks.MustHave(agent.Machine.Slot, new JobNews(Record.Of(other.Host), SimWorld.Origin))))
            {
                _settled.Add(agent.Machine);
            }
        }

        _world.Schedule(JobLinks.Interval, Watch);
    }

    private void Start(Machine machine)
    {
        bool isLoner = machine.LifeCount == 0 && machine.Slot >= Options.FounderCount
            && machine.Slot < Options.OriginalCount && _random.Below(2) == 0;
        SimAgent agent = Start(machine, isLoner, mayWorkAlone: isLoner && _random.Below(3) > 0);
        if (isLoner)
        {
            Send(agent, 1 + _random.Below(8));
            _world.Schedule(Within(_second * 8), () => Join(agent));
        }
    }

    /// <param name="isLoner">It waits for <see cref="Join"/>.</param>
    /// <param name="mayWorkAlone">Nothing in its configuration says that it will join.</param>
    public SimAgent Start(Machine machine, bool isLoner, bool mayWorkAlone = false)
    {
        bool isFirst = machine.LifeCount == 0;
        bool expectsPeers = !mayWorkAlone && (!isFirst || machine.Slot > 0);
        machine.Start(expectsPeers);
        SimAgent agent = machine.Agent!;
        agent.Host.HasJoined = isFirst && machine.Slot == 0;
        if (isLoner)
        {
            _loners.Add(agent);
        }
        else if (expectsPeers)
        {
            Join(agent);
        }

        return agent;
    }

    public void Join(SimAgent agent)
    {
        List<JoinTarget> targets = [.. _random.Shuffled([.. Agents]).Where(other => other != agent && !_loners.Contains(other))
            .Take(3).Select(other => new JoinTarget(other.Host.Address.ToString(), other.Host.Address, null))];
        if (targets.Count > 0)
        {
            _loners.Remove(agent);
            agent.Host.Join(targets);
        }
        else if (!agent.Host.IsStopped)
        {
            _world.Schedule(_second, () => Join(agent));
        }
    }

    private void StartLater(Machine machine, TimeSpan wait)
    {
        _startCount++;
        _world.Schedule(wait, () =>
        {
            _startCount--;
            if (!machine.IsRetired)
            {
                Start(machine);
                _steadyAt = _world.Now + _settling;
            }
        });
    }

    // Half of all restarts are quicker than any verdict. The last of the late nodes may stay away.
    private void Restart(Machine machine)
    {
        if (machine.Slot < Options.FounderCount || machine.Slot != Options.OriginalCount - 1 || _random.Below(2) == 0)
        {
            StartLater(machine, Within(_random.Below(2) == 0 ? _second : _second * 15));
        }
    }

    private void Send(SimAgent? agent, int count)
    {
        if (agent is null)
        {
            return;
        }

        if (count > Limits.StoredQueueCountMax)
        {
            See(JobCoveragePoint.JobBacklog);
        }

        for (int index = 0; index < count; index++)
        {
            bool hasKey = agent.Store is not null && _random.Below(3) == 0;
            TimeSpan delay = _jobs.DrawDelay();
            SimJob job = hasKey ? _keyed.Send(agent, delay) : _jobs.Send(agent, delay);
            job.IsPoison = _random.Happens(Options.Poison);
            See(JobCoveragePoint.JobSent);
            See(JobCoveragePoint.JobSentInGentleWorld, Options.IsGentle);
            See(JobCoveragePoint.JobSentWithoutStore, agent.Store is null);
            See(JobCoveragePoint.JobSentBeforeContact, _loners.Contains(agent));
        }
    }

    private void MoveReminder()
    {
        if (Draw() is { Store: not null } agent && _settled.Contains(agent.Machine))
        {
            _reminders.Begin(agent);
        }
    }

    // Equal jobs get the same Lamport time most easily on the two sides of a cut.
    private SimAgent? DrawApartFrom(SimAgent first) => Enumerable.Range(0, 4).Select(_ => Draw()).MaxBy(
        other => other is not null && other != first
            ? Record.Links.WereTroubled(first.Machine.Slot, other.Machine.Slot, _world.Now) ? 2 : 1
            : 0);

    // One of the two must be able to mark its job: it has a store, has met the cluster, and no member predates targets.
    private void SendTwins()
    {
        if (Draw() is { } first && DrawApartFrom(first) is { } second && first != second
            && Record.Of(first.Host).KeepsJobs && _settled.Contains(first.Machine))
        {
            See(JobCoveragePoint.JobSentByTwo);
            See(JobCoveragePoint.JobSentByTwoApart, Record.Links.WereTroubled(first.Machine.Slot, second.Machine.Slot, _world.Now));
            _jobs.SendTwins(first, second);
        }
    }

    private void Reload()
    {
        if (Draw() is { } agent && _settings[agent.Machine.Slot] is { HasHandlers: true } settings)
        {
            if (settings.IsHandlerRemoved || _random.Below(2) == 0)
            {
                settings.IsHandlerRemoved = !settings.IsHandlerRemoved;
                See(JobCoveragePoint.HandlerRemoved, settings.IsHandlerRemoved);
            }
            else
            {
                See(JobCoveragePoint.HandlerEdited);
                settings.EditHandler();
            }
        }
    }

    // In a gentle world one node is away at a time, so that each mark is known to a living one.
    private bool MayEnd() => !Options.IsGentle || (IsSteady() && !_isReplacing);

    private bool IsSteady() => !Options.IsGentle
        || (_startCount == 0 && _steadyAt <= _world.Now && !Agents.Any(static agent => agent.IsEnding));

    private void EndOne()
    {
        if (MayEnd() && Draw() is { } agent && !_loners.Contains(agent))
        {
            End(agent, () => Restart(agent.Machine));
        }
    }

    private void End(SimAgent agent, Action ended)
    {
        bool leaves = _random.Below(2) == 0;
        See(leaves ? JobCoveragePoint.NodeLeft : JobCoveragePoint.NodeStopped);
        agent.Terminate(leaves, ended);
    }

    private void KillOne()
    {
        if (Draw() is { } agent)
        {
            Kill(agent, _random.Happens(_world.Options.PowerFailures));
            Restart(agent.Machine);
        }
    }

    private void Kill(SimAgent agent, bool isPowerLost)
    {
        See(isPowerLost ? JobCoveragePoint.NodePowerLost : JobCoveragePoint.NodeKilled);
        agent.Kill(isPowerLost);
    }

    private void RestartAll()
    {
        if (!Options.RestartsAll || !MayEnd())
        {
            return;
        }

        See(JobCoveragePoint.NodesAllRestarted);
        int way = Options.IsGentle ? 0 : _random.Below(3);
        foreach (SimAgent agent in Agents.Where(static agent => agent is { IsEnding: false, Host.IsPaused: false }).ToList())
        {
            if (way == 0)
            {
                End(agent, () => StartLater(agent.Machine, Within(_second * 3)));
            }
            else
            {
                Kill(agent, isPowerLost: way == 2);
                StartLater(agent.Machine, Within(_second * 3));
            }
        }
    }

    private void Freeze()
    {
        if (Draw() is { } agent)
        {
            See(JobCoveragePoint.NodeFrozen);
            agent.Freeze(_random.Between(0, _random.Below(2) == 0 ? 4 : 20));
        }
    }

    private void CutOneWay()
    {
        int from = _random.Below(_machines.Length);
        int to = _random.Below(_machines.Length);
        Cut((one, other) => one == from && other == to);
    }

    private void Partition()
    {
        bool[] sides = [.. _machines.Select(_ => _random.Below(3) == 0)];
        Cut((one, other) => sides[one] != sides[other]);
    }

    private void Cut(Func<int, int, bool> isCut)
    {
        See(JobCoveragePoint.LinksCut);
        TimeSpan time = Within(_random.Below(2) == 0 ? _second * 4 : _second * 30);
        _cluster.NoteCut(_world.Now + time);
        foreach (Machine from in _machines)
        {
            foreach (Machine to in _machines.Where(to => to != from && isCut(from.Slot, to.Slot)))
            {
                from.Agent?.Note($"does not reach {to} for {time.TotalSeconds:F3}s");
                _world.Network.Cut(from.Slot, to.Slot, _world.Now + time);
            }
        }

        Record.Links.Look();
    }

    private SimAgent? Draw() =>
        _random.Shuffled([.. Agents]) is [{ IsEnding: false, Host.IsPaused: false } agent, ..] ? agent : null;

    private TimeSpan Within(TimeSpan time) => _random.Between(TimeSpan.Zero, time);

    private void See(JobCoveragePoint sight, bool isSeen = true)
    {
        if (isSeen)
        {
            _world.Report.See(sight);
        }
    }

    private void Repeat(double rate, Action act)
    {
        if (rate > 0)
        {
            _world.Schedule(Within(_second * 2 / rate), () =>
            {
                if (_world.Chaos.IsOn)
                {
                    act();
                    Repeat(rate, act);
                }
            });
        }
    }
}
