using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Rollouts;

namespace Serf.Simulation.Kept;

/// <summary>
/// Users roll out versions of one deploy or kept event, repeat or force old ones, roll back, delete the name, and
/// send plain events. Machines get the handler late, and a <see cref="KeptForger"/> interferes.
/// </summary>
internal sealed class KeptWorkload : Workload
{
    private readonly KeptSubject _subject;
    private readonly KeptChecker _checker;
    private readonly KeptForger _forger;
    private readonly RolloutClients _rollouts;
    private readonly List<KeptClient> _clients = [];

    // The script takes its release from the label, so all versions have the same command and no files.
    private readonly bool _differsOnlyByLabel;
    private int _plainCount;
    private int _versionCount;

    public KeptWorkload(SimCluster cluster, RolloutClients rollouts, KeptSubject subject)
        : base(cluster)
    {
        KeptRunChecker runs = new(cluster, subject);
        (_subject, _rollouts) = (subject, rollouts);
        _checker = new KeptChecker(cluster, subject, runs);
        _forger = new KeptForger(cluster, subject);
        _differsOnlyByLabel = subject.IsDeploy && Random.Below(2) == 0;
        cluster.See("deploy: versions differ only by label", _differsOnlyByLabel);
        cluster.Observers.Add(runs);
    }

    /// <summary>Its part of the rollouts of all kept names.</summary>
    public double Share { get; init; } = 1;

    /// <summary>Users delete the name now and then, as that of a preview.</summary>
    public bool IsShortLived { get; init; }

    public KeptSubject Subject => _subject;

    /// <summary>Each run of the name fails on these machines.</summary>
    public HashSet<Machine> Failing { get; } = [];

    /// <summary>Changes the flags that were drawn; null to leave them. No deploy has <c>-before</c> meanwhile.</summary>
    public Func<RolloutOptions, RolloutOptions>? Flags { get; set; }

    public KeptClient LastClient => _clients[^1];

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
        Cluster.Repeat(pace * Share * 0.1, Try);
        Cluster.Repeat(pace * Share * 0.05, SignAgain);
        Cluster.Repeat(pace * Share * 0.05, FailEarly);
        Cluster.Repeat(_subject.IsDeploy ? 0 : Random.Swarm(0.1, 0.3), SendPlain);
        Cluster.Repeat(IsShortLived ? 0.1 : 0, Delete);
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

    public void Send(SimAgent agent) => Start(agent, client =>
    {
        if (_subject.IsDeploy && Random.Below(4) == 0)
        {
            client.OnFailed = () => RollBackAfter(client, client.Agent);
        }

        List<KeptRelease> earlier = _subject.Releases;
        if (earlier.Count == 0 || Random.Below(3) > 0)
        {
            RollOut(client, NewVersion());
            return;
        }

        KeptRelease again = earlier[Random.Below(earlier.Count)];
        RollOut(client, new Build(again.Version, again.Files), isForced: Random.Below(3) == 0);
    });

    /// <summary>Runs the kept version of a deploy again on one node, as <c>-force -node</c> does.</summary>
    public void Repair(SimAgent agent) => Start(agent, client =>
    {
        if (!_subject.IsDeploy || client.Planner.Status?.Versions is not [{ } kept, ..]
            || Cluster.AnyAgent() is not { Machine.ChangesName: false } node || !MayRunOn(node.Machine))
        {
            return;
        }

        EventTarget target = client.Planner.WithKeptFilters(EventTarget.Of([node.Host.Name], []));
        WantedVersion version = client.Choice.ToRepeat(kept.Label, target);
        Repeat(client, version with { Details = version.Details with { IsForced = true } });
    });

    /// <summary>Finishes the trial that stands, or else tries a new version on one node.</summary>
    public void Try(SimAgent agent) => Start(agent, client =>
    {
        if (client.Planner.Status is not { IsDeploy: true, Record: not null } status)
        {
            return;
        }

        if (status.Trial is { } trial)
        {
            Cluster.See("deploy: trial taken up");
            Repeat(client, client.Choice.ToRepeat(trial.Label, client.Planner.WithKeptFilters(EventTarget.Of([], []))));
        }
        else if (Cluster.AnyAgent() is { Machine.ChangesName: false } node && MayRunOn(node.Machine))
        {
            RollOut(client, NewVersion() with { Nodes = [node.Host.Name] });
        }
    });

    public void SendNew(SimAgent agent) => Start(agent, client => RollOut(client, NewVersion()));

    /// <returns>The command that deploys one new version, for a user who repeats it.</returns>
    public Action<SimAgent> NewDeploy()
    {
        Build build = NewVersion();
        return agent => Start(agent, client => RollOut(client, build));
    }

