using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Deploys.Turns;
using Serf.Primitives.Text;

namespace Serf.Deploys.Rollouts;

/// <summary>Finds the remembered version that the user means (<c>docs/commands.md#rollback</c>).</summary>
/// <remarks>The methods throw <see cref="RolloutRefusedException"/> if there is none that may run.</remarks>
/// <param name="isOwn">Whether the client's key has signed a record; null if the client signs nothing.</param>
internal sealed class VersionChoice(KeptStatus status, Predicate<UserEvent>? isOwn, IProgressReporter reporter)
{
    /// <summary>Asks all members for their claims.</summary>
    public Func<List<TurnClaim>> ReadClaims { get; init; } = static () => [];

    /// <summary>
    /// Whether a deploy that has changed no node still leaves something to roll back: the batches of a rollout that it
    /// has taken over, whose own client rolls nothing back. A trial is meant to stay.
    /// </summary>
    /// <param name="before">The status before the deploy; null for a new name.</param>
    public static bool InheritsChanges(KeptStatus? before, KeptStatus after) =>
        after.IsUnfinished && !(before?.Trial is { } trial && before.StateOf(trial) == RememberedVersion.Trial);

    /// <param name="after">The status after the failure; null for a new name.</param>
    /// <param name="serial">Of the deploy that has failed.</param>
    /// <returns>The version that <c>-auto-rollback</c> restores; null for none.</returns>
    public static string? AfterFailure(KeptStatus? after, ulong serial, IProgressReporter reporter)
    {
        if (after?.Versions is not [{ } kept, ..])
        {
            reporter.Progress("No rollback: no version is kept yet");
            return null;
        }

        if (after.Serial > serial)
        {
            reporter.Progress("No rollback: somebody has begun a later rollout");
            return null;
        }

        return kept.Label;
    }

    /// <param name="target">The nodes that are to run it.</param>
    public WantedVersion ToRepeat(string name, EventTarget target)
    {
        RememberedVersion version = status.Trial is { } trial && status.NameOf(trial) == name ? trial : Named(name);
        WantedVersion wanted = Prepare(version, target, isRollback: false);

        // This is how a key is replaced, and a rollback must work without the old one.
        if (version.Record == status.Record && status.Versions is [_, { Signer.Length: > 0 } before, ..]
            && isOwn?.Invoke(before.Record) == false)
        {
            return wanted with { AlsoSigns = before };
        }

        return wanted;
    }

    /// <param name="name">Of the version; null to undo the last deploy.</param>
    /// <returns>Null if that is undone already.</returns>
    public WantedVersion? ToRollBack(string? name, List<RpcMember> members)
    {
        if ((name is null ? BeforeLastDeploy() : Named(name)) is not { } version)
        {
            reporter.Progress(
                $"{status.Name} is already rolled back to {status.Versions[0].Label}, so nothing changes. "
                + "To go further back, name a version");
            return null;
        }

        // To name the kept version undoes nothing, unless a later rollout has failed.
        bool isKept = version.Record == status.Record;
        if (name is null && isKept)
        {
            RefuseGuess();
        }

        EventTarget target = FiltersOf(version, members);
        WantedVersion wanted = Prepare(version, target, isRollback: !isKept || version.Serial == status.UndoSerial);
        reporter.Detail($"Rolling {status.Name} back to {status.NameOf(version)}");
        MentionStranded(version.Label, target, members);
        if (name is null && isKept && status.IsUniform)
        {
            reporter.Hint(
                $"the last deploy has changed no node, so {version.Label} stays. To go further back, name a version");
        }

        return wanted with { Restored = version.Record.Details, IsWayBack = isKept && status.Serial > version.Serial };
    }

