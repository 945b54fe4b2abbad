using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Rollouts.Verdicts;
using Serf.Primitives;
using Serf.Primitives.Text;
using static Serf.Deploys.Rollouts.MemberSelection;

namespace Serf.Deploys.Rollouts;

/// <summary>What a client knows of itself when it begins a kept rollout.</summary>
/// <param name="EntryNode">The node of its agent.</param>
/// <param name="Cluster">The ID of that node's cluster; empty for none.</param>
/// <param name="WallTime">Its clock, in milliseconds since 1970.</param>
/// <param name="Random">Any random number.</param>
internal sealed record ClientFacts(string EntryNode, ByteString Cluster, long WallTime, ulong Random);

/// <summary>
/// Decides the steps around the batches of a deploy or a kept event (<c>docs/protocol/kept.md#events</c>). A host does
/// those of <see cref="Plan"/>, of <see cref="Begin"/>, of a <see cref="RolloutPlanner"/>, and of <see cref="Keep"/>.
/// </summary>
/// <param name="status">What the agent knows of the name; null for a new one.</param>
internal sealed class KeptPlanner(ByteString name, KeptStatus? status, IProgressReporter reporter)
{
    // The tags of the nodes travel by gossip, and may come after their results.
    private const int TagPollCount = 100;
    private static readonly TimeSpan _tagPollInterval = TimeSpan.FromMilliseconds(50);

    private WantedVersion? _wanted;
    private EventId _attempt;

    // A server that joins afterwards gets this record with a table, and cannot confirm it.
    private (PublishStep Step, List<string> Nodes)? _earlyRecord;
    private string _entryNode = "";

    // All members as they were last listed.
    private List<RpcMember> _members = [];

    /// <summary>The default of <c>-expect</c>. Nodes that are down get the record when they return.</summary>
    public static Expectation Expectation => Expectation.All with { IsOfLiving = true };

    public ByteString Name => name;

    /// <summary>As it was before this rollout; null for a new name.</summary>
    public KeptStatus? Status => status;

    /// <summary>The status at the end; null before, or if the name has none.</summary>
    public KeptStatus? After { get; private set; }

    /// <summary>After <see cref="Plan"/>: the filters, options and marks of the batches.</summary>
    public EventTarget Target { get; private set; } = EventTarget.Of([], []);

    public UserEvent Version => new(0, Target.AddTo(name), _wanted!.Payload, coalesce: false);

    /// <summary>The kept version for named nodes repairs them, and changes nothing in the table.</summary>
    public bool IsRepair => Target.Nodes.Count > 0 && RepeatsKept;

    /// <summary>Another version for named nodes is a deploy that stops after them, and has no record.</summary>
    public bool IsTrial => Target.Nodes.Count > 0 && !RepeatsKept;

    /// <summary>The command that runs once before the batches; empty for none.</summary>
    public string Before => RepeatsKept ? "" : _wanted!.Before;

    /// <summary>The selected members that are down, and expected back.</summary>
    public List<string> Down => _members.FindAll(new TargetSelection(Target).Matches)
        .FindAll(static member => !IsAlive(member) && member.IsExpected).ConvertAll(NameOf);

    /// <summary>The record may have left the client, so a lost connection does not mean a failure.</summary>
    public bool MayHaveKept { get; private set; }

    /// <summary>The agent has the <see cref="EarlyRecord"/> on its disk.</summary>
    public bool HasKeptEarly { get; private set; }

    /// <summary>The record of this rollout is confirmed.</summary>
    public bool HasKept { get; private set; }

    /// <summary>And as many nodes have the version as the user expects.</summary>
    public bool HasSucceeded { get; private set; }

    /// <summary>Null unless the record or the deletion has failed.</summary>
    public RolloutStop? Stop { get; private set; }

    /// <summary>A rollback without a version would now go back to the version before the kept one.</summary>
    public bool NeedsFailureReport => status is { IsDeploy: true, IsUnfinished: false, Versions: [_, { } before, ..] }
        && status.UndoSerial == before.Serial;

    public bool RepeatsKept =>
        status?.Record is { } kept && ContentHash.OfVersion(kept) == ContentHash.OfVersion(Version);

