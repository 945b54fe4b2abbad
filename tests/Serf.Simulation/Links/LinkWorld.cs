using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Network;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Links;

/// <summary>What the machine behind the link of a <see cref="LinkWorld"/> has to get.</summary>
internal enum LinkWork
{
    Burst,
    CatchUp,
    Backlog,
    Restart,
    Jobs,
    File,

    /// <summary>A catch-up during which the link fails for a while.</summary>
    CutCatchUp,

    /// <summary>A burst of events that no packet can carry.</summary>
    LongBurst,

    /// <summary>Events whose results a client waits for, in a cluster of two between which only TCP passes.</summary>
    ResultsWithoutPackets,
}

/// <summary>
/// Three machines, one of them behind a thin or long link. Bytes, time and connections must stay in
/// proportion to the work, and events must stay in order. Consecutive seeds go through all kinds of work and link.
/// </summary>
internal sealed class LinkWorld : AgentObserver, IResultSink
{
    private const int PayloadSize = 440;
    private const int LongPayloadSize = 4000;
    private const int JobCount = 10;
    private const int AwaitedCount = 3;

    // A join, a connection and slow start, which alone takes nine.
    private const int RoundTripCountMax = 24;

    private static readonly ByteString _note = ByteString.FromText("note");
    private static readonly ByteString _awaited = ByteString.FromText("awaited");
    private static readonly ByteString _job = ByteString.FromText("job");

    // Bits per second, and the round trip in milliseconds.
    private static readonly (double Rate, int RoundTrip)[] _links =
        [(128e3, 0), (128e3, 400), (2e6, 0), (2e6, 800), (10e6, 160), (50e6, 0), (50e6, 400)];

    private readonly ulong _seed;
    private readonly LinkWork _work;
    private readonly double _rate;
    private readonly TimeSpan _roundTrip;
    private readonly SimCluster _cluster;
    private readonly SimLink _link;
    private readonly int _count;
    private readonly int _payloadSize;
    private EventOutcome _outcome = new(Expectation.All);
    private bool _hasBlamedNetwork;
    private int _successCount;
    private int _sentCount;
    private int _receivedCount;

    public LinkWorld(ulong seed, SortedDictionary<string, int> sights, bool logs = false)
    {
        int kind = (int)(seed % (ulong)KindCount);
        (double bits, int roundTrip) = _links[kind % _links.Length];
        (_seed, _work) = (seed, (LinkWork)(kind / _links.Length));
        (_rate, _roundTrip) = (bits / 8, TimeSpan.FromMilliseconds(roundTrip));
        _payloadSize = _work == LinkWork.LongBurst ? LongPayloadSize : PayloadSize;
        _count = Math.Clamp((int)(4 * _rate / PayloadSize), 700, 7000) * PayloadSize / _payloadSize;
        _cluster = new SimCluster(SimCluster.NewWorld(seed, machineCountMax: 3, logs: logs))
        {
            Sights = sights,
            DefaultStores = new(seed),
        };
        _cluster.Observers.Add(this);

        // A stall is taken off the time even if nothing has waited for it. So every other round has none.
        World.DisksStall = seed / (ulong)KindCount % 2 == 0;
        _link = World.Network.Shape(slot: 2, _rate, _roundTrip);
        World.Log += (host, level, text) =>
        {
            _hasBlamedNetwork |= text.Contains("network may be misconfigured", StringComparison.Ordinal);
            host.Require(
                level == LogLevel.Warn && text.Contains("were missed", StringComparison.Ordinal) ? text : null);
        };
    }

    public static int KindCount => Enum.GetValues<LinkWork>().Length * _links.Length;

    private SimWorld World => _cluster.World;

    private SimAgent Sender => _cluster.Machines[0].Agent!;

    private Machine Distant => _cluster.Machines[2];

    // An event is sent only once it is synced, and delivered only once it is written. So no node can make up for the
    // stalls that the seed draws for the disks at both ends, and their sum has no bound.
    private TimeSpan StalledTime =>
        World.DisksStall ? Sender.Store!.StalledTime + (Distant.Agent?.Store!.StalledTime ?? default) : default;

    /// <returns>Null, or what went wrong.</returns>
    public string? Run() => Scenarios.Run("-links", _seed, Play);

