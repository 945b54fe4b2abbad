using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers.Records;
using Serf.Cluster.Kept;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Rollouts;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Rollouts;
using Serf.Wire.Messages;

namespace Serf.Simulation.Kept;

/// <summary>
/// Clients roll out versions as <c>serf event -keep</c> does, repeat old ones, and die at any step. Machines
/// get the handler late, and somebody sends old records again.
/// </summary>
internal sealed class KeptWorkload : Workload
{
    private static readonly ByteString _name = ByteString.FromText(KeptRelease.Name);
    private static readonly TimeSpan _recordTime = TimeSpan.FromSeconds(30);

    private readonly KeptChecker _checker;
    private readonly RolloutClients _clients;

    // The clients that are before or after their batches.
    private int _openCount;

    public KeptWorkload(SimCluster cluster, RolloutClients clients)
        : base(cluster)
    {
        (_checker, _clients) = (new KeptChecker(cluster), clients);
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
        Cluster.Repeat(pace * 0.4, Send);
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

    // In the last rounds, a new rollout would hide the nodes that have not caught up by themselves.
    public override void SendAny(SimAgent agent)
    {
    }

    public void Send(SimAgent agent)
    {
        if (!_clients.MayBegin(agent, KeptRelease.Name) || !Cluster.Present.Any(
            static one => KeptRelease.Selects(one.Tags) && one.HandlersOf(KeptRelease.Name).Count > 0))
        {
            return;
        }

        List<RecordAnswer> answers = [];
        AgentConnection connection = Connect(agent);
        connection.Read(RecordProbe.For(_name), wait: null, Take, _ => connection.Call((node, reply) =>
        {
            KeptEntry? entry = node.Kept.Table.Find(_name);
            ulong ofAgent = Math.Max(entry?.Serial ?? 0, entry?.BegunSerial ?? 0);
            reply(() => Upload(connection, KeptSerial.Next(ofAgent, answers, agent.WallTime, Random.Seed())));
        }));

        void Take(string node, EventReport report) =>
            answers.AddRange(RecordAnswer.In(report.Results) is { } answer ? [answer] : []);
    }

    public override string? Unfinished() => _openCount > 0
        ? "a kept rollout is in progress"
        : _clients.Unfinished() ?? Cluster.Unsettled() ?? _checker.Unfinished(counts: false);

    public override string? Examine() => _checker.Unfinished(counts: true);

    public override void OnRunStarted(SimRun run)
    {
        if (run.Event.Keep is { Step: KeepStep.Record })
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
            ByteString name = old.RecordName(agent.WallTime);
            agent.Send(old.TargetOf(victim.Host.Name).AddTo(name), old.Payload, false, (_, _) => { });
        }
    }

    private SentFiles? DrawFiles() => Random.Below(2) == 0 ? new SentFiles(Random, 1 + Random.Below(9000)) : null;

    private AgentConnection Connect(SimAgent agent)
    {
        _openCount++;
        return new AgentConnection(agent, () => _openCount--);
    }

    private void Upload(AgentConnection connection, ulong serial)
    {
        // The checker knows a release by its serial.
        List<KeptRelease> earlier = _checker.Releases;
        if (earlier.Exists(one => one.Serial == serial))
        {
            _openCount--;
            return;
        }

        SimAgent agent = connection.Agent;
        KeptRelease? again = earlier.Count > 0 && Random.Below(3) == 0 ? earlier[Random.Below(earlier.Count)] : null;
        KeptRelease release = new(
            again?.Version ?? earlier.Count, again is null ? DrawFiles() : again.Files, serial, IsSigned, agent.Machine);
        earlier.Add(release);
        agent.Note($"rolls out {release}");
        Cluster.See("kept: serial ahead of the clock", serial > (ulong)agent.WallTime);
        if (release.Files is not { } files)
        {
            SendBatches(agent, release, error: null);
            return;
        }

        connection.Call((_, reply) =>
            files.Upload(agent, isForCommand: false, error => reply(() => SendBatches(agent, release, error))));
    }

    /// <param name="error">Null, or why the upload has failed.</param>
    private void SendBatches(SimAgent agent, KeptRelease release, string? error)
    {
        _openCount--;
        if (error is not null)
        {
            RequireFault(release, error);
            return;
        }

        RolloutOptions options = new(_name, release.BatchTarget, release.Payload, BatchSize: default)
        {
            Expectation = Expectation.All with { IsOfLiving = true },
            KeptExpectation = Random.Below(2) == 0 ? Expectation.All : null,
        };
        SentRollout rollout = _clients.Draw(options, IsSigned);
        _clients.Begin(agent, rollout, rollout.Options, client =>
        {
            if (client.Failure is not null)
            {
                Cluster.See("kept: rollout stopped");
            }
            else if (!_clients.IsCalm && Random.Below(12) == 0)
            {
                Cluster.See("kept: client died before the record");
            }
            else
            {
                SendRecord(client.Agent, release, client.Planner!.Outcome);
            }
        });
    }

    private void SendRecord(SimAgent agent, KeptRelease release, EventOutcome batches)
    {
        EventTarget target = release.TargetOf(default);
        Dictionary<string, EventReport> reports = [];
        AgentConnection connection = Connect(agent);
        release.HasSucceeded = true;
        connection.Send(target, target.AddTo(release.RecordName(agent.WallTime)), release.Payload, (id, refusal) =>
        {
            if (refusal is null)
            {
                connection.Read(id, _recordTime, (node, report) => reports[node] = report, Conclude);
            }
            else
            {
                Conclude(refusal);
            }
        });

        bool HasConfirmed(string node) => reports.GetValueOrDefault(node) is { IsSuccess: true };

        void Conclude(string? refusal)
        {
            _openCount--;
            release.Confirmed.AddRange(Cluster.Machines.Where(machine => HasConfirmed(machine.Name)));
            Cluster.See("kept: record confirmed", release.Confirmed.Count > 0);
            KeptChecker.CheckConfirmed(release);
            if (batches.Nodes(static one => one == NodeOutcome.Succeeded).Find(node => !HasConfirmed(node)) is { } node)
            {
                RequireFault(release, refusal ?? $"{node} has not confirmed the record");
            }
        }
    }

    private void RequireFault(KeptRelease release, string failure) =>
        Scenarios.Require(_clients.IsCalm ? $"{release} fails without any fault: {failure}" : null);
}
