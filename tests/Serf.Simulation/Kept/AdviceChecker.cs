using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Health;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Rollouts;

namespace Serf.Simulation.Kept;

/// <summary>
/// After a failed deploy or rollback, runs a command that the verdict or an alarm names, and mends nothing. It must
/// restore a server, move one to its version, or end the alarm, unless the text says what to mend first, or a run fails.
/// For the advice of a verdict, that failure must be new. It never takes a further server for a version that has passed
/// nowhere. Only calm scenes use this.
/// </summary>
internal sealed class AdviceChecker(SimCluster cluster, ServiceLog log, KeptWorkload app)
{
    private const int CommandCountMax = 3;

    private readonly AlarmChecker _alarms = new(cluster, [app]);

    private ByteString Name => app.Subject.Name;

    /// <summary>The last client has ended. If the command that it names fails too, follows the advice of that.</summary>
    public void Follow(FailureScope scope)
    {
        for (int count = 0; count < CommandCountMax && app.LastClient.HasFailed && cluster.AnyAgent() is { } agent; count++)
        {
            List<Advice> offered = Read(agent).FindAll(one => one.AppliesTo(scope) && !SaysToWait(one));
            if (offered.Count == 0)
            {
                return;
            }

            Advice chosen = offered[cluster.Random.Below(offered.Count)];
            bool namesOutage = scope == FailureScope.Everything && chosen.NamesOutage;
            Follow(chosen with { NeedsRepair = chosen.NeedsRepair || namesOutage }, agent);
        }
    }

    private static bool IsFirstFailure(SimRun run) => run.Failure is not null && !run.Machine.Runs.Exists(
        other => other.StartedAt < run.StartedAt && other.Failure is not null && IsSameProgram(other, run)
            && !run.Machine.Runs.Exists(later => later.StartedAt > other.StartedAt && later.HasSucceeded && IsSameProgram(later, run)));

    private static bool IsSameProgram(SimRun one, SimRun other) => one.Invocation.IsCheck == other.Invocation.IsCheck
        && SimVersion.Of(one.Event) == SimVersion.Of(other.Event) && IsForced(one) == IsForced(other);

    private static bool IsForced(SimRun run) => run.Event.Details is { IsForced: true };

    // The command is for a run that hangs, and the run that it names does not.
    private bool SaysToWait(Advice advice) => cluster.Machines.SelectMany(static machine => machine.Runs).Any(
        run => !run.Invocation.IsCheck && run.Duration < OutageScenes.HangTime
            && advice.Text.Contains($"If it hangs: serf run -stop={run.Event.Id} ", StringComparison.Ordinal));

    private List<Advice> Read(SimAgent agent)
    {
        KeptClient client = app.LastClient;
        List<Advice> ofVerdict = In(client.VerdictLines());
        return [.. ofVerdict, .. AlarmsOn(agent).SelectMany(alarm => In([alarm.Remedy])).Select(static one => one with { IsOfAlarm = true })];

        List<Advice> In(List<string> lines)
        {
            agent.Note($"advice: reads {string.Join(" / ", lines)}");
            return [.. Advice.In(lines, $"{Name}", (client.Undoes ?? client).Command, client.Command, WentDown)];
        }

        bool WentDown(string name) => cluster.Machines.Exists(
            machine => machine.HasHad(name) && ServiceLog.LastRunOf(machine, Name)?.Agent != machine.Agent);
    }

    private void Follow(Advice advice, SimAgent agent)
    {
        Instant begunAt = cluster.World.Now;
        List<SimRun> served = Serving();
        bool hadAlarm = AlarmsOn(agent).Count > 0;
        bool wasUnfinished = IsUnfinished(agent);
        KeptClient failed = app.LastClient;
        agent.Note($"advice: follows '{advice.Text}'");
        app.Run(agent, advice.Command);
        cluster.RunUntil(app.UnfinishedClient, seconds: 480);

        // An agent without any live peer serves no simulated client.
        if (app.LastClient == failed)
        {
            return;
        }

        foreach (SimRun run in log.Outages.FindAll(run => run.Event.Name == Name && run.StartedAt >= begunAt))
        {
            Scenarios.Require(IsFurtherServer(run, begunAt) ? $"'{advice.Text}' takes {run.Machine} too, and passes nowhere" : null);
        }

        // The alarm of a failed rollout ends when that is given up. A server that is still broken then has its own.
        bool hasEndedAlarm = cluster.AnyAgent() is { } witness && !IsUnfinished(witness)
            && (wasUnfinished || (hadAlarm && AlarmsOn(witness).Count == 0));
        if (hasEndedAlarm || Serving().Except(served).Any())
        {
            cluster.See("advice: helps");
        }
        else if (advice.NeedsRepair)
        {
            cluster.See("advice: needs a repair");
        }
        else
        {
            bool meetsNewFailure = cluster.Machines.SelectMany(static machine => machine.Runs)
                .Where(run => run.Event.Name == Name && run.StartedAt >= begunAt && !run.Event.Role.IsCatchUp && run.Failure is not null)
                .Any(run => advice.IsOfAlarm || IsFirstFailure(run));
            Scenarios.Require(meetsNewFailure ? null : $"'{advice.Text}' does not help, and names nothing to mend");
            cluster.See("advice: meets a new failure");
        }
    }

    private bool IsFurtherServer(SimRun run, Instant begunAt)
    {
        SimVersion version = SimVersion.Of(run.Event);
        int takenCount = log.Outages.Count(
            one => SimVersion.Of(one.Event) == version && one.StartedAt >= log.PassedAt(version) && one.StartedAt < begunAt);
        return takenCount >= app.Subject.Find(run.Event.Keep!.Serial)!.Rollout.Options.BatchSize.Number;
    }

    /// <returns>The run that has installed what each serving server has.</returns>
    private List<SimRun> Serving() =>
        [.. cluster.Present.Where(machine => log.Serves(machine, Name)).Select(machine => ServiceLog.LastRunOf(machine, Name)!)];

    private bool IsUnfinished(SimAgent agent) => app.Subject.StatusOn(agent) is { IsUnfinished: true };

    private List<Alarm> AlarmsOn(SimAgent agent) => _alarms.Survey(agent).FindAll(alarm => alarm.Name == $"{Name}");
}
