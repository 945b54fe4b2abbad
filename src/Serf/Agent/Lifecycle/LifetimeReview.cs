using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.State;
using Serf.Cluster.Members;
using Serf.Formats.Text;

namespace Serf.Agent.Lifecycle;

/// <summary>What <c>-check</c> says about <c>returns_after_stop</c> and <c>ephemeral</c>.</summary>
internal static class LifetimeReview
{
    public static List<AgentWarning> Of(AgentOptions options)
    {
        AgentConfig config = options.Config;
        bool hasSnapshot = config.Has(Settings.SnapshotPath);
        if (config.Lifetime == NodeLifetime.Unspecified)
        {
            const string Text = "this node rejoins after a stop, but other members do not wait for it. Set "
                + "'returns_after_stop' on a lasting server, or 'ephemeral' on a short-lived machine";
            return hasSnapshot && options.RejoinsAfterLeave ? [new(Text, "Hint")] : [];
        }

        List<AgentWarning> warnings = [];
        bool isLasting = config.Lifetime == NodeLifetime.Lasting;
        Setting setting = isLasting ? Settings.ReturnsAfterStop : Settings.Ephemeral;
        void WarnIf(bool isSo, string text)
        {
            if (isSo)
            {
                warnings.Add(new($"'{setting.Key}' {text}{config.PlaceOf(setting)}"));
            }
        }

        WarnIf(!isLasting && config.Has(Settings.ReturnsAfterStop), "overrides 'returns_after_stop'");
        WarnIf(options.Get(Settings.Protocol) == 2, "does not reach other members with protocol 2");
        WarnIf(
            isLasting && !hasSnapshot && !config.FindsPeers,
            "needs 'snapshot_path' or 'retry_join' to find the cluster after a stop");
        WarnIf(
            isLasting && !hasSnapshot && config.IsStoreOff,
            "needs 'snapshot_path' or 'event_store' to stay out after 'serf leave'");
        if (new RetirementFile(config).Refusal is { } refusal)
        {
            warnings.Add(new(refusal));
        }

        return warnings;
    }
}
