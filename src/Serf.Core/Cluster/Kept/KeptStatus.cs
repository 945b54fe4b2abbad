using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Kept;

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
}

/// <summary>One row of <c>serf kept</c>.</summary>
/// <param name="Serial">The highest one that the agent has seen.</param>
/// <param name="Record">Null unless a version is kept.</param>
/// <param name="Before">Null for none.</param>
/// <param name="Signer">Of the record, by the agent's <c>signers</c>; empty for none.</param>
/// <param name="Warning">Why new nodes would refuse the record; empty if they would not.</param>
internal sealed record KeptStatus(
    ByteString Name, ulong Serial, bool IsUnfinished, UserEvent? Record, UserEvent? Before, string Signer,
    string Warning, List<KeptNode> Nodes)
{
    /// <summary>The agent's <c>signers</c> accept <see cref="Before"/>, and would refuse a forged one.</summary>
    public bool IsBeforeVerified { get; init; }

    /// <summary>A rollback leads to <see cref="Before"/>. Otherwise it restores the kept version.</summary>
    public bool GoesBack { get; init; }

    public bool IsDeleted => Record is null && !IsUnfinished;

    /// <summary>Every live node that is selected has the kept version.</summary>
    public bool IsUniform => Record is not null && !IsUnfinished
        && Nodes.TrueForAll(static node => node.State is KeptNode.Current or KeptNode.Down);

    /// <param name="mayHandle">False for a member that is known to have no handler for the name.</param>
    public static List<KeptNode> NodesOf(KeptEntry entry, List<MemberInfo> members, Predicate<MemberInfo> mayHandle)
    {
        ByteString tag = ByteString.FromText(KeptEntry.TagPrefix + entry.Name);
        ByteString failedTag = ByteString.FromText(KeptEntry.FailedTag);
        string kept = entry.Record is null ? "" : KeptEntry.LabelOf(entry.Record);
        List<KeptNode> nodes = [];
        foreach (MemberInfo member in entry.IsDeleted ? [] : members)
        {
            string version = member.Tags[tag.Span].ToString();
            bool hasFailed = $",{member.Tags[failedTag.Span]},".Contains($",{entry.Name},", StringComparison.Ordinal);
            bool isSelected = entry.Record is { } record
                ? record.Target?.Selects(member.Name, member.Tags) != false && mayHandle(member)
                : version.Length > 0 || hasFailed;
            bool isPresent = member.Status == MemberStatus.Alive || member.IsExpected;
            if (isSelected && isPresent && !EmbeddedTag.IsIn(member.Tags))
            {
                string state = StateOf(member, hasFailed, version, kept);
                nodes.Add(new KeptNode(member.Name.ToString(), state, version));
            }
        }

        return nodes;
    }

    private static string StateOf(MemberInfo member, bool hasFailed, string version, string kept)
    {
        if (member.Status != MemberStatus.Alive)
        {
            return KeptNode.Down;
        }

        if (!member.Release.KeepsRollouts)
        {
            return KeptNode.Unsupported;
        }

        if (hasFailed)
        {
            return KeptNode.Failed;
        }

        if (version.Length == 0)
        {
            return KeptNode.Pending;
        }

        return version == kept ? KeptNode.Current : KeptNode.Differs;
    }
}