    /// <summary>
    /// The nodes that are down run the version together when they return, which <c>-batch</c> was to prevent.
    /// </summary>
    /// <param name="expectation">Null without <c>-expect</c>.</param>
    /// <returns>See <see cref="RolloutOptions.KeptExpectation"/>.</returns>
    public static Expectation? GuardOf(bool hasBatchFlag, Expectation? expectation) =>
        hasBatchFlag ? expectation ?? Expectation.All : null;

    /// <summary>A forgotten <c>-tag</c> must not install the version on all nodes.</summary>
    /// <param name="label">Of a remembered version; null for a new one.</param>
    public EventTarget WithKeptFilters(EventTarget given, string? label = null)
    {
        UserEvent? trial = status?.Trial is { } tried && status.NameOf(tried) == label ? tried.Record : null;
        UserEvent? last = trial ?? status?.Record ?? status?.Attempt?.Record;
        if (given.Filters.Count > 0 || last?.Target is not { } kept)
        {
            return given;
        }

        return EventTarget.Of([.. given.Nodes], kept.Filters);
    }

    /// <summary>Chooses the serial, and tells what will change. These steps only read.</summary>
    /// <exception cref="RolloutRefusedException">The rollout must not start.</exception>
    public IEnumerable<RolloutStep> Plan(WantedVersion wanted, ClientFacts client)
    {
        yield return new NestedSteps(Mark(wanted, KeepStep.Batch, client));
        UserEvent version = Version;
        if (status?.Record is { } kept && kept.IsDeploy != version.IsDeploy)
        {
            string kind = kept.IsDeploy ? "a deploy" : "an event";
            throw new RolloutRefusedException($"'{name}' is kept as {kind}. Use another name");
        }

        CheckNamedNodes(wanted.Details);
        if (Before != wanted.Before)
        {
            reporter.Hint($"-before does not run, because {KeptEntry.LabelOf(version)} is already kept");
        }

        TargetSelection selection = new(Target);
        if (selection.RefusalAmong(_members) is { } refusal)
        {
            throw new RolloutRefusedException(refusal);
        }

        List<RpcMember> selected = _members.FindAll(selection.Matches);

        // The next deploy of a new name would take over the filter of this attempt.
        if (selected.Count == 0 && selection.ExemptAgents(_members) is [_, ..] exempt)
        {
            throw new RolloutRefusedException(
                $"only members that run no commands match: {NameList.Of(exempt.ConvertAll(NameOf))}. Nothing was sent");
        }

        PlacementReview placement = new(reporter, version);
        if (!wanted.Details.IsRollback)
        {
            placement.CheckTagRoom(selected);
        }

        if (!wanted.IsRemembered && _members.Find(member => NameOf(member) == _entryNode) is { } entry)
        {
            placement.MentionUploadThrough(entry);
        }

        KeptReview review = new(reporter, status, _members);
        review.WarnOfEarlierVersion(version);
        if (!IsRepair)
        {
            review.CheckFilters(Target);
            review.WarnOfEndedTrial(version);
            review.MentionRebuild(version);
            review.MentionDroppedCheck(version);
            review.MentionStranded(version, selected);
            review.WarnOfOutage(version, selected);
        }
    }

    /// <summary>After <see cref="Plan"/>: one for each selected node that is alive or expected back.</summary>
    public List<VersionChange> Changes()
    {
        TargetSelection selection = new(Target);
        return new KeptReview(reporter, status, _members)
            .ChangesOf(Version, _members.FindAll(member => selection.Matches(member) && selection.IsRequired(member)));
    }

    /// <summary>After <see cref="Plan"/>: whether enough of the selected nodes are alive for this goal.</summary>
    public bool CanReach(Expectation goal)
    {
        int aliveCount = _members.FindAll(new TargetSelection(Target).Matches).Count(IsAlive);
        return aliveCount >= goal.NeededOf(aliveCount);
    }

    /// <summary>From here on, a rollback restores the kept version, even if no node has begun.</summary>
    public IEnumerable<RolloutStep> Begin()
    {
        Invariant.Holds(_wanted is not null, "a rollout begins after its plan");
        if (_wanted.Payload is not null)
        {
            new KeptReview(reporter, status, _members).MentionReplaced(Version);
        }

        if (Target.Details is not null && !IsRepair)
        {
            PublishStep attempt = new(TargetOf(KeepStep.Attempt), _wanted.Payload);
            yield return attempt;
            _attempt = attempt.Id;
        }

        if (Target.Files is not null && !_wanted.IsRemembered)
        {
            yield return new UploadStep();
        }
    }

