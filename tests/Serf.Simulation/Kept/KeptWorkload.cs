using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Rollouts;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Rollouts;

namespace Serf.Simulation.Kept;

/// <summary>
/// Users roll out versions of one deploy or kept event, repeat or force old ones, roll back, and send plain
/// events. Machines get the handler late, and a <see cref="KeptForger"/> interferes.
/// </summary>
internal sealed class KeptWorkload : Workload
{
    private readonly KeptSubject _subject;
    private readonly KeptChecker _checker;
    private readonly KeptForger _forger;
    private readonly RolloutClients _rollouts;
    private readonly List<KeptClient> _clients = [];
    private int _plainCount;

    public KeptWorkload(SimCluster cluster, RolloutClients rollouts, KeptSubject subject)
        : base(cluster)
    {
        KeptRunChecker runs = new(cluster, subject);
        (_subject, _rollouts) = (subject, rollouts);
        _checker = new KeptChecker(cluster, subject, runs);
        _forger = new KeptForger(cluster, subject);
        cluster.Observers.Add(runs);
    }

    /// <summary>Its part of the rollouts of all kept names.</summary>
    public double Share { get; init; } = 1;

    private string Name => _subject.Name.ToString();

    public override void Equip(Machine machine)
    {
        machine.SignedNames.AddRange(_subject is { IsSigned: true, IsDeploy: false } ? [Name] : []);

        // A handler for the name of a deploy must never run.
        for (int count = _subject.IsDeploy ? Random.Below(2) : (Random.Below(6) + 3) / 4; count > 0; count--)
        {
            AddHandler(machine);
        }
    }

