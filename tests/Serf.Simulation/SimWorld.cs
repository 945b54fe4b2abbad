using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Checkers;
using Serf.Simulation.Events;
using Serf.Simulation.Faults;
using Serf.Simulation.Jobs;
using Serf.Simulation.Network;
using Serf.Simulation.Nodes;
using Serf.Simulation.Queries;
using Serf.Simulation.Reports;
using Serf.Simulation.Scripts;

namespace Serf.Simulation;

/// <summary>
/// A cluster in one thread: a heap of what is due, ordered by instant and then by sequence number. Time jumps
/// from one entry to the next, and everything is drawn from one seed.
/// </summary>
internal sealed class SimWorld
{
    public static readonly Instant Origin = new(1_000_000_000);

    private const int AgreementCountNeeded = 10;
    private static readonly TimeSpan _agreementInterval = TimeSpan.FromMilliseconds(500);

    private readonly PriorityQueue<Action, Due> _heap = new();
    private readonly Dictionary<NodeAddress, SimHost> _addresses = [];
    private readonly HashSet<NodeAddress> _silent = [];
    private readonly SimHost?[] _hosts;
    private readonly TraceHash _trace = new();
    private readonly ulong _seed;
    private long _sequence;

    /// <param name="options">Null to draw them from the seed.</param>
    public SimWorld(ulong seed, SimOptions? options = null)
    {
        _seed = seed;
        Random = new SimRandom(seed);
        Options = options ?? JobWorldOptions.Draw(Random, seed) ?? SimOptions.Draw(Random, seed);
        _hosts = new SimHost?[Options.NodeCount];
        Network = new SimNetwork(this);
        Queries = new SimQueries(this);
        Events = new SimEvents(this);
        Exam = new FinalCheck(this);
        Chaos = new SimChaos(this);
    }

    public Instant Now { get; private set; } = Origin;

    public SimOptions Options { get; }

    public SimRandom Random { get; }

    public SimNetwork Network { get; }

    public SimChaos Chaos { get; }

    public SimQueries Queries { get; }

    public SimEvents Events { get; }

    public FinalCheck Exam { get; }

    /// <summary>Null in most worlds.</summary>
    public NameConflictScenario? Duel { get; private set; }

    public SimReport Report { get; } = new();

    /// <summary>By slot; null where no process runs.</summary>
    public IReadOnlyList<SimHost?> Hosts => _hosts;

    /// <summary>How often a machine has started under a new name.</summary>
    public int RenameCount { get; set; }

    /// <summary>Takes the nodes' log lines; null for nobody.</summary>
    public Action<SimHost, LogLevel, string>? Log { get; set; }

    /// <summary>
    /// After how many of its steps a node verifies its state. That costs more than a step, and more in a larger
    /// cluster. A replay with a log verifies after each step, and so stops at the one that breaks an invariant.
    /// </summary>
    public int VerifyInterval => IsReplay ? 1 : 4 * Options.NodeCount;

    /// <summary>False while a test counts the work of the nodes, to which verifying would add.</summary>
    public bool Verifies { get; set; } = true;

    /// <summary>The disks of agents that start from now on stall now and then.</summary>
    public bool DisksStall { get; set; } = true;

    /// <summary>The same for the threads of their nodes and handlers.</summary>
    public bool ThreadsStall { get; set; } = true;

    /// <summary>The log goes to the terminal.</summary>
    public bool IsReplay => Log == Print;

    /// <summary>One number for everything that was delivered so far.</summary>
    public ulong Trace => _trace.Value;

    /// <summary>Called when a node holds another one for dead; null for nobody.</summary>
    public Action<SimHost, ByteString>? FoundDead { get; set; }

    /// <summary>The whole life of the world: chaos, then calm until all agree.</summary>
    public SimResult Run()
    {
        string? failure = null;
        try
        {
            failure = Options.Jobs is { } jobs ? new JobWorld(this, jobs).Run()
                : Options.DuelFirstCount > 0 ? RunDuel()
                : RunChaos();
        }
        catch (Exception exception)
        {
            // Whatever it is, it belongs to this seed.
            failure = exception is SimFailureException ? exception.Message : exception.ToString();
        }

        foreach (SimHost? host in _hosts)
        {
            _trace.Add(host is null ? 0 : host.Serf.ClockTimes.Member + ((ulong)host.Serf.Swim.AliveCount << 32));
        }

        Report.WorldCount = 1;
        Report.NodeCount = Options.NodeCount;
        Report.VirtualTime = Now - Origin;
        return new SimResult(_seed, Now - Origin, failure?.ReplaceLineEndings(" "), _trace.Value, Report);
    }

    /// <summary>A <see cref="Log"/> for the terminal.</summary>
    public void Print(SimHost host, LogLevel level, string text) =>
        Console.WriteLine($"{(Now - Origin).TotalSeconds,10:F4} {host.Name} [{level}] {text}");

    public void Schedule(TimeSpan delay, Action action) => ScheduleAt(Now + delay, action);

    public void ScheduleAt(Instant at, Action action)
    {
        Instant due = at > Now ? at : Now;
        _heap.Enqueue(action, new Due(due.Nanoseconds, _sequence++));
    }

