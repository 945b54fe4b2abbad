using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Jobs.Handlers;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Clients send jobs to <c>one:</c> handlers. It tells the recorder and the checker what becomes of them.
/// </summary>
internal sealed class JobWorkload : Workload
{
    private static readonly TimeSpan _longRun = TimeSpan.FromSeconds(12);

    // A delay ends before the other nodes have its job, soon, during other faults, or in a healthy cluster.
    private static readonly int[] _delayMillisecondsMax = [20, 2000, 20_000, 100_000];
    private static readonly TimeSpan _awaitedDelayMax = TimeSpan.FromSeconds(5);
    private static readonly ByteString _name = ByteString.FromText(SimJob.Name);

    private readonly Dictionary<JobLease, JobTurn> _turns = [];

    /// <inheritdoc cref="JobChecker" path="/param"/>
    public JobWorkload(SimCluster cluster, bool isGentle = false)
        : base(cluster)
    {
        Record = new JobRecorder(cluster.World);
        Payloads = new PayloadChecker(cluster.World, Record, cluster.Machines);
        Checker = new JobChecker(cluster.World, Record, isGentle) { Payloads = Payloads };
        DelayChecker = new DelayChecker(cluster, Record, Checker);
    }

    public JobRecorder Record { get; }

    public JobChecker Checker { get; }

    public PayloadChecker Payloads { get; }

    public DelayChecker DelayChecker { get; }

    /// <inheritdoc cref="JobWorldOptions.Delays"/>
    public double Delays { get; init; }

    /// <inheritdoc cref="JobWorldOptions.RunTime"/>
    public TimeSpan RunTime { get; init; } = TimeSpan.FromMilliseconds(300);

    /// <inheritdoc cref="JobWorldOptions.LongRuns"/>
    public double LongRuns { get; init; } = 0.03;

    /// <inheritdoc cref="JobWorldOptions.FailingRuns"/>
    public double FailingRuns { get; init; } = 0.15;

    /// <inheritdoc cref="JobWorldOptions.BrokenSlot"/>
    public int BrokenSlot { get; init; } = -1;

    /// <summary>Kills the agent that runs a job with <see cref="SimJob.IsPoison"/>.</summary>
    public Action<SimAgent>? Poison { get; init; }

    // The first machines are all workers, so that some are left after any replacements.
    public override void Equip(Machine machine)
    {
        if (machine.Slot != 3 || Random.Below(2) == 0)
        {
            machine.Handlers.Add($"one:{SimJob.Name},concurrency:{1 + Random.Below(2)}=work");
        }
    }

    public override void Begin(double pace = 1)
    {
        Cluster.Repeat(pace * 2, SendAny);
        Cluster.Repeat(pace * Random.Swarm(0.1, 0.5), SendTwins);
    }

    public override void SendAny(SimAgent agent) =>
        Record.Send(agent.Host, coalesce: Random.Below(2) == 0, DrawDelay(), accepted: (job, id) =>
        {
            // The clients that wait for results have a fixed limit.
            if (job.Delay <= _awaitedDelayMax)
            {
                Accepted?.Invoke(agent, job, id);
            }
        });

    /// <returns>Zero for none.</returns>
    public TimeSpan DrawDelay() => Random.Happens(Delays)
        ? TimeSpan.FromMilliseconds(1 + Random.Below(_delayMillisecondsMax[Random.Below(_delayMillisecondsMax.Length)]))
        : TimeSpan.Zero;

    /// <inheritdoc cref="JobRecorder.Send" path="/param"/>
    public SimJob Send(SimAgent agent, TimeSpan delay, SimJob? twin = null)
    {
        SimJob job = Record.Send(agent.Host, coalesce: Random.Below(2) == 0, delay, twin);
        agent.Note($"sends {job}, delayed by {delay.TotalSeconds:F3}s");
        return job;
    }

    /// <summary>Two nodes send equal jobs at the same time.</summary>
    public void SendTwins(SimAgent first, SimAgent second)
    {
        TimeSpan delay = DrawDelay();
        Send(second, delay, twin: Send(first, delay));
    }

    /// <returns>Null, or a delayed job that a node has. Its client may not have got an answer.</returns>
    public string? FindDelayed() => Cluster.Agents
        .SelectMany(agent => agent.Host.Serf.Jobs.Queues.ListDelayed(_name, countMax: 1)
            .Select(info => Record.Find(info.Event))
            .Where(static job => !job.IsPostponed)
            .Select(job => $"{agent} still delays {job}"))
        .FirstOrDefault();

    /// <summary>The agent's unfinished work, without the jobs that are due only after the end of the world.</summary>
    public WorkQueueSizes TablesOf(SimAgent agent)
    {
        WorkQueueSizes tables = agent.Host.Serf.Jobs.WorkQueue.Tables;
        int postponedCount = Record.Jobs.Where(static job => job.IsPostponed).SelectMany(static job => job.Ids)
            .Count(id => agent.Host.Serf.Jobs.Queues.Find(id) is { Phase: JobPhase.Waiting });
        return tables with { Open = tables.Open - postponedCount };
    }

