using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Deploys.Kept;

/// <summary>Which version of a kept name one member has.</summary>
/// <param name="State">One of the constants.</param>
/// <param name="Version">Empty for none.</param>
internal sealed record KeptNode(string Name, string State, string Version)
{
    public const string Current = "current";
    public const string Differs = "differs";
    public const string Failed = "failed";
    public const string Pending = "pending";
    public const string Down = "down";
    public const string Unsupported = "unsupported";
    public const string NoHandler = "no-handler";
    public const string Refused = "refused";

    /// <summary>The deploy that a rollback has undone was for this node, and the kept version is not.</summary>
    public const string Stranded = "stranded";

    /// <summary>The state in words.</summary>
    public string Reason => State switch
    {
        Differs => Version,
        Pending when Version == ShortLabel.Unknown => "has no room in its tags for the version",
        Unsupported => "needs a later release of Serf",
        NoHandler => "has no handler",
        Refused => "does not list the signer",
        Stranded => "left out by the rollback",
        _ => Version.Length > 0 ? $"{State} ({Version})" : State,
    };

    /// <param name="mayHandle">False for a member that is known to have no handler for the name.</param>
    public static List<KeptNode> Of(KeptEntry entry, List<MemberInfo> members, Predicate<MemberInfo> mayHandle)
    {
        ByteString tag = ByteString.FromText(KeptEntry.TagPrefix + entry.Name);
        List<KeptNode> nodes = [];
        foreach (MemberInfo member in entry.IsDeleted ? [] : members)
        {
            string version = ShortLabel.Expand(member.Tags[tag.Span].ToString(), entry);
            bool canRun = entry.IsDeploy == true || mayHandle(member);
            bool hasRun = version.Length > 0 || Lists(member, KeptEntry.FailedTag, entry);
            if (Counts(member, entry, canRun, hasRun))
            {
                nodes.Add(new KeptNode(member.Name.ToString(), StateOf(member, entry, canRun, version), version));
            }
            else if (hasRun && IsStranded(member, entry, version))
            {
                nodes.Add(new KeptNode(member.Name.ToString(), Stranded, version));
            }
        }

        return nodes;
    }

    /// <param name="nodes">From <see cref="Of"/>.</param>
    /// <inheritdoc cref="KeptStatus.Unselected"/>
    public static List<string> Unselected(KeptEntry entry, List<MemberInfo> members, List<KeptNode> nodes)
    {
        ByteString tag = ByteString.FromText(KeptEntry.TagPrefix + entry.Name);
        HashSet<string> listed = [.. nodes.ConvertAll(static node => node.Name)];
        return members.FindAll(member => IsPresent(member) && HasRun(member))
            .ConvertAll(static member => member.Name.ToString()).FindAll(listed.Add);

        // A version that was never kept counts as failed once a rollback has passed its node by.
        bool HasRun(MemberInfo member) => !member.Tags[tag.Span].IsEmpty || Lists(member, KeptEntry.FailedTag, entry);
    }

    private static bool IsPresent(MemberInfo member) => member.Status == MemberStatus.Alive || member.IsExpected;

    private static bool Counts(MemberInfo member, KeptEntry entry, bool canRun, bool hasRun)
    {
        if (!IsPresent(member) || EmbeddedTag.IsIn(member.Tags))
        {
            return false;
        }

        if (entry.IsDeploy == true && CommandsTag.RunsNone(member.Tags))
        {
            return false;
        }

        if (entry.Record is not { } record)
        {
            return hasRun;
        }

        // A rollout with a wider filter has changed it.
        if (hasRun && Selects(BegunAttemptOf(entry), member))
        {
            return true;
        }

        // Without a filter, an event is for the nodes that have its handler.
        return record.Target?.Selects(member.Name, member.Tags) ?? canRun;
    }

    private static bool IsStranded(MemberInfo member, KeptEntry entry, string version)
    {
        if (member.Status != MemberStatus.Alive || !Selects(entry.Undone, member))
        {
            return false;
        }

        return version != KeptEntry.LabelOf(entry.Record!);
    }

    private static bool Selects(UserEvent? attempt, MemberInfo member) =>
        attempt is not null && attempt.Target?.Selects(member.Name, member.Tags) != false;

    /// <returns>The open attempt, unless it is known to have changed no node.</returns>
    private static UserEvent? BegunAttemptOf(KeptEntry entry)
    {
        if (entry.OpenAttempt is not { } attempt)
        {
            return null;
        }

        // The table does not note the batches of the kept content.
        return entry.IsUnfinished || entry.Find(ContentHash.OfVersion(attempt)) == entry.Record ? attempt : null;
    }

    private static bool Lists(MemberInfo member, string tag, KeptEntry entry) =>
        $",{member.Tags[ByteString.FromText(tag).Span]},".Contains($",{entry.Name},", StringComparison.Ordinal);

    private static string StateOf(MemberInfo member, KeptEntry entry, bool canRun, string version)
    {
        if (member.Status != MemberStatus.Alive)
        {
            return Down;
        }

        if (!member.Release.IsSupported)
        {
            return Unsupported;
        }

        if (Lists(member, KeptEntry.FailedTag, entry))
        {
            return Failed;
        }

        if (entry.Record is { } record && version == KeptEntry.LabelOf(record))
        {
            return Current;
        }

        if (!canRun)
        {
            return NoHandler;
        }

        if (Lists(member, KeptEntry.RefusedTag, entry))
        {
            return Refused;
        }

        return version is "" or ShortLabel.Unknown ? Pending : Differs;
    }
}