    /// <summary>
    /// In place of a deploy that has failed before its attempt. A rollback would otherwise undo the deploy before.
    /// </summary>
    /// <param name="label">The version that the user has meant.</param>
    public IEnumerable<RolloutStep> ReportFailure(string label, ClientFacts client)
    {
        if (!NeedsFailureReport)
        {
            yield break;
        }

        EventTarget target = WithKeptFilters(EventTarget.Of([], [])).With(new RemoteCommand(TimeoutSeconds: 1));
        yield return new NestedSteps(Mark(new(null, target, new() { Label = label }), KeepStep.Batch, client));
        yield return new NestedSteps(Begin());
    }

    /// <summary>For a rollback that waits only for sick servers. <see cref="Keep"/> still follows.</summary>
    public PublishStep EarlyRecord(RolloutPlanner batches)
    {
        Invariant.Holds(batches.MayKeep && !IsTrial && !IsRepair, "no result that is still open can stop the record");
        MayHaveKept = true;
        PublishStep step = new(RecordOf(batches), _wanted!.Payload);
        _earlyRecord = (step, batches.Succeeded);
        return step;
    }

    /// <summary>Lets the verdict say that the version is kept, should the user stop waiting.</summary>
    public IEnumerable<RolloutStep> ConfirmEarlyRecord()
    {
        yield return new NestedSteps(AwaitStatus(IsConfirmedBy));
        HasKeptEarly = After is not null && IsConfirmedBy(After);
    }

    /// <summary>Sends the record, and waits until the nodes that have run the version have it, and show it.</summary>
    public IEnumerable<RolloutStep> Keep(RolloutPlanner batches)
    {
        Invariant.Holds(batches.MayKeep, "only a successful rollout is kept");
        if (IsRepair)
        {
            yield break;
        }

        List<string> nodes = batches.Succeeded;
        if (nodes.Count == 0)
        {
            Stop = new(StopReason.NothingToKeep, $"no node has succeeded, so {KeptEntry.LabelOf(Version)} is not kept");
            yield break;
        }

        if (IsTrial)
        {
            yield return new NestedSteps(SurveyFailure(batches));
            yield break;
        }

        MayHaveKept = true;
        yield return new NestedSteps(Confirm(RecordOf(batches), _earlyRecord?.Nodes ?? nodes));
        if (Stop is null)
        {
            yield return new NestedSteps(Finish(batches));
        }
    }

    /// <summary>Whether the agent has the record of this rollout on its disk.</summary>
    public bool IsConfirmedBy(KeptStatus seen) => seen.Name == name && seen.IsSynced && IsOwn(seen.Record);

    /// <summary>The part of <see cref="Keep"/> that follows the confirmation of the record.</summary>
    public IEnumerable<RolloutStep> Finish(RolloutPlanner batches)
    {
        HasKept = true;
        HasSucceeded = batches.HasSucceeded;
        yield return new NestedSteps(AwaitTags(batches.Succeeded, static node => node.State == KeptNode.Current));
        yield return new NestedSteps(ListMembers());
        if (_wanted!.AlsoSigns is { } before)
        {
            yield return new NestedSteps(SignAgain(before));
        }

        // The verdict of the deploy may advise to go on without a server that has failed this rollback too.
        if (batches.IsAutomatic && ServerFailure.AllOf(batches).Count > 0)
        {
            yield return new NestedSteps(batches.OutageCheck.Ask());
        }

        // The serial is only above those that the live nodes know.
        if (Down.Count > _members.FindAll(IsAlive).Count)
        {
            reporter.Progress("Warning: most servers are down. If they are only cut off, a deploy or a deletion among "
                + $"them can replace {KeptEntry.LabelOf(Version)} when they return");
        }

        if (After is { IsDeploy: true, HoldersText: { } holders })
        {
            // A rollback brings no new files.
            Action<string> report = _wanted.Restored is null ? reporter.Progress : reporter.Detail;
            report(holders);
        }

        // Later versions repeat the choice of the first.
        if (status?.Record is null
            && Target is { IsDeploy: true, Files: not null, Filters.Count: > 0, Details.HasSpareCopies: false })
        {
            reporter.Progress("Only the selected servers have the files. For copies on others, add -spare-copies");
        }
    }