    public override string ToString() => $"{_work} at {_rate * 8 / 1000} kbit/s and {_roundTrip.TotalMilliseconds} ms";

    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
        if (agent.Machine == Distant && userEvent.Name == _note)
        {
            int number = BitConverter.ToInt32(userEvent.Payload);
            Scenarios.Require(number == _receivedCount++ ? null : $"{this}: event {number} is out of order");
        }
    }

    void IResultSink.Reported(ByteString node, EventReport report) => _outcome.Add(node.ToString(), report);

    void IResultSink.Ended()
    {
        Scenarios.Require(_outcome.Verdict == OutcomeVerdict.Success ? null : $"{this} ends with {_outcome.Verdict}");
        if (++_successCount < AwaitedCount)
        {
            _cluster.After(0, SendAwaited);
        }
    }

    private void Play()
    {
        FileWorkload files = new(_cluster);
        Machine[] machines = [_cluster.Add(), _cluster.Add(), _cluster.Add()];
        machines[0].Handlers.Add($"user:{_note}=true");
        files.Equip(Distant, handlerCount: 1);
        Distant.Handlers.Add($"one:{_job}=work");
        Distant.Handlers.Add($"user:{_awaited}=true");
        Array.ForEach(machines, one => one.EventSizeMax = _work == LinkWork.LongBurst ? Limits.UserEventSizeMax : null);
        _cluster.Form(_work == LinkWork.ResultsWithoutPackets ? 1 : 2);

        // The stores differ for good in what was sent before the third machine joined.
        Send(_job, _work == LinkWork.Backlog ? _count : 1);
        Send(ByteString.FromText("early"), 1);
        _cluster.Run(5);
        if (_work != LinkWork.Backlog)
        {
            _cluster.Start(Distant);
            _cluster.Run(15);
        }

        _sentCount = 0;
        Work(files);

        // An event counts as missed only after half a minute.
        _cluster.Run(35);
        bool isBlocked = _work == LinkWork.ResultsWithoutPackets;
        Scenarios.Require(_hasBlamedNetwork == isBlocked ? null : $"{this}: the warning about UDP is wrong or missing");
    }

    private void Work(FileWorkload files)
    {
        int size = _count * _payloadSize;
        switch (_work)
        {
            case LinkWork.Burst or LinkWork.LongBurst:
                Measure(LimitFor(size), () => Send(_note, _count), HasAllEvents);
                break;
            case LinkWork.CatchUp or LinkWork.CutCatchUp:
                StopDistant();
                Send(_note, _count);
                _cluster.Run(5);
                CatchUp(LimitFor(size));
                break;
            case LinkWork.Backlog:
                // Otherwise the world might join the machine by hand while its own join is under way, and each of
                // those joins would send a whole state over the link.
                _cluster.RunPastJoins();
                Measure(LimitFor(size), () => _cluster.Start(Distant), HasBacklog);
                break;
            case LinkWork.Restart:
                Send(_note, _count);
                _cluster.RunUntil(() => HasAllEvents() ? null : $"{this}: events are missing", seconds: 200);
                _cluster.Run(5);
                StopDistant();

                // The simulator lets the other machines join again if they miss a member. That is no cost of a restart.
                _cluster.RunPastJoins();
                Measure(LimitFor(0) with { Size = 100_000 }, () => _cluster.Start(Distant), static () => true);
                break;
            case LinkWork.Jobs:
                // Tables differ for a round trip after each job, and a hello in that time leads to a comparison.
                int dialCount = 9 + (int)(_roundTrip.TotalSeconds * 6);
                LinkCost limit = new(100_000, (TimeSpan.FromSeconds(1.1) + _roundTrip) * JobCount, dialCount);
                Measure(limit, SendJobs, () => Distant.Runs.Count > JobCount);
                break;
            case LinkWork.ResultsWithoutPackets:
                World.Network.Reject(0, Distant.Slot, Instant.Never, Rejected.Packets | Rejected.OnTheWay);
                World.Network.Reject(Distant.Slot, 0, Instant.Never, Rejected.Packets | Rejected.OnTheWay);

                // Each probe of both nodes needs a connection.
                TimeSpan time = (TimeSpan.FromSeconds(4) + (_roundTrip * RoundTripCountMax)) * AwaitedCount;
                LinkCost cost = new(100_000, time, 25 + (int)(2 * time.TotalSeconds));
                Measure(cost, SendAwaited, () => _successCount == AwaitedCount);
                Scenarios.Require(Distant.Runs.Count > AwaitedCount ? null : $"{this}: a handler has not run");
                break;
            default:
                size = (int)Math.Max(4 * _rate, 2_500_000);
                FileSend send = files.Plan(new SentFiles(World.Random, size), nodes: [Distant.Slot]);
                Measure(
                    LimitFor(size, factor: 1.3),
                    () => Scenarios.Require(files.SendAndWait(Sender, send)),
                    () => FileWorkload.HasSucceeded(Distant, send));
                break;
        }
    }

    private void CatchUp(LinkCost limit)
    {
        if (_work != LinkWork.CatchUp)
        {
            limit = limit with { Time = limit.Time + TimeSpan.FromSeconds(40), DialCount = limit.DialCount + 80 };
        }

        Measure(limit, Start, HasAllEvents);

        void Start()
        {
            _cluster.Start(Distant);
            if (_work == LinkWork.CutCatchUp)
            {
                _cluster.RunUntil(() => _receivedCount > _count / 4 ? null : $"{this}: events are missing", step: 0.01);
                _cluster.Isolate([Distant.Slot], seconds: 2);
            }
        }
    }

    // Regular state exchanges and the pings over TCP on a full link open connections too.
    private LinkCost LimitFor(long size, double factor = 2.5)
    {
        TimeSpan time = TimeSpan.FromSeconds(1 + (factor * size / _rate)) + (_roundTrip * RoundTripCountMax);
        return new LinkCost((long)(factor * size), time, 25 + (int)(time.TotalSeconds / 2));
    }

    private void Measure(LinkCost limit, Action begin, Func<bool> isDone)
    {
        (long size, Instant start, long dialCount) = (_link.CarriedSize, World.Now, World.Network.DialCount);
        TimeSpan stalledBefore = StalledTime;
        Sender.Note($"begins {this}");
        begin();
        _cluster.RunUntil(() => isDone() || World.Now > start + (4 * limit.Time) ? null : "", seconds: 3600);
        TimeSpan time = World.Now - start - (StalledTime - stalledBefore);

        // Needless requests may still be open.
        _cluster.Run(8);
        LinkCost cost = new(_link.CarriedSize - size, time, World.Network.DialCount - dialCount);
        string text = $"{this} takes {cost}; the limit is {limit}";
        _cluster.See(text);
        Scenarios.Require(cost.Exceeds(limit) ? text : null);
    }

    private bool HasAllEvents() => _receivedCount == _count;

    private bool HasBacklog() =>
        Distant.Runs.Count + Distant.Agent!.Host.Serf.Jobs.Queues.List(_job, JobPhase.Waiting, _count).Count
        + LeaseRequest.JobsPerMessageMax >= _count;

    private void StopDistant()
    {
        Distant.Agent!.Terminate(leaves: true, static () => { });
        _cluster.RunUntil(() => Distant.Agent is null ? null : $"{this}: the agent does not stop");
    }

    private void SendAwaited()
    {
        _outcome = new EventOutcome(Expectation.All);
        Sender.Send(_awaited, [], coalesce: false, (id, error) => Sender.Enter(node => Scenarios.Require(
            error ?? node.BeginRunWatch(id, follows: true, default, 0, TimeSpan.FromSeconds(30), this, World.Now))));
    }

    private void SendJobs()
    {
        for (int count = 0; count < JobCount; count++)
        {
            Send(_job, 1);
            _cluster.Run(1);
        }
    }

    // As a client does that waits for the replies to a hundred requests.
    private void Send(ByteString name, int count)
    {
        foreach (int[] batch in Enumerable.Range(0, count).Chunk(100))
        {
            List<string?> errors = [];
            foreach (int _ in batch)
            {
                byte[] payload = new byte[_payloadSize];
                new Random(World.Random.Below(int.MaxValue)).NextBytes(payload);
                BitConverter.TryWriteBytes(payload, _sentCount++);
                Sender.Send(name, payload, coalesce: false, (_, error) => errors.Add(error));
            }

            _cluster.RunUntil(() => errors.Count == batch.Length ? null : "events are not confirmed", step: 0.01);
            errors.ForEach(Scenarios.Require);
        }
    }
}
