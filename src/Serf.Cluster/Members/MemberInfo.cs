using System;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Swim.Membership;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>A member as it was at one moment, for events and lists.</summary>
internal sealed record MemberInfo(
    ByteString Name, NodeAddress Address, Tags Tags, MemberStatus Status, NodeVersions Versions)
{
    public ProgramRelease Release { get; init; }

    /// <summary>Milliseconds since 1970 at which this node saw the status change; 0 if it has no
    /// clock.</summary>
    public long Since { get; init; }

    /// <summary>Why the member failed or left; empty for a living one.</summary>
    public string Reason { get; init; } = "";

    public NodeLifetime Lifetime { get; init; }

    public SignerSummary Signers { get; init; }

    /// <summary>It is absent and expected back: it has failed, or has left only to stop.</summary>
    public bool IsExpected { get; init; }

    /// <summary>It is among <see cref="AbsentMembers.Overdue"/>.</summary>
    public bool IsOverdue { get; init; }

    /// <summary>This node has heard only the member's name, so any tag filter may select it.</summary>
    public bool HasUnknownTags { get; init; }

    /// <summary>Address, tags and versions are the same. The status may differ.</summary>
    internal bool IsDescribedLike(MemberInfo other) =>
        Address == other.Address && Versions == other.Versions && Tags.IsSameAs(other.Tags);
}

/// <summary>The status of a member, with its number on the wire.</summary>
internal enum MemberStatus : byte
{
    None = 0,
    Alive = 1,
    Leaving = 2,
    Left = 3,
    Failed = 4,
}

/// <summary>Labels of <see cref="MemberStatus"/>, for output and RPC.</summary>
internal static class MemberStatusNames
{
    public static string Label(this MemberStatus status) => status switch
    {
        MemberStatus.None => "none",
        MemberStatus.Alive => "alive",
        MemberStatus.Leaving => "leaving",
        MemberStatus.Left => "left",
        MemberStatus.Failed => "failed",
        _ => throw new ArgumentOutOfRangeException(nameof(status)),
    };
}
