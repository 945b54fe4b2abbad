using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Primitives;

namespace Serf.Deploys.Alarms;

/// <summary>Applies the <see cref="RolloutAlarms"/> to what one node knows, for the metrics about that node.</summary>
/// <param name="members">Whatever their status.</param>
/// <param name="summary">That of this node.</param>
/// <param name="claims">Those of this node and of its clients.</param>
/// <param name="mayHandle">False for a member that is known to have no handler for the name.</param>
/// <param name="now">Milliseconds since 1970.</param>
internal sealed class OwnRolloutRules(
    MemberInfo self, List<MemberInfo> members, RolloutSummary summary, List<KeptStatus> kept, List<TurnClaim> claims,
    Func<MemberInfo, ByteString, bool> mayHandle, long now)
{
    private readonly RolloutAlarms _rules =
        new(members, new(StringComparer.Ordinal) { [$"{self.Name}"] = summary }, kept, mayHandle, now)
        {
            Turns = new(claims.ConvertAll(claim => claim with { Node = $"{self.Name}" }), [])
            {
                WithoutClient = SlowNames(summary),
            },
        };

    public OwnRollouts Apply(List<RolloutProgress> rollouts)
    {
        HashSet<string> alive =
            [.. members.Where(static one => one.Status == MemberStatus.Alive).Select(static one => $"{one.Name}")];
        ILookup<bool, string> closed =
            summary.FailedRollouts.ToLookup(rollout => IsAborted(rollout, alive), static one => NameOf(one.Key));
        return new()
        {
            Failed = _rules.FailedBatches().ConvertAll(static alarm => alarm.Name),
            Missed = [.. rollouts.Where(IsMissed).Select(static rollout => NameOf(rollout.Key))],
            Running =
            [
                .. summary.Records.Where(GoesOn).Select(static record => NameOf(record.Key)),
                .. claims.Where(static claim => !claim.IsOfServer)
                    .Select(static claim => claim.Kind == TurnKind.Command ? "" : $"{claim.Name}"),
            ],
            Aborted = [.. closed[true]],
            Explained = [.. closed[false]],
            Lacking = [.. kept.Where(IsLacking).Select(static status => $"{status.Name}")],
        };
    }

    // This node cannot see the clients of other agents. So after a minute, its batch no longer counts as a sign of one.
    // If there is a client, its own agent reports the rollout as running, which holds the alert back.
    private static List<ByteString> SlowNames(RolloutSummary own)
    {
        return own.Records.FindAll(static record => record.IsSlow)
            .ConvertAll(static record => RecordProbe.NameOf(record.Key));
    }

    private static string NameOf(ByteString key) => $"{RecordProbe.NameOf(key)}";

    private RecordSummary? RecordOf(ByteString key) => summary.Records.Find(record => record.Key == key);

    private bool GoesOn(RecordSummary record)
    {
        if (!record.IsRecent || record.Mark.Rollout == default)
        {
            return false;
        }

        return record.Mark.Origin != RunOrigin.Kept
            || kept.Exists(one => one.Name == RecordProbe.NameOf(record.Key) && _rules.VersionsOf(one).IsChanging());
    }

    private bool IsLacking(KeptStatus status)
    {
        VersionAlarms versions = _rules.VersionsOf(status);
        if (status.Nodes.Find(one => one.Name == $"{self.Name}") is not { } node || !versions.Lacks(node))
        {
            return false;
        }

        // A failure shows at once, and the alert waits for the end of the rollout.
        return node.State == KeptNode.Failed || !versions.IsChanging();
    }

    private bool IsAborted(FailedRollout rollout, HashSet<string> alive)
    {
        if (_rules.UnrecordedFailure([rollout]) is not null)
        {
            return true;
        }

        if (rollout.IsKept || RecordOf(rollout.Key) is not { } record || record.Mark.Rollout != rollout.Rollout)
        {
            return false;
        }

        // This node's own run is the failure, or has succeeded since.
        if (record.State == RecordState.Failed || rollout.Nodes.Contains($"{self.Name}"))
        {
            return false;
        }

        // A node that does not list the signer ignores the rollout, so it does not report that it has missed it.
        return rollout.Nodes.Exists(alive.Contains);
    }

    private bool IsMissed(RolloutProgress rollout)
    {
        ByteString key = rollout.Key;
        if (RecordOf(key)?.Mark is { } mark && (mark.Content == rollout.Content || mark.IsNewerThan(rollout.Rollout)))
        {
            return false;
        }

        // The node has joined later, or has nothing to run.
        bool mayRun = key == RecordProbe.Commands ? !CommandsTag.RunsNone(self.Tags) : mayHandle(self, key);
        if (summary.NewSince > rollout.Rollout.Time || !mayRun)
        {
            return false;
        }

        return rollout.IsFor(self.Tags);
    }
}
