using System;
using System.Collections.Generic;
using Serf.Deploys.Alarms;
using Serf.Http.Metrics;
using Serf.Primitives;
using Serf.Rpc.Server;
using static Serf.Http.Metrics.MetricsText;

namespace Serf.Deploys.Http;

/// <summary>The metrics of commands and rollouts.</summary>
internal sealed class DeployMetrics(IClientAgent agent, MetricsText text)
{
    public void WriteSigners()
    {
        IReadOnlyList<string> signers = agent.CommandSigners;
        text.Begin("serf_run_signers", Gauge, "Entries in the setting run_signers.");
        text.Add("serf_run_signers", signers.Count);
        text.Begin("serf_run_signer_info", Gauge, "1 for each key that may sign commands.");
        for (int index = 0; index < Math.Min(signers.Count, Limits.ShownSignerCountMax); index++)
        {
            string[] parts = signers[index].Split(':', 2);
            text.Add("serf_run_signer_info", 1, ("signer", parts[0]), ("key", parts[1]));
        }
    }

    public void WriteAlarms(OwnRollouts alarms)
    {
        AlarmGauge aborted = Flags(
            "serf_rollout_aborted", "1 if the last rollout has failed; 0 if this node's own run explains that.",
            alarms.Aborted);
        alarms.Explained.ForEach(name => aborted.Set(name, 0));
        Flags("serf_kept_missing", "1 if this node lacks the kept version.", alarms.Lacking).Write(text);
        Flags("serf_rollout_failed", "1 if this node's last batch has failed.", alarms.Failed).Write(text);
        Flags("serf_rollout_missed", "1 if the last rollout has not reached this node.", alarms.Missed).Write(text);
        Flags("serf_rollout_running", "1 if this node knows that the rollout goes on.", alarms.Running).Write(text);
        aborted.Write(text);
    }

    private static AlarmGauge Flags(string metric, string help, List<string> names)
    {
        AlarmGauge gauge = new(metric, help);
        names.ForEach(name => gauge.Set(name, 1));
        return gauge;
    }
}
