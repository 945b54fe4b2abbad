using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Rollouts;

namespace Serf.Simulation.Kept;

/// <summary>
/// What people do on a calm network while commands or checks fail. Each scene begins and ends with all servers serving.
/// </summary>
internal sealed class OutageScenes(SimCluster cluster, RolloutClients clients, KeptWorkload app, KeptWorkload config)
    : AgentObserver
{
    private const int CheckTimeoutSeconds = 40;

    private readonly AdviceChecker _advice = new(cluster, clients.Log, app);
    private Action<SimRun>? _fault;

    public static TimeSpan HangTime => TimeSpan.FromSeconds(40);

    private SimRandom Random => cluster.Random;

    private SimAgent Entry => cluster.AnyAgent()!;

    public override void OnRunStarted(SimRun run) => _fault?.Invoke(run);

    /// <summary>A deploy or a rollback fails wherever it runs, and its user repeats it through any agent.</summary>
    public void RepeatInOutage()
    {
        string before = Prepare(batchSize: 1 + (Random.Below(4) / 3));
        if (Random.Below(4) == 0)
        {
            cluster.See("outage: another name has failed everywhere");
            Break(config, [.. cluster.Present]);
        }

        (string kind, Action<SimRun> fail) = Random.Below(3) switch
        {
            0 => ("commands fail", FailCommand),
            1 => ("checks fail", FailCheck),
            _ => ("servers crash", (Action<SimRun>)Crash),
        };
        bool isRollback = Random.Below(3) > 0;
        bool passesFirst = Random.Below(3) == 0;
        cluster.See($"outage: {kind} in a {(isRollback ? "rollback" : "deploy")}");
        cluster.See("outage: begins after a success", passesFirst);
        Instant since = cluster.World.Now;
        _fault = run =>
        {
            if (run.Version.Name == app.Subject.Name && (!passesFirst || clients.Log.PassedAt(SimVersion.Of(run.Version)) > since))
            {
                fail(run);
            }
        };
        Action<SimAgent> command = isRollback ? agent => app.RollBack(agent, before) : app.NewDeploy();
        for (int count = 0; count < 3 && cluster.AnyAgent() is { } agent; count++)
        {
            agent.Note($"outage: {kind}, try {count + 1}");
            command(agent);
            AwaitClients();
            cluster.Run(Random.Between(0, Random.Below(2) == 0 ? 1 : 20));
            if (Random.Below(3) == 0)
            {
                StartAll();
            }
        }

        _advice.Follow(FailureScope.Everything);
        Recover();
    }

    /// <summary>
    /// A deploy with <c>-auto-rollback</c> has passed on one server. Then all checks fail, or only those of the next server.
    /// </summary>
    public void FailInTheMiddle()
    {
        _ = Prepare(batchSize: 1);
        ByteString name = app.Subject.Name;
        string kept = app.Subject.TagOf(Entry);
        bool isOutage = Random.Below(2) == 0;
        cluster.See(isOutage ? "outage: begins during a deploy" : "outage: only one server is sick");
        List<Machine> begun = [];
        _fault = On(app, [.. cluster.Present], run =>
        {
            if (!run.Invocation.IsCheck)
            {
                begun.Add(run.Machine);
            }

            if (begun is [_, { } second, ..] && (isOutage || run.Machine == second))
            {
                FailCheck(run);
            }
        });

        app.Run(Entry, new(IsRollback: false, Version: null) { IsWhole = true, RollsBack = true });
        AwaitClients();

        foreach (Machine machine in cluster.Present.Where(machine => machine != begun[1]))
        {
            Scenarios.Require(clients.Log.Serves(machine, name) ? null : $"an automatic rollback takes {machine} too");
            bool isBack = app.Subject.TagOf(machine.Agent!) == kept;
            Scenarios.Require(isBack || isOutage ? null : $"a sick server keeps the automatic rollback from {machine}");
        }

        bool namesFlag = app.LastClient.VerdictLines().Exists(static line => line.Contains("add -expect", StringComparison.Ordinal));
        Scenarios.Require(isOutage && namesFlag ? "a verdict advises -expect in an outage" : null);
        _advice.Follow(isOutage ? FailureScope.Everything : FailureScope.Server);
        Recover();
    }

    /// <summary>One server is out of service before a rollback, or before a deploy whose <c>-expect</c> can spare it.</summary>
    public void PassLostServer()
    {
        string before = Prepare(batchSize: 1);
        Machine lost = Entry.Machine;
        Break(app, [lost]);
        (string kind, Action<SimRun>? fail) = Random.Below(4) switch
        {
            0 => ("fails its command", FailCommand),
            1 => ("fails its check", FailCheck),
            2 => ("hangs", Hang),
            _ => ("is down", (Action<SimRun>?)null),
        };
        cluster.See($"outage: a lost server {kind}");
        lost.Agent!.Note($"outage: {kind}");
        _fault = On(app, [lost], fail ?? FailCommand);
        if (fail is null)
        {
            lost.Agent.Kill(isPowerLost: true);
            cluster.Run(Random.Between(0, 20));
        }

        if (Random.Below(3) == 0)
        {
            app.Flags = static options => Spare(Careful(options, batchSize: 1));
            app.SendNew(Entry);
        }
        else
        {
            app.RollBack(Entry, before);
        }

        ProgressChecker.Await(cluster, clients.Log, app.Subject.Name, app.UnfinishedClient);
        _advice.Follow(FailureScope.Server);
        Recover();
    }

    /// <summary>A command fails for one version, for one server or for all, and its user does as the texts say.</summary>
    public void FollowAdvice()
    {
        string before = Prepare(batchSize: 1);
        string kept = app.Subject.TagOf(Entry);
        Action<SimRun>[] failures = [FailCommand, FailCheck, FailCheck, Crash];
        Action<SimRun> fail = failures[Random.Below(failures.Length)];
        FailureScope scope = (FailureScope)Random.Below(3);
        Action<SimRun> fault = On(app, scope == FailureScope.Server ? [Entry.Machine] : [.. cluster.Present], fail);
        _fault = run =>
        {
            if (scope != FailureScope.Version || SimVersion.Of(run.Version).Label != kept)
            {
                fault(run);
            }
        };
        TypedCommand deploy = new(IsRollback: false, Version: null) { IsWhole = true };
        TypedCommand[] commands =
            [deploy, deploy with { RollsBack = true }, deploy with { Version = kept }, new(IsRollback: true, before)];
        for (int count = 0; count < 2 && cluster.AnyAgent() is { } agent; count++)
        {
            TypedCommand command = commands[Random.Below(commands.Length)];
            agent.Note($"advice: the scope is {scope} for {command}");
            app.Run(agent, command);
            AwaitClients();
            _advice.Follow(scope);
        }

        Recover();
    }

    /// <summary>For two servers: a rollback begins while another name has one of them in its batch.</summary>
    public void RollBackBesideDeploy()
    {
        string before = Prepare(batchSize: 1);
        cluster.See("two servers: rollback beside a deploy");
        _fault = static run => (run.Duration, run.Failure) = (TimeSpan.FromSeconds(run.Invocation.IsCheck ? 0.1 : 5), null);
        config.SendNew(Entry);
        cluster.Run(Random.Between(1, 10));
        app.RollBack(Entry, before);
        AwaitClients();
        Scenarios.Require(cluster.Agents.All(agent => app.Subject.TagOf(agent) == before) ? null : "a deploy stops a rollback");
        Recover();
    }

    /// <summary>For two servers: one has failed, and a deploy takes the other.</summary>
    public void DeployToLastServer()
    {
        _ = Prepare(batchSize: 1);
        Break(app, [Entry.Machine]);
        config.SendNew(Entry);
        AwaitClients();
        Recover();
    }

    private static RolloutOptions Careful(RolloutOptions options, int batchSize) => options with
    {
        BatchSize = new(batchSize),
        FailureCountMax = null,
        Pause = TimeSpan.Zero,
        Health = new("check", NodeReturn.None, TimeSpan.FromSeconds(CheckTimeoutSeconds)),
    };

    private static RolloutOptions Spare(RolloutOptions options) => options with { Expectation = new(1, IsShare: false) };

    private static void FailCommand(SimRun run) => run.Failure = run.Invocation.IsCheck ? run.Failure : SimRun.ExitFailure;

    private static void FailCheck(SimRun run) => run.Failure = run.Invocation.IsCheck ? SimRun.ExitFailure : run.Failure;

    private static void Hang(SimRun run) => (run.Duration, run.Failure) = (HangTime, SimRun.ExitFailure);

    private static Action<SimRun> On(KeptWorkload name, List<Machine> machines, Action<SimRun> fail) => run =>
    {
        if (run.Version.Name == name.Subject.Name && machines.Contains(run.Machine))
        {
            fail(run);
        }
    };

    // A short-lived server that vanishes counts as removed, so there the command only fails.
    private void Crash(SimRun run)
    {
        (run.Duration, run.Failure) = (TimeSpan.FromSeconds(2), SimRun.ExitFailure);
        if (run.Machine.Lifetime != NodeLifetime.Ephemeral && !run.Event.Role.IsCatchUp && run.Version == run.Event)
        {
            cluster.After(Random.Between(0.1, 1.9), CutPower);
        }

        // Nobody starts a machine that goes down after the outage.
        void CutPower()
        {
            if (_fault is not null)
            {
                run.Machine.Agent?.Kill(isPowerLost: true);
            }
        }
    }

    /// <returns>The version before the kept one. A rollback to it has this batch size and a check.</returns>
    private string Prepare(int batchSize)
    {
        app.Flags = config.Flags = options => Careful(options, batchSize);
        Deploy(app);
        string before = app.Subject.TagOf(Entry);
        Deploy(app);
        clients.IsOutage = true;
        return before;
    }

    // One batch brings a new version to all servers, and it fails on some.
    private void Break(KeptWorkload name, List<Machine> machines)
    {
        Func<RolloutOptions, RolloutOptions>? flags = name.Flags;
        name.Flags = options => Careful(options, cluster.Machines.Count);
        _fault = On(name, machines, FailCommand);
        name.SendNew(Entry);
        AwaitClients();
        cluster.Run(2);
        name.Flags = flags;
    }

    private void Recover()
    {
        _fault = null;
        StartAll();
        cluster.RunUntil(cluster.Unsettled, seconds: 240);
        clients.IsOutage = false;
        app.Flags = config.Flags = null;
        Deploy(app);
        Deploy(config);
    }

    // An agent refuses a command that was signed before its start, by clocks that differ a little.
    private void StartAll()
    {
        cluster.Present.ToList().ForEach(cluster.Start);
        cluster.Run(5);
    }

    private void Deploy(KeptWorkload name)
    {
        name.SendNew(Entry);
        cluster.RunUntil(name.Unfinished, seconds: 240, step: 1);
    }

    // The timeout of the check holds for each batch. A deploy may fail in one, and its rollback in one for each server.
    private void AwaitClients()
    {
        int checkSeconds = (cluster.Present.Count() + 1) * CheckTimeoutSeconds;
        cluster.RunUntil(() => app.UnfinishedClient() ?? config.UnfinishedClient(), seconds: Math.Max(240, checkSeconds + 30));
    }
}
