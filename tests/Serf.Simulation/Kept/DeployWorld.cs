using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Everything;
using Serf.Simulation.Faults;
using Serf.Simulation.Reports;
using Serf.Simulation.Rollouts;
using Serf.Wire.Messages;

namespace Serf.Simulation.Kept;

/// <summary>
/// A world with only kept names. In calm, where no excuse applies to the turns, names are deployed together, servers
/// return together, a rollback meets sick servers, and people repeat their commands in an outage, or follow the advice.
/// Every fourth seed has two servers. Then the clients compete under some kinds of faults.
/// </summary>
internal sealed class DeployWorld(ulong seed, SortedDictionary<string, int> sights, ExcuseTally excuses, bool logs = false)
{
    private const int MachineCount = 6;

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed, MachineCount, drawsFaults: true, logs))
    {
        Sights = sights,
        DefaultStores = new(seed),
    };
    private readonly List<KeptWorkload> _names = [];
    private RolloutClients _clients = null!;

    private SimRandom Random => _cluster.Random;

    private bool HasTwoServers => seed % 4 == 0;

    /// <returns>Null, or what went wrong.</returns>
    public string? Run() => Scenarios.Run("-deploys", seed, () =>
    {
        Form();
        DeployTogether();
        AwaitRest();
        OutageScenes outages = new(_cluster, _clients, app: _names[0], config: _names[1]);
        _cluster.Observers.Add(outages);
        Action[] badDays = [outages.PassLostServer, outages.FailInTheMiddle, outages.RepeatInOutage, outages.RepeatInOutage];
        badDays[Random.Below(badDays.Length)]();
        AwaitRest();
        outages.FollowAdvice();
        AwaitRest();
        Action[] scenes = HasTwoServers
            ? [outages.RollBackBesideDeploy, outages.DeployToLastServer]
            : [ReturnTogether, RollBackBesideSick, RollBackAfterEarlyFailure, RetireInFirstRollout];
        scenes[Random.Below(scenes.Length)]();
        AwaitRest();
        CompeteUnderFaults();
        _names.ForEach(static name => Scenarios.Require(name.Examine()));
        new AlarmChecker(_cluster, _names).Examine(outlastsDelay: true);
        excuses.Add(_cluster.World.Report.Excuses);
    });

    private void Form()
    {
        _clients = new RolloutClients(_cluster) { IsCalm = true, IsStrict = true };
        KeptSubject[] subjects = [new("app", isDeploy: true), new("config", isDeploy: true), new("site", isDeploy: false)];
        _names.AddRange(subjects.Take(2 + Random.Below(2)).Select(
            subject => new KeptWorkload(_cluster, _clients, subject) { IsShortLived = Random.Below(8) == 0 }));
        while (_cluster.Machines.Count < MachineCount)
        {
            Machine machine = _cluster.Add();
            FullWorld.Configure(machine, keepsName: true);
            machine.Tags = Tags.From([KeptRelease.Tag]);
            _names.ForEach(name => name.Equip(machine));
        }

        _cluster.Form(HasTwoServers ? 2 : 4 + Random.Below(2));
        _cluster.Run(2);
    }

    private void DeployTogether()
    {
        foreach (KeptWorkload name in _names.Where(name => _cluster.Agents.Any(agent => name.MayRunOn(agent.Machine))))
        {
            name.SendNew(_cluster.AnyAgent()!);
            _cluster.Run(Random.Below(2) * Random.Between(0, 0.5));
        }

        AwaitClients();
    }

    private void ReturnTogether()
    {
        List<SimAgent> away = [.. Random.Shuffled([.. _cluster.Agents]).Skip(2)];
        away.ForEach(static agent => agent.Terminate(leaves: true, static () => { }));
        _cluster.RunUntil(() => _cluster.Agents.Any(static one => one.IsEnding || one.Host.Serf.Swim.AliveCount > 2)
            ? "a server has not left"
            : null);
        DeployTogether();
        away.ForEach(agent => _cluster.Start(agent.Machine));
        _cluster.See("turns: servers return together");
        if (Random.Below(2) == 0)
        {
            _cluster.Run(Random.Between(2, 6));
            _names[0].SendNew(_cluster.AnyAgent()!);
        }
    }

    private void RollBackBesideSick()
    {
        KeptWorkload app = _names[0];
        List<Machine> machines = [.. Random.Shuffled([.. _cluster.Present])];
        SimAgent entry = machines[^1].Agent!;
        string good = app.Subject.TagOf(entry);
        List<Machine> sick = machines[..(1 + Random.Below(2))];
        _clients.Sick.UnionWith(sick);
        app.Failing.UnionWith(sick.FindAll(_ => Random.Below(3) == 0));
        app.SendNew(entry);
        AwaitClients();
        sick.FindAll(machine => !app.Failing.Contains(machine)).ForEach(Sicken);
        app.RollBack(entry, good);
        AwaitClients();
        Machine? missed = machines.Except(sick).FirstOrDefault(machine => app.Subject.TagOf(machine.Agent!) != good);
        Scenarios.Require(missed is null ? null : $"a sick server keeps the rollback from {missed}");
        Scenarios.Require(app.Subject.StatusOn(entry)!.Versions[0].Label == good ? null : "a sick server keeps the rollback unkept");
        _clients.Sick.Clear();
        app.Failing.Clear();
        sick.ForEach(static machine => machine.ClockError = 0);
        sick.ForEach(_cluster.Start);
    }

    private void Sicken(Machine machine)
    {
        switch (Random.Below(3))
        {
            case 0:
                machine.ClockError = (long)TimeSpan.FromHours(Random.Below(2) == 0 ? 2 : -2).TotalMilliseconds;
                break;
            case 1:
                machine.FillDisk(DiskParts.All, seconds: 20);
                break;
            default:
                machine.Agent!.Kill(isPowerLost: true);
                break;
        }
    }

    private void RollBackAfterEarlyFailure()
    {
        KeptWorkload app = _names[0];
        SimAgent entry = _cluster.AnyAgent()!;
        string kept = app.Subject.TagOf(entry);
        for (int step = 0; step < 2; step++)
        {
            Scenarios.Require(app.Subject.StatusOn(entry)!.Versions[0].Label == kept ? null : "a trial is kept");
            app.Try(entry);
            AwaitRest();
        }

        Scenarios.Require(app.Subject.StatusOn(entry) is { IsUniform: true, Before: not null } ? null : "a trial is not finished");
        app.SignAgain(entry);
        AwaitRest();
        app.FailEarly(entry);
        AwaitClients();
        int count = app.Subject.Releases.Count;
        _clients.IsCalm = false;
        app.RollBack(entry);
        AwaitClients();
        Scenarios.Require(app.Subject.Releases.Count > count ? "a rollback guesses after a deploy that changed nothing" : null);
    }

    // No live server has had a batch, but they may run the name as a plain event.
    private void RetireInFirstRollout()
    {
        KeptWorkload name = _names[^1];
        name.Delete(_cluster.AnyAgent()!);
        AwaitRest();
        Instant begunAt = _cluster.World.Now;
        _clients.IsOutage = true;
        name.Failing.UnionWith(_cluster.Present);
        name.Flags = static options => options with { BatchSize = new(1), FailureCountMax = null };
        name.SendNew(_cluster.AnyAgent()!);
        AwaitClients();
        (_clients.IsOutage, name.Flags) = (false, null);
        name.Failing.Clear();
        if (_cluster.Agents.FirstOrDefault(one => ServiceLog.LastRunOf(one.Machine, name.Subject.Name)?.StartedAt > begunAt) is { } first)
        {
            first.Machine.IsRetired = true;
            first.Terminate(leaves: true, static () => { });
            _cluster.Run(10);
        }

        if (!name.Subject.IsDeploy)
        {
            _cluster.See("alarms: a first rollout outlives its servers");
            name.SendPlain(_cluster.AnyAgent()!);
        }

        new AlarmChecker(_cluster, _names).Examine(outlastsDelay: true);
    }

    private void CompeteUnderFaults()
    {
        (_clients.IsCalm, _clients.IsStrict) = (false, false);
        RecoveryChecker recovery = new(_cluster);
        _cluster.Observers.Add(recovery);
        _cluster.World.Chaos.Resume();
        _names.ForEach(name => name.Begin(pace: Random.Between(0.3, 1)));
        List<Action<SimCluster>> faults =
            [AgentFaults.Begin, LinkFaults.Begin, DiskFaults.Begin, MachineFaults.Begin, ClockFaults.Begin];
        faults.FindAll(_ => Random.Below(3) == 0).ForEach(begin => begin(_cluster));
        _cluster.Run(30);
        _cluster.World.Chaos.Skip();
        DiskFaults.End(_cluster);
        _cluster.RunUntil(() => _cluster.CutUntil > _cluster.World.Now ? "a link is cut" : null, step: 1);
        ClockFaults.End(_cluster);
        recovery.Await(Unfinished);
    }

    private string? Unfinished() => _names.Select(static name => name.Unfinished()).OfType<string>().FirstOrDefault();

    private void AwaitClients() => _names.ForEach(name => _cluster.RunUntil(name.UnfinishedClient, seconds: 240));

    private void AwaitRest() => _cluster.RunUntil(Unfinished, seconds: 240, step: 1);
}