    // One user wants to stay after the failure. Another has failed to mend a bad version, and wants it gone.
    private void RefuseGuess()
    {
        // After a rollback, the version before is the one that it has removed.
        if (status.Versions is not [{ Record.Details: not { IsRollback: true } } kept, { } before, ..])
        {
            return;
        }

        bool hasChanged = status.IsUnfinished
            || status.Nodes.Exists(static node => node.State is KeptNode.Differs or KeptNode.Failed);
        if (status.Serial <= kept.Serial || hasChanged)
        {
            return;
        }

        // A rollback is meant to stop a deploy that runs. Of one that waits for its turn, the user may not even know.
        List<TurnClaim> clients = ReadClaims().FindAll(one => !one.IsOfServer && one.IsFor(status.Name));
        if (clients.Exists(static one => one.Stage == TurnStage.Active))
        {
            return;
        }

        string reason = clients is [{ } waiting, ..]
            ? $"{waiting.Title} still waits for its turn. To end it and keep {kept.Label}, name that version"
            : $"the last deploy has changed no node, so {kept.Label} stays";
        throw new RolloutRefusedException(reason) { EarlierVersion = status.NameOf(before) };
    }

    private EventTarget FiltersOf(RememberedVersion version, List<RpcMember> members)
    {
        EventTarget own = EventTarget.Of([], version.Record.Target?.Filters ?? []);
        EventTarget current = EventTarget.Of([], status.Record!.Target?.Filters ?? []);
        if (own.IsEverybody || own.Bytes == current.Bytes)
        {
            return own;
        }

        if (members.Exists(one => (MemberSelection.IsAlive(one) || one.IsExpected) && version.Record.Suits(one.Tags)))
        {
            return own;
        }

        // As after a role was renamed.
        reporter.Hint($"{version.Label} was for {own}, which selects no node. The current filter applies");
        return current;
    }

    private RememberedVersion Named(string version)
    {
        if (status.Versions.Find(one => status.NameOf(one) == version) is { } found)
        {
            return found;
        }

        string known =
            status.Versions.Count == 0 ? "none" : string.Join(", ", status.Versions.ConvertAll(status.NameOf));
        if (status.Nodes.Exists(node => node.Version == version))
        {
            known += $". To finish the deploy of {version}, repeat its whole command, without -node";
        }

        throw new RolloutRefusedException($"{status.Name} has no version '{version}'. It remembers: {known}");
    }

    private RememberedVersion? BeforeLastDeploy()
    {
        if (status.Versions.Find(one => one.Serial == status.UndoSerial) is { } found)
        {
            return found;
        }

        if (status.Record is { Details.IsRollback: true })
        {
            return null;
        }

        throw new RolloutRefusedException($"no earlier version of '{status.Name}' is kept");
    }

    private WantedVersion Prepare(RememberedVersion version, EventTarget target, bool isRollback)
    {
        // The client's signature would make a forged record valid.
        UserEvent record = version.Record;
        if (version.Signer.Length == 0 && isOwn?.Invoke(record) == false)
        {
            throw new RolloutRefusedException(
                $"{version.Label} is signed neither by this key nor by one of the agent's signers. Connect to a "
                + "node that lists its signer, or send it again with "
                + (record.IsDeploy ? "its command and files" : "serf event -keep"));
        }

        if (record.Files is { } files)
        {
            target = target.With(files);
        }

        if (record.IsDeploy)
        {
            target = target.With(EventTarget.In(record.WholeTarget).Command!);
        }

        KeptDetails details = (record.Details ?? new()) with { IsRollback = isRollback };
        details = details with { HasSpareCopies = details.HasSpareCopies && status.HasSpareCopies };
        return new(record.Payload is [] ? null : record.Payload, target, details) { IsRemembered = true };
    }

    private void MentionStranded(string label, EventTarget target, List<RpcMember> members)
    {
        List<string> stranded = members
            .FindAll(member => !target.IsEverybody && !target.Selects(member.Name, member.Tags))
            .ConvertAll(MemberSelection.NameOf)
            .FindAll(name => status.Unselected.Contains(name)
                || status.Nodes.Exists(node => node.Name == name && node.State != KeptNode.Pending));
        if (stranded.Count > 0)
        {
            reporter.Progress(
                $"Warning: {status.Name} goes back to {label}, and this version is not for {NameList.Of(stranded)}, "
                + "so what was installed there stays");
        }
    }
}