    /// <summary>One of those that run. There always are some: so many are never lost.</summary>
    public SimHost DrawRunning()
    {
        while (true)
        {
            if (_hosts[Random.Below(_hosts.Length)] is { IsLeaving: false, IsPaused: false } host)
            {
                return host;
            }
        }
    }

    /// <summary>The process that listens at an address.</summary>
    public SimHost? At(NodeAddress address) => _addresses.GetValueOrDefault(address);

    /// <summary>Whether a living machine has the address. It refuses what comes for a process that is gone.</summary>
    public bool Refuses(NodeAddress address) => !_silent.Contains(address);

    public void Put(SimHost host)
    {
        _silent.Remove(host.Address);
        _hosts[host.Slot] = host;
        _addresses.Add(host.Address, host);
        Events.Begin(host);
    }

    /// <param name="host">The process that ends.</param>
    /// <param name="isSilent">Its machine is gone, too.</param>
    public void Remove(SimHost host, bool isSilent = false)
    {
        if (isSilent)
        {
            _silent.Add(host.Address);
        }

        host.Stop();
        _hosts[host.Slot] = null;
        _addresses.Remove(host.Address);
    }

    /// <summary>Adds a delivery to the trace.</summary>
    public void Deliver(int slot, ReadOnlySpan<byte> bytes)
    {
        _trace.Add((ulong)Now.Nanoseconds);
        _trace.Add((ulong)slot);
        _trace.Add(bytes);
    }

    public void RunUntil(Instant end)
    {
        while (_heap.TryPeek(out _, out Due due) && due.At <= end.Nanoseconds)
        {
            Now = new Instant(due.At);
            _heap.Dequeue()();
        }

        Now = end;
    }

    /// <summary>Does the next thing that is due.</summary>
    public void Step()
    {
        if (_heap.TryDequeue(out Action? action, out Due due))
        {
            Now = new Instant(due.At);
            action();
        }
    }

    private string? RunDuel()
    {
        Chaos.Skip();
        Duel = new NameConflictScenario(this, Options.DuelFirstCount);
        return Duel.Run();
    }

    private string? RunChaos()
    {
        Chaos.Begin();
        RunUntil(Origin + Options.Chaos);
        return Options.IsHostile ? RunOn() : RunCalm();
    }

    private string? RunOn()
    {
        RunUntil(Now + TimeSpan.FromSeconds(30));
        return null;
    }

    // Agreement, in some worlds a long partition and agreement after it, the examination, and agreement.
    private string? RunCalm()
    {
        if (RunUntilAgreed(Options.AgreementBound) is { } disagreement)
        {
            return disagreement;
        }

        if (Options.LongPartition is { } partition)
        {
            LongPartitionScenario parting = new(this, partition);
            Network.CalmLoss = Options.HealingLoss;
            RunUntil(parting.Begin());
            Instant healed = Now;
            TimeSpan bound = Options.AgreementBound + parting.Bound;
            if (RunUntilAgreed(bound) is { } rift)
            {
                return "parted for good: " + rift;
            }

            Network.CalmLoss = 0;
            Report.HealingShareMax = (Now - healed) / bound;
        }

        Exam.Begin();
        Instant begun = Now;
        Instant end = begun + Options.ExamBound;
        Report.Excuses.Count(NodeExcuses.Examinations);
        while (Exam.Remaining() is { } remaining)
        {
            if (Now > end)
            {
                if (!Events.TryArrangeMeeting())
                {
                    return "not passed: " + remaining;
                }

                end = Now + TimeSpan.FromMinutes(1);
            }

            RunUntil(Now + _agreementInterval);
        }

        Report.ExamShareMax = (Now - begun) / Options.ExamBound;
        return RunUntilAgreed(Options.AgreementBound) ?? RunUntilAtRest();
    }

    private string? RunUntilAtRest()
    {
        Instant agreed = Now;
        while (RestChecker.Observe(_hosts, Report.Excuses) is { } difference)
        {
            if (Now - agreed > Options.AgreementBound)
            {
                return "no rest: " + difference;
            }

            RunUntil(Now + _agreementInterval);
        }

        Report.RestShareMax = (Now - agreed) / Options.AgreementBound;
        return null;
    }

    private string? RunUntilAgreed(TimeSpan bound)
    {
        Instant calm = Now;
        int agreed = 0;
        while (true)
        {
            RunUntil(Now + _agreementInterval);
            string? disagreement = AgreementChecker.Observe(_hosts, Exam.Pruned);
            agreed = disagreement is null ? agreed + 1 : 0;
            if (agreed == AgreementCountNeeded)
            {
                Report.AgreementShareMax = Math.Max(
                    Report.AgreementShareMax, (Now - calm) / bound);
                return null;
            }

            if (disagreement is not null && Now - calm > bound)
            {
                return "no agreement: " + disagreement;
            }
        }
    }

    private readonly record struct Due(long At, long Sequence) : IComparable<Due>
    {
        public int CompareTo(Due other) =>
            At != other.At ? At.CompareTo(other.At) : Sequence.CompareTo(other.Sequence);
    }
}
