using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Kept;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Wire.Messages;

namespace Serf.Simulation.Kept;

/// <summary>
/// Clients roll out versions as <c>serf event -keep -batch=1</c> does, repeat old ones, and die at any step. Machines
/// get the handler late, and somebody sends old records again.
/// </summary>
internal sealed class KeptWorkload : Workload
{
    private static readonly ByteString _name = ByteString.FromText(KeptRelease.Name);

    private readonly KeptChecker _checker;
    private int _openCount;

    public KeptWorkload(SimCluster cluster)
        : base(cluster)
    {
        _checker = new KeptChecker(cluster);
        cluster.Observers.Add(_checker);
    }

    public bool IsSigned { get; init; }

    public override void Equip(Machine machine)
    {
        machine.Tags = Random.Below(6) == 0 ? machine.Tags : Tags.From([.. machine.Tags.Entries, KeptRelease.Tag]);
        machine.SignedNames.AddRange(IsSigned ? [KeptRelease.Name] : []);
        for (int count = (Random.Below(6) + 3) / 4; count > 0; count--)
        {
            AddHandler(machine);
        }
    }

    public override void Begin(double pace = 1)
    {
        Cluster.Repeat(pace * 0.6, SendAny);
        Cluster.Repeat(0.05, Replay);
        Cluster.Repeat(0.05, agent =>
        {
            if (agent.Machine.HandlersOf(KeptRelease.Name).Count == 0)
            {
                Cluster.See("kept: handler added");
                AddHandler(agent.Machine);
                agent.Reload();
            }
        });
    }

    public override void SendAny(SimAgent agent)
    {
        // In the last rounds, a new rollout would hide the nodes that have not caught up by themselves.
        if (!Cluster.World.Chaos.IsOn)
        {
            return;
        }

        List<KeptRelease> earlier = _checker.Releases;
        KeptRelease? again = earlier.Count > 0 && Random.Below(3) == 0 ? earlier[Random.Below(earlier.Count)] : null;
        KeptEntry? entry = agent.Host.Serf.Kept.Table.Find(_name);
        ulong serial = Math.Max((ulong)agent.WallTime, Math.Max(entry?.Serial ?? 0, entry?.BegunSerial ?? 0) + 1);
        KeptRelease release = new(
            again?.Version ?? earlier.Count,
            again is not null ? again.Files : Random.Below(2) == 0 ? new SentFiles(Random, 1 + Random.Below(9000)) : null,
            serial,
            IsSigned,
            agent.Machine);
        List<ByteString> nodes = [.. agent.Host.Serf.Members()
            .Where(static one => one.Status == MemberStatus.Alive && KeptRelease.Selects(one.Tags))
            .Select(static one => one.Name)];
        if (nodes.Count == 0 || earlier.Exists(one => one.Serial == serial))
        {
            return;
        }

        earlier.Add(release);
        agent.Note($"rolls out {release}");
        if (release.Files is null)
        {
            Step(agent, release, nodes, 0);
        }
        else
        {
            release.Files.Upload(
                agent, isForCommand: false, error => Cluster.After(0, () => Step(agent, release, nodes, error is null ? 0 : -1)));
        }
    }

    public override string? Unfinished() =>
        _openCount > 0 ? "a kept rollout is in progress" : Cluster.Unsettled() ?? _checker.Unfinished(counts: false);

    public override string? Examine() => _checker.Unfinished(counts: true);

    public override void OnRunStarted(SimRun run)
    {
        if (run.Event.Keep is not null)
        {
            run.Duration = Random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(200));
            run.Failure = Cluster.World.Chaos.IsOn && Random.Below(10) == 0 ? SimRun.ExitFailure : null;
        }
    }

    private static void AddHandler(Machine machine) =>
        machine.Handlers.Add($"user:{KeptRelease.Name}=release{machine.HandlersOf(KeptRelease.Name).Count}");

    // The sender needs no key for that.
    private void Replay(SimAgent agent)
    {
        if (Random.Shuffled([.. _checker.Releases.Where(static one => one.HasSucceeded)]).FirstOrDefault() is { } old
            && Cluster.AnyAgent() is { } victim)
        {
            Cluster.See("kept: record replayed");
            EventTarget target = old.TargetOf(default);
            ByteString name = EventTarget.NameIn(old.WireNameOf(target, agent.WallTime));
            agent.Send(new EventTarget([victim.Host.Name], target.WireTags).AddTo(name), old.Payload, false, (_, _) => { });
        }
    }

    /// <param name="index">Of the node whose batch is next. After the last comes the record; -1 ends the rollout.</param>
    private void Step(SimAgent agent, KeptRelease release, List<ByteString> nodes, int index)
    {
        bool isRecord = index == nodes.Count;
        if (index < 0 || !agent.IsAvailable || Random.Below(12) == 0)
        {
            Cluster.See(isRecord ? "kept: client died before the record" : "kept: rollout stopped");
            return;
        }

        EventTarget target = release.TargetOf(isRecord ? default : nodes[index]);
        if (!agent.Accepts(target))
        {
            return;
        }

        release.HasSucceeded |= isRecord;
        agent.Send(release.WireNameOf(target, agent.WallTime), release.Payload, coalesce: false, (id, error) =>
        {
            if (error is null && agent.IsAvailable)
            {
                Watch(agent, id, Continue);
            }
        });

        void Continue(Dictionary<ByteString, EventReport> reports)
        {
            if (!isRecord)
            {
                bool isDone = reports.GetValueOrDefault(nodes[index]) is { IsSuccess: true } or { State: RunState.NoHandler };
                Step(agent, release, nodes, isDone ? index + 1 : -1);
                return;
            }

            release.Confirmed.AddRange(Cluster.Machines.Where(
                machine => reports.GetValueOrDefault(ByteString.FromText(machine.Name)) is { IsSuccess: true }));
            Cluster.See("kept: record confirmed", release.Confirmed.Count > 0);
            KeptChecker.CheckConfirmed(release);
        }
    }

    private void Watch(SimAgent agent, EventId id, Action<Dictionary<ByteString, EventReport>> ended)
    {
        TimeSpan limit = TimeSpan.FromSeconds(10);
        Reports reports = new(found => Cluster.After(0, () => ended(found)));
        _openCount++;
        Cluster.After(limit.TotalSeconds + 1, () => _openCount--);
        agent.Enter(node => node.BeginRunWatch(id, follows: true, default, outputSizeMax: 0, limit, reports, agent.Now));
    }

    private sealed class Reports(Action<Dictionary<ByteString, EventReport>> ended) : IResultSink
    {
        private readonly Dictionary<ByteString, EventReport> _last = new(ByteString.Comparer);

        public void Reported(ByteString node, EventReport report) => _last[node] = report;

        public void Ended() => ended(_last);
    }
}