    public override void Begin(double pace = 1)
    {
        Cluster.Repeat(pace * Share * 0.3, Send);
        Cluster.Repeat(pace * Share * 0.1, RollBack);
        Cluster.Repeat(pace * Share * 0.05, Repair);
        Cluster.Repeat(_subject.IsDeploy ? 0 : Random.Swarm(0.1, 0.3), SendPlain);
        Cluster.Repeat(0.15, _forger.Send);
        Cluster.Repeat(0.05, agent =>
        {
            if (_subject.InstallersOn(agent.Machine).Count == 0)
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

    public void Send(SimAgent agent) => Start(agent, details =>
    {
        List<KeptRelease> earlier = _subject.Releases;
        if (earlier.Count == 0 || Random.Below(3) > 0)
        {
            return NewVersion(details);
        }

        KeptRelease again = earlier[Random.Below(earlier.Count)];
        return new Plan(again.Version, again.Files, details with { IsForced = Random.Below(3) == 0 });
    });

    /// <summary>Runs the kept version of a deploy again on one node, as <c>-force -node</c> does.</summary>
    public void Repair(SimAgent agent) => Start(agent, details =>
    {
        if (!_subject.IsDeploy || _subject.Find(_subject.SerialOn(agent.Machine)) is not { } kept
            || Cluster.AnyAgent() is not { Machine.ChangesName: false } node || !MayRunOn(node.Machine))
        {
            return null;
        }

        return new Plan(kept.Version, kept.Files, details with { IsForced = true })
        {
            Remembered = kept,
            Nodes = [node.Host.Name],
        };
    });

    /// <summary>In calm: a rollout fails, a rollback restores the kept version, and a second one does nothing.</summary>
    /// <param name="finish">Runs the world until no rollout is in progress, and all nodes have caught up.</param>
    public void FailAndRollBack(Action finish)
    {
        Machine entry = Cluster.AnyAgent()!.Machine;

        // Without a node that handles it, neither the rollout nor the rollback starts.
        if (_subject.Find(_subject.SerialOn(entry)) is not { } kept || !Cluster.Present.Any(MayRunOn))
        {
            return;
        }

        _rollouts.IsCalm = false;
        Start(entry.Agent!, details => NewVersion(details) with { IsBroken = true });
        finish();
        _rollouts.IsCalm = true;
        KeptRelease? target = _subject.UndoTargetOn(entry.Agent!);
        Scenarios.Require(target == kept ? null : $"after a failure, a rollback leads to '{target}', and not to {kept}");
        RollBack(entry.Agent!);
        finish();
        Cluster.See($"rollback in calm: {kept.Rollout.Kind}");
        foreach (SimAgent agent in Cluster.Agents)
        {
            string tag = _subject.TagOf(agent);
            Scenarios.Require(
                MayRunOn(agent.Machine) && tag != kept.Label ? $"{agent} shows '{tag}' after a rollback to {kept}" : null);
            Scenarios.Require(
                _subject.UndoTargetOn(agent) is { } next ? $"a second rollback through {agent} installs {next}" : null);
        }
    }

    public override string? Unfinished() => _clients.Exists(static client => client.IsBusy)
        ? "a kept rollout is in progress"
        : _rollouts.Unfinished() ?? Cluster.Unsettled() ?? _checker.Unfinished(counts: false);

    public override string? Examine() => _checker.Unfinished(counts: true);

    public override void OnRunStarted(SimRun run)
    {
        if (run.Event.Name != _subject.Name || !KeptRunChecker.IsCatchUp(run))
        {
            return;
        }

        // The first try of a node often fails, also after the faults. The node is behind then, which invites a forgery.
        bool isFirst = !run.Machine.Runs.Exists(other => other.Event.Name == _subject.Name);
        bool mayFail = Cluster.World.Chaos.IsOn || isFirst;
        run.Duration = TimeSpan.FromSeconds(Random.Between(0, Random.Below(4) == 0 ? 3 : 0.2));
        run.Failure = mayFail && Random.Below(4) == 0 ? SimRun.ExitFailure : null;
        if (!run.Invocation.IsCheck && run.Event.Health is { AwaitsReturn: true } health)
        {
            _rollouts.Programs.PlanRestart(run, reboots: health.Return == NodeReturn.Reboot);
        }

        if (mayFail)
        {
            Cluster.After(Random.Between(0, 2 * run.Duration.TotalSeconds), () => _forger.Send(run.Agent));
        }
    }

    private bool MayRunOn(Machine machine) =>
        KeptRelease.Selects(machine.Tags) && _subject.InstallersOn(machine).Count > 0;

    private void AddHandler(Machine machine) =>
        machine.Handlers.Add($"user:{Name}={Name}{machine.HandlersOf(Name).Count}");

    private Plan NewVersion(KeptDetails details) => new(
        _subject.Releases.Count, Random.Below(2) == 0 ? new SentFiles(Random, 1 + Random.Below(9000)) : null, details);

    private void RollBack(SimAgent agent) => Start(agent, details =>
    {
        if (_subject.UndoTargetOn(agent) is not { } target)
        {
            return null;
        }

        Cluster.See("kept: rolled back");
        return new Plan(target.Version, target.Files, details with { IsRollback = true }) { Remembered = target };
    });

    private void SendPlain(SimAgent agent)
    {
        byte[] payload = ByteString.FromText($"plain{++_plainCount}").Span.ToArray();
        ByteString name = _subject.Name;
        if (_subject.IsSigned)
        {
            SignedContent content = new(SignedKind.Event, name, default, payload);
            name = SimSigner.Sign(content, agent.RightTime, TimeSpan.FromDays(1), SimSigner.Key).AddTo(name);
        }

        agent.Send(name, payload, coalesce: false, static (_, _) => { });
    }

    /// <param name="choose">Gets the details that each version has; returns null to send nothing.</param>
    private void Start(SimAgent agent, Func<KeptDetails, Plan?> choose)
    {
        if (!_rollouts.MayBegin(agent, Name) || !Cluster.Present.Any(MayRunOn))
        {
            return;
        }

        _clients.Add(new KeptClient(_subject, _checker, _rollouts, Cluster));
        _clients[^1].Begin(agent, (serial, first) =>
        {
            KeptDetails details = new() { Cluster = SimCluster.Id, Time = agent.WallTime, FirstSerial = first };
            return choose(details) is { } plan ? ReleaseOf(plan, serial, agent.Machine) : null;
        });
    }

    private KeptRelease ReleaseOf(Plan plan, ulong serial, Machine sender)
    {
        string label = KeptRelease.LabelOf(plan.Version);
        EventTarget target = EventTarget.Of(plan.Nodes, [KeptRelease.Tag]).With(new KeepMark(KeepStep.Batch, serial));
        if (plan.Files is not null)
        {
            target = target.With(new EventFiles(plan.Files.Id));
        }

        if (_subject.IsDeploy)
        {
            target = target.With(new RemoteCommand(3600));
        }

        byte[] payload = ByteString.FromText(_subject.IsDeploy ? $"install {Name} {label}" : label).Span.ToArray();
        RolloutOptions options = _rollouts.DrawFlags(new(_subject.Name, target, payload, BatchSize: default)
        {
            Expectation = Expectation.All with { IsOfLiving = true },
            KeptExpectation = Random.Below(2) == 0 ? Expectation.All : null,
        });
        if (plan.Remembered?.Rollout.Options is { } old)
        {
            options = options with { BatchSize = old.BatchSize, Pause = old.Pause, Health = old.Health };
        }

        KeptDetails details = plan.Details with
        {
            Batch = options.BatchSize.Number.ToString(CultureInfo.InvariantCulture),
            Pause = options.Pause,
            Health = options.Health,
            Label = _subject.IsDeploy ? label : "",
        };
        options = options with { Target = target.With(details) };
        SentRollout rollout = plan.IsBroken
            ? new(options) { IsSigned = _subject.IsSigned, FailingRuns = 1 }
            : _rollouts.DrawPrograms(options, _subject.IsSigned);
        return new KeptRelease(plan.Version, plan.Files, rollout, sender);
    }

    /// <summary>What a user asks for.</summary>
    private sealed record Plan(int Version, SentFiles? Files, KeptDetails Details)
    {
        /// <summary>The release whose batch, pause and check apply; null for new ones.</summary>
        public KeptRelease? Remembered { get; init; }

        /// <summary>Empty for all that the filter selects.</summary>
        public List<ByteString> Nodes { get; init; } = [];

        /// <summary>Each run fails.</summary>
        public bool IsBroken { get; init; }
    }
}