    /// <summary>Finds out who runs what after the batches have failed, or after a trial.</summary>
    /// <param name="rollsBack">The deploy has <c>-auto-rollback</c>.</param>
    public IEnumerable<RolloutStep> SurveyFailure(RolloutPlanner batches, bool rollsBack = false)
    {
        string label = KeptEntry.LabelOf(Version);
        yield return new NestedSteps(
            AwaitTags(batches.Succeeded, node => node.Version.StartsWith(label, StringComparison.Ordinal)));
        if (batches.HasSucceeded || batches.Stop?.Reason is StopReason.Abandoned or StopReason.AgentLost)
        {
            yield break;
        }

        // In an outage, a lower -expect would only take the next server.
        ExpectAdvice advice = new(RolloutFacts.Of(RolloutEnd.Failed, this, batches));
        if (advice.Lines(rollsBack).Count > 0 || advice.AfterExplanation().Length > 0)
        {
            yield return new NestedSteps(batches.OutageCheck.Ask());
        }
    }

    /// <summary>Stops keeping the name, in place of a rollout.</summary>
    /// <inheritdoc cref="Plan" path="/exception"/>
    public IEnumerable<RolloutStep> Delete(ClientFacts client)
    {
        if (status is null)
        {
            throw new RolloutRefusedException($"'{name}' is not kept");
        }

        if (status.Nodes.Exists(static node => node.Version.Length > 0))
        {
            reporter.Progress(
                $"Warning: all nodes lose the tag {KeptEntry.TagPrefix}{name}. A load balancer or a serf watch "
                + "that selects by it will have no nodes");
        }

        WantedVersion nothing = new(null, EventTarget.Of([], []), new());
        if (status.IsDeploy)
        {
            // These marks make the nodes check it against run_signers.
            EventTarget command = nothing.Target.With(new RemoteCommand(TimeoutSeconds: 1));
            nothing = new(null, command, new() { Label = status.History[0].Label });
        }

        yield return new NestedSteps(Mark(nothing, KeepStep.Deletion, client));

        yield return new NestedSteps(Confirm(Target, _members.FindAll(IsAlive).ConvertAll(NameOf)));
        if (Stop is null)
        {
            reporter.Progress($"{name} is no longer kept. The nodes stay as they are");
        }
    }

    private void CheckNamedNodes(KeptDetails details)
    {
        if (IsTrial && details.IsForced)
        {
            throw new RolloutRefusedException(
                "with -force, -node only runs the kept version again, and this one has another label, command or "
                + "files. For a trial, leave out -force");
        }

        if (IsTrial && status?.Record is null)
        {
            throw new RolloutRefusedException(
                $"-node needs -force for a repair, or a kept version for a trial, and '{name}' has none yet. "
                + "To select nodes, use -tag");
        }

        if (IsRepair && !details.IsForced)
        {
            throw new RolloutRefusedException("-node needs -force to run the kept version again");
        }
    }

    // Another client may have chosen the same serial.
    private bool IsOwn(UserEvent? record) => record is not null && record.Keep == TargetOf(KeepStep.Record).Keep
        && ContentHash.OfVersion(record) == ContentHash.OfVersion(Version);

    private EventTarget TargetOf(KeepStep step) => Target.WithNodes([]).With(Target.Keep! with { Step = step });

    private IEnumerable<RolloutStep> ListMembers()
    {
        ListMembersStep list = new();
        yield return list;
        _members = list.Members;
    }

    // The serial is later than all that the live nodes have seen for the name.
    private IEnumerable<RolloutStep> Mark(WantedVersion wanted, KeepStep step, ClientFacts client)
    {
        Invariant.Holds(_wanted is null, "a planner is for one rollout");
        _wanted = wanted;
        _entryNode = client.EntryNode;
        List<RecordAnswer> answers = [];
        yield return new ReadStep(RecordProbe.For(name), ReadPurpose.Internal, waits: false, (_, report) =>
        {
            if (RecordAnswer.In(report.Results) is { } answer)
            {
                answers.Add(answer);
            }

            return false;
        });
        yield return new NestedSteps(ListMembers());
        ulong serial = KeptSerial.Next(status?.Serial ?? 0, answers, client.WallTime, client.Random);
        Target = wanted.Target.With(new KeepMark(step, serial)).With(wanted.Details with
        {
            Cluster = client.Cluster,
            Time = client.WallTime,
            LamportTime = 0,
            FirstSerial = status?.Record is { } kept ? KeptEntry.FirstSerialOf(kept) : serial,
        });
    }