    /// <param name="command">A whole one without a version deploys a new version.</param>
    public void Run(SimAgent agent, TypedCommand command) => Start(agent, client =>
    {
        client.Typed = command;
        client.OnFailed = command.RollsBack ? () => RollBackAfter(client, client.Agent) : null;
        if (command.IsRollback)
        {
            RollBack(client, command.Version);
        }
        else if (command.IsWhole)
        {
            KeptRelease? earlier = _subject.Releases.Find(one => one.Label == command.Version);
            Build build = earlier is null ? NewVersion() : new(earlier.Version, earlier.Files);
            client.Typed = command with { Version = KeptRelease.LabelOf(build.Version) };
            RollOut(client, build, command.IsForced);
        }
        else
        {
            Repeat(client, client.Choice.ToRepeat(command.Version!, client.Planner.WithKeptFilters(EventTarget.Of([], []))));
        }
    });

    public void RollBack(SimAgent agent) => Start(agent, client => RollBack(client, name: null));

    public void RollBack(SimAgent agent, string version) => Start(agent, client => RollBack(client, version));

    /// <summary>A deploy fails before its attempt.</summary>
    public void FailEarly(SimAgent agent) => Start(agent, static client => client.ReportFailure());

    /// <summary>Repeats the kept version, as a user whose key has signed no version yet.</summary>
    public void SignAgain(SimAgent agent) => Start(agent, client =>
    {
        if (_subject.IsSigned && client.Planner.Status is { Versions: [{ } kept, ..] } status)
        {
            VersionChoice choice = new(status, isOwn: static _ => false, client);
            Repeat(client, choice.ToRepeat(kept.Label, client.Planner.WithKeptFilters(EventTarget.Of([], []))));
        }
    });