    public override string? Unfinished() => Cluster.Agents
        .Where(agent => TablesOf(agent) != default)
        .Select(agent => $"{agent} keeps {TablesOf(agent)}").FirstOrDefault()
            ?? FindDelayed() ?? Checker.Unrun(counts: false);

    public override string? Examine() => Checker.Unrun(counts: true);

    public override void OnAgentStarted(SimAgent agent)
    {
        Record.NoteStart(agent.Host, hasStore: agent.Store is not null);
        OnReloaded(agent);
    }

    public override void OnReloaded(SimAgent agent) => Record.NoteHandlers(
        agent.Host, agent.Machine.Handlers.Exists(
            static text => text.StartsWith($"one:{SimJob.Name}", StringComparison.Ordinal)));

    public override void OnFrozen(SimAgent agent, Instant until) => Record.NoteFreeze(agent.Host, until);

    public override void OnDiskFull(Machine machine) => Record.Disks.NoteFull(machine.Slot, machine.DiskFullUntil);

    public override void OnSignal(SimAgent agent)
    {
        Record.NoteSignal(agent.Host);
        Payloads.NoteSignal(agent);
    }

    public override void OnJobsFinished(SimAgent agent, Instant since) =>
        agent.Host.Require(Checker.End(agent.Host, since));

    // A stop without waiting abandons the running jobs, as a crash does.
    public override void OnAgentEnding(SimAgent agent, bool isPowerLost)
    {
        Record.NoteEnd(agent.Host, isKilled: agent.IsKilled || !agent.IsEnding);
        Payloads.NoteEnd(agent);
    }

    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
        if (userEvent.Name == _name)
        {
            Record.NoteEvent(agent.Host, userEvent);
            agent.Host.Require(DelayChecker.ExamineTime(Record.Find(userEvent), userEvent, agent));
            agent.Note($"knows {Record.Find(userEvent)} as {userEvent.Id}");
        }
    }

    public override void OnJobGiven(SimAgent agent, HandlerInvocation invocation)
    {
        if (invocation.Event is UserEvent userEvent && userEvent.Name == _name)
        {
            SimJob job = Record.Find(userEvent);
            agent.Note($"takes {job}, attempt {invocation.Attempt}");
            agent.Host.Require(DelayChecker.ExamineTime(job, userEvent, agent) ?? DelayChecker.Give(job, agent));
            _turns[invocation.Lease!] = Checker.Give(job, agent.Host);
        }
    }

    public override void OnRunStarted(SimRun run)
    {
        if (TurnOf(run.Invocation.Lease) is not { } turn)
        {
            return;
        }

        run.Agent.Note($"begins {turn.Job}");
        run.Agent.Host.Require(Checker.Begin(turn));
        bool hasPayload = turn.Job.Payload.AsSpan().SequenceEqual(run.Invocation.LargePayload ?? run.Event.Payload);
        run.Agent.Host.Require(hasPayload && run.Invocation.FilePath is null ? null : $"{turn.Job} runs with another payload");
        bool isChaotic = Cluster.World.Chaos.IsOn;
        run.Duration = turn.Job.RunTime
            ?? Random.Between(TimeSpan.Zero, isChaotic && Random.Happens(LongRuns) ? _longRun : RunTime);
        bool fails = turn.Job.Fails || (isChaotic && run.Machine.Slot == BrokenSlot) || Random.Happens(FailingRuns);
        run.Failure = fails ? SimRun.ExitFailure : null;
        run.GivesBack = turn.Job.GivenBackBy.Contains(run.Machine.Slot)
            || (isChaotic && fails && run.Machine.HasPersistentHandlers && Random.Below(2) == 0);
        if (turn.Job.IsPoison)
        {
            Cluster.World.Schedule(run.Duration / 2, () => Poison!(run.Agent));
            run.Duration = _longRun;
        }
    }

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        if (outcome.IsAttempt && TurnOf(invocation.Lease) is { } turn)
        {
            agent.Host.Require(Checker.EndRun(turn, outcome.IsSuccess, isOver, agent.Machine.Retries.Count));
        }
        else if (outcome.IsGivenBack && TurnOf(invocation.Lease) is { } givenBack)
        {
            Checker.GiveBack(givenBack);
        }
    }

    public override void OnJobReturned(SimAgent agent, JobLease lease) => TurnOf(lease)?.ReturnedAt = agent.Now;

    public override void OnJobEnded(SimAgent agent, HistoryEntry done)
    {
        if (Record.Find(done.Id) is not null || Record.Jobs.Any(job => job.Ids.Any(id => id.Hash == done.Id.Hash)))
        {
            Record.NoteJobEnded(agent.Host, done);
            agent.Note($"knows that {Record.Find(done.Id)} is done as {done.Id}");
        }
    }

    private JobTurn? TurnOf(JobLease? lease) => lease is null ? null : _turns.GetValueOrDefault(lease);

    // Equal jobs stay apart only among members that can mark them.
    private void SendTwins(SimAgent first)
    {
        if (Cluster.AnyAgent() is { } second && second != first && first.Host.Serf.Swim.AliveCount > 1)
        {
            Cluster.See("equal jobs");
            SendTwins(first, second);
        }
    }
}
