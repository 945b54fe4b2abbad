using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Health;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Alarms;

/// <summary>
/// The part of the <see cref="RolloutAlarms"/> that compares what is wanted of one kept name with what the nodes have.
/// </summary>
/// <param name="startedAt">See <see cref="RolloutAlarms.StartedAt"/>.</param>
/// <inheritdoc cref="RolloutAlarms" path="/param"/>
internal sealed class VersionAlarms(
    KeptStatus status, List<MemberInfo> members, SortedDictionary<string, RolloutSummary> summaries, TurnReport turns,
    long startedAt, long now)
{
    private const int NameCountMax = 3;

    private readonly ByteString _key = status.IsDeploy ? RecordProbe.KeyOfDeploy(status.Name) : status.Name;

    private readonly PassedTrial? _trial = summaries.Values.SelectMany(static summary => summary.Trials)
        .FirstOrDefault(trial => status.IsUnfinished && trial.Name == status.Name && trial.Serial == status.Serial);

    public IEnumerable<Alarm> Notices =>
        KeptNotices.Of(status, turns, KeptNotices.OfTrial(status, _trial)).Concat(FailedChecks());

    // The last rollout is neither of a new version nor a rollback to an earlier one.
    private bool IsReturning => status.Versions is [{ } kept, ..] && status.UndoSerial == kept.Serial
        && status.Attempt?.Serial != status.Serial;

    /// <summary>A rollout goes on, so it is too early to compare.</summary>
    public bool IsChanging()
    {
        if (turns.HasClient(status.Name))
        {
            return true;
        }

        // A client holds no claim while its agent restarts.
        return status.IsUnfinished && _trial is null && summaries.Keys.Any(HasRecentBatch);
    }

    /// <summary>The node is alive and selected, and does not show the kept version.</summary>
    public bool Differs(string node) => status.Nodes.Exists(one => one.Name == node && Differs(one));

    /// <summary>The node shows the kept version, but has failed its check when that was deployed again.</summary>
    public bool HasFailedCheck(string node) => status.Nodes.Exists(one => one.Name == node && HasFailedCheck(one));

    /// <summary>What this rollout has failed to install is still wanted, and still missing.</summary>
    public bool IsOpen(FailedRollout rollout)
    {
        // A first deploy that has failed before its first batch leaves only its attempt, and a deletion removes that.
        if (status.Versions is not [{ } kept, ..])
        {
            return status.IsUnfinished || status.Attempt is not null;
        }

        // The selected nodes that it has changed lack the kept version, which has an alarm of its own.
        if (rollout.Nodes.Count > 0 && rollout.Nodes.TrueForAll(IsUnselected))
        {
            return false;
        }

        return IsOfKeptVersion(rollout) ? rollout.Nodes.Exists(Differs) : status.Serial > kept.Serial;
    }

    public bool Lacks(KeptNode node)
    {
        if (!Differs(node))
        {
            return false;
        }

        // A retry does not interrupt the alarm, because an alert must last for minutes before it fires.
        if (node.State == KeptNode.Failed)
        {
            return true;
        }

        if (_trial is not null && _trial.IsOn(node))
        {
            return _trial.IsOverdue(now);
        }

        if (RecordOf(node.Name) is { IsRecent: true } record && IsAboutToChange(record))
        {
            return false;
        }

        // It counts as one that has stopped, and catches up after its next start.
        if (summaries.GetValueOrDefault(node.Name) is { IsStopping: true })
        {
            return false;
        }

        return !IsNew(node.Name);
    }

    /// <param name="hasAlarm">True for a node whose failure has an alarm of its own.</param>
    /// <returns>Null if all other live nodes have what they should, or a rollout goes on.</returns>
    public Alarm? Missing(Predicate<string> hasAlarm)
    {
        List<KeptNode> wrong = IsChanging() ? [] : status.Nodes.FindAll(node => Lacks(node) && !hasAlarm(node.Name));
        if (wrong.Count == 0)
        {
            return null;
        }

        if (_trial is not null && wrong.TrueForAll(_trial.IsOn))
        {
            return KeptNotices.OfTrial(status, _trial)! with { Kind = Alarm.Version, Reason = "for more than a day" };
        }

        List<string> nodes = wrong.ConvertAll(static node => node.Name);
        string text = status.Record is { } record
            ? $"{status.Name} {KeptEntry.LabelOf(record)} is missing on {NameList.Of(nodes, NameCountMax)}"
            : $"The first rollout of {status.Name} has not finished";
        IEnumerable<string> reasons = wrong.GroupBy(Describe, static node => node.Name).Take(NameCountMax)
            .Select(static same => $"{NameList.Of(same.ToList(), NameCountMax)}: {same.Key}");
        return new(Alarm.Version, $"{status.Name}", text, string.Join("; ", reasons), nodes)
        {
            Remedy = RemedyFor(nodes),
        };
    }

    /// <param name="rollout">It <see cref="IsOpen"/>.</param>
    public string RemedyFor(FailedRollout rollout)
    {
        if (IsOfKeptVersion(rollout))
        {
            return RemedyFor(rollout.Nodes);
        }

        List<string> down = rollout.Nodes.FindAll(
            node => members.Exists(member => $"{member.Name}" == node && member.Status != MemberStatus.Alive));
        if (down.Count > 0)
        {
            return WithCaution(RolloutRemedies.OfLostNodes(status, down));
        }

        if (HasFailedInOutage())
        {
            return RolloutRemedies.OfAttemptInOutage(status);
        }

        // The way back has stopped, perhaps an automatic one. A rollback finishes it, and gives nothing up.
        if (status.IsUnfinished && IsReturning && HasKeptLabel(rollout.Label))
        {
            return WithCaution(RolloutRemedies.OfFailedReturn(status));
        }

        return WithCaution(RolloutRemedies.OfAttempt(status));
    }

    /// <param name="names">At least one of them differs, or has failed its check.</param>
    public string RemedyFor(List<string> names)
    {
        List<KeptNode> nodes = status.Nodes.FindAll(node => Differs(node) && names.Contains(node.Name));
        if (nodes.Count == 0)
        {
            return RolloutRemedies.OfFailedCheck(status);
        }

        // The others may wait for this one.
        if (status.Record is { IsDeploy: true } && nodes.Find(IsInstalling) is { } busy)
        {
            return RolloutRemedies.OfInstallation(status, RecordOf(busy.Name)!.Mark.Event);
        }

        // The way back has been tried, on these nodes or on one that goes before them.
        if (status.IsUnfinished && (IsReturning ? status.Nodes : nodes).Exists(HasFailedKeptVersion))
        {
            return RolloutRemedies.OfFailedReturn(status);
        }

        if (RolloutRemedies.IsRollingBack(status)
            && nodes.Exists(node => RecordOf(node.Name) is { State: RecordState.Failed }))
        {
            return RolloutRemedies.OfFailedRollback(status);
        }

        if (HasFailedInOutage())
        {
            return RolloutRemedies.OfAttemptInOutage(status);
        }

        KeptNode? idle = nodes.Find(node => !IsCatchingUp(node));
        if (idle is not null && MayLackFiles(idle) && status is { IsUnfinished: false, LacksFiles: false })
        {
            return RolloutRemedies.OfFailedStart(status, idle);
        }

        return idle is null ? RolloutRemedies.Wait : WithCaution(RolloutRemedies.OfNode(status, idle));
    }

    private static bool Differs(KeptNode node) => node.State is not (KeptNode.Current or KeptNode.Down);

    // A node that has just joined or returned gets a minute to catch up.
    private bool IsNew(string node)
    {
        long since = members.Find(member => $"{member.Name}" == node)?.Since ?? 0;

        // An agent sees all members join when it starts, so they must say themselves whether they are new.
        if (Math.Abs(since - startedAt) <= RunRecorder.RecentMilliseconds
            && summaries.GetValueOrDefault(node) is { HasSettled: true })
        {
            return false;
        }

        return Math.Abs(now - since) <= RunRecorder.RecentMilliseconds;
    }

    // Neither the kept version nor the last rollout, whose filter may be wider, is for this member.
    private bool IsUnselected(string node)
    {
        if (status.Attempt is not { Record.Target: { } target } attempt || attempt.Serial != status.Serial)
        {
            return false;
        }

        return !status.Nodes.Exists(one => one.Name == node)
            && members.Exists(member => $"{member.Name}" == node && !target.Selects(member.Name, member.Tags));
    }

    // A rollback keeps its version even if it fails on some nodes, and a deploy may repeat the kept version.
    private bool IsOfKeptVersion(FailedRollout rollout)
    {
        // Another build can have the same label.
        if (status.IsUnfinished || status.History is [{ IsAttempt: true }, ..])
        {
            return false;
        }

        return HasKeptLabel(rollout.Label);
    }

    private bool HasKeptLabel(string label) => status.Record is { } record && RecordSummary.LabelOf(record) == label;

    private List<Alarm> FailedChecks()
    {
        List<string> nodes = status.Nodes.FindAll(HasFailedCheck).ConvertAll(static node => node.Name);
        return nodes.Count == 0 ? [] : [KeptNotices.OfFailedCheck(status, nodes)];
    }

    // A new version has failed, and each node with the kept one has failed its last check.
    private bool HasFailedInOutage()
    {
        List<KeptNode> current = status.Nodes.FindAll(static node => node.State == KeptNode.Current);
        return status.IsUnfinished && !RolloutRemedies.IsRollingBack(status)
            && status.Nodes.Exists(static node => node.State == KeptNode.Failed)
            && current.Count > 0 && current.TrueForAll(HasFailedCheck);
    }

    // The way back may not help if the kept version has failed on some node, and works on none.
    private string WithCaution(string remedy)
    {
        if (!status.IsUnfinished || RolloutRemedies.IsRollingBack(status)
            || status.Nodes.Exists(node => node.State == KeptNode.Current && !HasFailedCheck(node)))
        {
            return remedy;
        }

        List<string> failed = status.Nodes.FindAll(node => HasFailedCheck(node) || IsFailingKeptVersion(node))
            .ConvertAll(static node => node.Name);
        return failed.Count == 0 ? remedy : RolloutRemedies.AfterFailureOfKeptVersion(failed, remedy);
    }

    // A node that has run only the check keeps its version.
    private bool HasFailedCheck(KeptNode node)
    {
        if (node.State != KeptNode.Current || RecordOf(node.Name) is not { } record || !HasKeptLabel(record.Label))
        {
            return false;
        }

        // Its agent was down at the timeout. A kept event has no check, so its node has only restarted late.
        if (record.Failure.StartsWith(HealthWait.NotBack, StringComparison.Ordinal))
        {
            return status.IsDeploy;
        }

        return record.Failure.StartsWith(HealthWait.NotPassed, StringComparison.Ordinal);
    }

    private bool HasFailedKeptVersion(KeptNode node) =>
        RecordOf(node.Name) is { State: RecordState.Failed } record && HasKeptContent(record);

    // During a retry, only the tag still shows the failure.
    private bool IsFailingKeptVersion(KeptNode node) =>
        node.State == KeptNode.Failed && RecordOf(node.Name) is { } record && HasKeptContent(record);

    private bool HasKeptContent(RecordSummary record) => HasKeptLabel(record.Label)
        && record.Mark.Content == ContentHash.Of(status.Record!.Files, status.Record.Payload);

    private bool HasRecentBatch(string node)
    {
        if (RecordOf(node) is not { IsRecent: true, Mark.Origin: not RunOrigin.CatchUp } record)
        {
            return false;
        }

        // No batch follows a plain event, and one each minute would hide the alarm for ever.
        if (record.Mark.Origin == RunOrigin.Sent && record.Mark.Rollout == default)
        {
            return false;
        }

        return record.State == RecordState.Ok || !HasLostClient(record.Mark);
    }

    // Its server is out of service, and nobody will act on its verdict.
    private bool HasLostClient(RunMark run) => run.Origin == RunOrigin.Kept && turns.LacksClient(status.Name);

    private bool IsAboutToChange(RecordSummary recent)
    {
        if (recent.State != RecordState.Ok)
        {
            return !IsUnwatched(recent.Mark);
        }

        // Its tag is on its way, unless the version has been withdrawn since.
        return recent.Mark.Origin != RunOrigin.Kept || HasKeptLabel(recent.Label);
    }

    // A catch-up, or a batch that no client waits for, counts as missing until it has succeeded.
    private bool IsUnwatched(RunMark run) => run.Origin == RunOrigin.CatchUp || HasLostClient(run)
        || (run.Origin == RunOrigin.Kept && run.Rollout.Time <= status.Record?.Details?.LamportTime);

    private RecordSummary? RecordOf(string node) =>
        summaries.GetValueOrDefault(node)?.Records.Find(record => record.Key == _key);

    private bool IsInstalling(KeptNode node) =>
        RecordOf(node.Name) is { State: RecordState.Running } record && IsUnwatched(record.Mark);

    // A catch-up that cannot fetch its files counts as failed, but leaves no record.
    private bool MayLackFiles(KeptNode node) => node.State == KeptNode.Failed && status.Record?.Files is not null
        && summaries.ContainsKey(node.Name) && RecordOf(node.Name) is null or { State: RecordState.Ok }
        && !status.Nodes.Exists(static one => one.State == KeptNode.Current);

    private bool IsCatchingUp(KeptNode node)
    {
        // A server also holds a claim during its batch.
        if (RecordOf(node.Name) is { State: RecordState.Unchecked } record && HasLostClient(record.Mark))
        {
            return false;
        }

        return node.State != KeptNode.Failed && ClaimOf(node) is not null;
    }

    // A server claims one name at a time, so that may be another.
    private TurnClaim? ClaimOf(KeptNode node) =>
        turns.Claims.Find(claim => claim.IsOfServer && claim.Node == node.Name);

    private string Describe(KeptNode node)
    {
        string files = status.LacksFiles ? ", and no live node has the files" : "";
        string wait = ClaimOf(node) is { WaitsFor: not "" } claim ? ", waiting for " + claim.WaitsFor : files;
        return node.State switch
        {
            KeptNode.Failed when RecordOf(node.Name) is { Failure: not "" } record =>
                "the last run has failed: " + record.Failure,
            KeptNode.Failed => "the last run has failed" + files,
            KeptNode.Unsupported or KeptNode.NoHandler or KeptNode.Refused or KeptNode.Stranded => node.Reason,
            _ when IsInstalling(node) => "still installing",
            _ when RecordOf(node.Name) is { State: RecordState.Unchecked } record && HasLostClient(record.Mark) =>
                $"{record.Label} has not passed its check yet",
            KeptNode.Pending => "no version" + wait,
            _ => $"version {node.Version}{wait}",
        };
    }
}