    public void Delete(SimAgent agent) => Start(agent, static client =>
    {
        if (client.Planner.Status is { IsDeleted: false })
        {
            client.Delete();
        }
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
        Start(entry.Agent!, client => RollOut(client, NewVersion() with { IsBroken = true }));
        finish();

        // The last batch of a client that has died may still be on its way, and reboot servers. That is no calm.
        Cluster.Run(1);
        finish();
        _rollouts.IsCalm = true;
        KeptRelease? target = _subject.UndoTargetOn(entry.Agent!);
        Scenarios.Require(target == kept ? null : $"after a failure, a rollback leads to '{target}', and not to {kept}");
        if (_subject.IsDeploy && Random.Below(2) == 0)
        {
            RollBackAfter(_clients[^1], entry.Agent!);
        }
        else if (_subject.StatusOn(entry.Agent!) is { IsUnfinished: false })
        {
            // Its client has died before the first batch. A rollback without a version is refused then.
            RollBack(entry.Agent!, kept.Label);
        }
        else
        {
            RollBack(entry.Agent!);
        }

        finish();
        Cluster.See($"rollback in calm: {kept.Rollout.Kind}");
        foreach (SimAgent agent in Cluster.Agents)
        {
            string tag = _subject.TagOf(agent);
            Scenarios.Require(
                MayRunOn(agent.Machine) && tag != kept.Label ? $"{agent} shows '{tag}' after a rollback to {kept}" : null);
            bool knowsLater = _subject.StatusOn(agent)?.Serial > _subject.SerialOn(agent.Machine);
            Scenarios.Require(knowsLater ? $"the serial of the rollback is below one that {agent} has seen" : null);
            Scenarios.Require(
                _subject.UndoTargetOn(agent) is { } next ? $"a second rollback through {agent} installs {next}" : null);
        }
    }

    public string? UnfinishedClient() => _clients.Exists(static client => client.IsBusy) ? "a kept rollout is in progress" : null;

    public override string? Unfinished() =>
        UnfinishedClient() ?? _rollouts.Unfinished() ?? Cluster.Unsettled() ?? _checker.Unfinished(counts: false);

    public override string? Examine() => _checker.Unfinished(counts: true);

    /// <inheritdoc cref="KeptChecker.Difference"/>
    public string? Difference() => _checker.Difference();

    public override void OnRunStarted(SimRun run)
    {
        if (run.Event.Name == _subject.Name && Failing.Contains(run.Machine))
        {
            run.Failure = SimRun.ExitFailure;
            return;
        }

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

    public void SendPlain(SimAgent agent)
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

    public bool MayRunOn(Machine machine) =>
        KeptRelease.Selects(machine.Tags) && _subject.InstallersOn(machine).Count > 0;

    private void AddHandler(Machine machine) =>
        machine.Handlers.Add($"user:{Name}={Name}{machine.HandlersOf(Name).Count}");

    private Build NewVersion() =>
        new(_versionCount++, !_differsOnlyByLabel && Random.Below(2) == 0 ? new SentFiles(Random, 1 + Random.Below(9000)) : null);

    private void RollBackAfter(KeptClient failed, SimAgent agent) => Start(agent, client =>
    {
        if (VersionChoice.AfterFailure(client.Planner.Status, failed.Planner.Target.Keep!.Serial, client) is { } name)
        {
            Cluster.See("deploy: rolled back by itself");
            client.Undoes = failed;
            client.Typed = failed.Typed is { } typed ? new(IsRollback: true, name) { Expected = typed.Expected } : null;
            RollBack(client, name);
        }
    });

    private void RollBack(KeptClient client, string? name)
    {
        if (client.Planner.Status is { IsDeleted: false } && client.Choice.ToRollBack(name, client.Members) is { } version)
        {
            Cluster.See("kept: rolled back");
            Repeat(client, version);
        }
    }

    private void Start(SimAgent agent, Action<KeptClient> command)
    {
        if (_rollouts.MayBegin(agent, Name) && Cluster.Present.Any(MayRunOn))
        {
            _clients.Add(new KeptClient(_subject, _checker, _rollouts, Cluster));
            _clients[^1].Begin(agent, command);
        }
    }

    private void RollOut(KeptClient client, Build build, bool isForced = false)
    {
        string label = KeptRelease.LabelOf(build.Version);
        EventTarget target = EventTarget.Of(build.Nodes, [KeptRelease.Tag]);
        if (build.Files is not null)
        {
            target = target.With(new EventFiles(build.Files.Id));
        }

        if (_subject.IsDeploy)
        {
            target = target.With(new RemoteCommand(3600));
        }

        string command = _differsOnlyByLabel ? $"install {Name}" : $"install {Name} {label}";
        byte[] payload = ByteString.FromText(_subject.IsDeploy ? command : label).Span.ToArray();
        RolloutOptions flags = DrawFlags(target, payload, tolerates: _rollouts.Sick.Count > 0);
        KeptDetails details = new()
        {
            Batch = flags.BatchSize.Number.ToString(CultureInfo.InvariantCulture),
            Pause = flags.Pause,
            Health = flags.Health,
            Label = _subject.IsDeploy ? label : "",
            IsForced = isForced,
        };
        string before = _subject.IsDeploy && Flags is null && _rollouts.Sick.Count == 0 && Random.Below(4) == 0 ? "migrate" : "";
        RollOut(client, new WantedVersion(payload, target, details) { Before = before }, build, flags);
    }

    // The version's own batch, pause and check apply.
    private void Repeat(KeptClient client, WantedVersion version)
    {
        if (client.Typed is { } typed)
        {
            version = version with { Details = version.Details with { IsForced = typed.IsForced } };
        }

        SimVersion wanted = SimVersion.Of(_subject.Name, version.Payload, version.Details);
        KeptRelease? earlier = _subject.Releases.Find(one => one.Rollout.Version == wanted);
        Scenarios.Require(earlier is null ? $"a client signs a version of {Name} that no user has rolled out" : null);
        RolloutOptions flags = DrawFlags(version.Target, version.Payload) with
        {
            BatchSize = NodeCount.Parse(version.Details.Batch)!.Value,
            Pause = version.Details.Pause,
            Health = version.Details.Health,
        };
        RollOut(client, version, new Build(earlier!.Version, earlier.Files), flags);
    }

    private RolloutOptions DrawFlags(EventTarget target, byte[]? payload, bool tolerates = false)
    {
        bool isCalm = _rollouts.IsCalm;
        Expectation? expected = tolerates || (!isCalm && Random.Below(3) == 0) ? new(1, IsShare: false) : null;
        RolloutOptions drawn = _rollouts.DrawFlags(new(_subject.Name, target, payload, BatchSize: default)
        {
            Expectation = expected ?? KeptPlanner.Expectation,
            KeptExpectation = KeptPlanner.GuardOf(hasBatchFlag: !_rollouts.IsStrict && Random.Below(2) == 0, expected),
            Overlaps = _subject.IsDeploy && !isCalm && Random.Below(6) == 0,
        });
        return Flags?.Invoke(drawn) ?? drawn;
    }

    private void RollOut(KeptClient client, WantedVersion version, Build build, RolloutOptions flags) =>
        client.RollOut(version, target =>
        {
            RolloutOptions options = flags with
            {
                Target = target,
                HasBefore = client.Planner.Before.Length > 0,
                IsWayBack = version.IsWayBack,
                IsAutomatic = client.Undoes is not null,
            };
            if (client.Typed is { } typed)
            {
                options = options with
                {
                    Expectation = typed.Expected ?? KeptPlanner.Expectation,
                    KeptExpectation = KeptPlanner.GuardOf(hasBatchFlag: false, typed.Expected),
                };
            }

            SentRollout rollout = build.IsBroken
                ? new(options) { IsSigned = _subject.IsSigned, FailingRuns = 1 }
                : _rollouts.DrawPrograms(options, _subject.IsSigned);
            return new KeptRelease(build.Version, build.Files, rollout, client.Agent.Machine);
        });

    /// <param name="Files">Null for none.</param>
    private sealed record Build(int Version, SentFiles? Files)
    {
        /// <summary>Each run fails.</summary>
        public bool IsBroken { get; init; }

        /// <summary>Those of a trial; otherwise empty.</summary>
        public List<ByteString> Nodes { get; init; } = [];
    }
}