    private EventTarget RecordOf(RolloutPlanner batches)
    {
        EventTarget record = TargetOf(KeepStep.Record);
        if (record.Details is not { } details)
        {
            return record;
        }

        // The flags of a rollback apply once. Later rollbacks and catch-ups go as the version was deployed.
        if (_wanted!.Restored is { } restored)
        {
            details = details with { Batch = restored.Batch, Pause = restored.Pause };
        }

        // After a repeat, another rollback would otherwise install the version that the first has removed.
        bool repeatsRollback = RepeatsKept && status!.Record!.Details is { IsRollback: true };
        return record.With(details with
        {
            IsForced = false,
            LamportTime = Math.Max(batches.Id.Time, _attempt.Time),
            IsRollback = details.IsRollback || repeatsRollback,
        });
    }

    /// <summary>Sends a record or a deletion, and waits until these nodes have synced it.</summary>
    private IEnumerable<RolloutStep> Confirm(EventTarget target, List<string> nodes)
    {
        // Nodes would refuse a second copy.
        PublishStep publish = _earlyRecord?.Step ?? new(target, _wanted!.Payload);
        if (publish.Id.Time == 0)
        {
            yield return publish;
        }

        Dictionary<string, EventReport> reports = [];
        yield return new ReadStep(publish.Id, ReadPurpose.Internal, waits: true, (node, report) =>
        {
            reports[node] = report;
            return false;
        });

        // A node without an event store keeps nothing.
        List<string> open = nodes.FindAll(
            node => reports.GetValueOrDefault(node) is not ({ IsSuccess: true } or { State: RunState.NoHandler }));

        if (open is not [{ } first, ..])
        {
            yield break;
        }

        string reason = reports.GetValueOrDefault(first) is { Results: [.., { } last] } ? last.Failure : "no answer";
        string text = $"{NameList.Of(open)} did not confirm the record ({reason})";
        if (target.Keep!.Step == KeepStep.Record)
        {
            // One disk is enough, because nodes fetch each other's tables.
            bool isOnDisk = reports.Values.Any(static report => report.IsSuccess);
            yield return new NestedSteps(AwaitStatus(after => isOnDisk || after.IsSynced));
            if (After is not null && IsOwn(After.Record) && (isOnDisk || After.IsSynced))
            {
                reporter.Progress($"Warning: {text}. Other nodes have it, and pass it on");
                yield break;
            }
        }

        Stop = new(StopReason.Unconfirmed, text + ". Other nodes may have it. See 'serf kept', and repeat the command");
    }

    // The serial rises just enough to replace the old record, so no node takes this version for the kept one.
    private IEnumerable<RolloutStep> SignAgain(RememberedVersion before)
    {
        KeepMark mark = new(KeepStep.Record, before.Serial + 1);
        if (mark.Serial < status!.Versions[0].Serial && After?.Before?.Keep!.Serial == before.Serial)
        {
            yield return new PublishStep(EventTarget.In(before.Record.WholeTarget).With(mark), before.Record.Payload);
            yield return new NestedSteps(AwaitStatus(after => after.Before?.Keep == mark && after.IsSynced));
        }

        reporter.Progress(After?.Before?.Keep == mark
            ? $"Signed {name} {before.Label} too, so a rollback no longer needs the key of {before.Signer}"
            : $"Warning: a rollback to {before.Label} still needs the key of {before.Signer}. Repeat this command");
    }

    private IEnumerable<RolloutStep> AwaitTags(List<string> nodes, Predicate<KeptNode> isShown) => AwaitStatus(after =>
        after.Nodes.TrueForAll(node => !nodes.Contains(node.Name) || node.State == KeptNode.Down || isShown(node)));

    private IEnumerable<RolloutStep> AwaitStatus(Predicate<KeptStatus> isAwaited)
    {
        for (int count = 1; ; count++)
        {
            ListKeptStep list = new();
            yield return list;
            After = list.Statuses.Find(one => one.Name == name);
            if (After is null || isAwaited(After) || count == TagPollCount)
            {
                yield break;
            }

            yield return new SleepStep(_tagPollInterval);
        }
    }
}
