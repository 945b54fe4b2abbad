using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Cluster;

// Nodes that the member list lacks: only peers list them, or they were pruned.
internal abstract partial class ClusterNode
{
    /// <summary>Who is expected back.</summary>
    public AbsentMembers Absent => _membership.Absent;

    /// <summary>Remembers the members across restarts. Call this once, before the start.</summary>
    /// <param name="place">A fingerprint of where the data is, which differs for a copy; 0 if it is unknown.</param>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void KeepMembers(IStateDirectory directory, string name, DiskRunner disk, Instant now, ulong place = 0) =>
        _membership.Persisted.Open(directory, name, disk, place, now);

    /// <summary>Lets the handlers hear who went while the node was down. Call this before the start.</summary>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void ReportDepartures(IStateDirectory directory, DiskRunner disk) => _departures.Open(directory, disk);

    /// <summary>Members that are overdue, or have failed or stopped before this node's start.</summary>
    public List<MemberInfo> FailedBefore(Instant now) =>
        Absent.Listed(now).ConvertAll(name => Absent.InfoOf(name, now));

    /// <summary>All nodes that an event can be for: the members, and those that only peers list.</summary>
    public List<MemberInfo> MembersOfCluster(Instant now) =>
    [
        .. new List<ClusterMember>(_members.All).ConvertAll(InfoForEvents),
        .. Absent.Unseen(now).ConvertAll(name => Absent.InfoOf(name, now)),
        .. Absent.UnseenLeft().ConvertAll(name => InfoOfLeft(name, "left", now)),
    ];

    /// <summary>The same with the <see cref="AbsentMembers.Overdue"/> servers, for what people see and ask.</summary>
    public List<MemberInfo> MembersWithOverdue(Instant now) =>
        [.. MembersOfCluster(now), .. Absent.Overdue(now).ConvertAll(name => Absent.InfoOf(name, now))];

    /// <inheritdoc cref="ForcedLeaves.Pruned"/>
    public List<MemberInfo> PrunedMembers() =>
        _node.ForcedLeaves.Pruned(_members).ConvertAll(name => InfoOfLeft(name, "pruned", Swim.Now));

    private MemberInfo InfoForEvents(ClusterMember member) => member.Info with
    {
        IsExpected = Absent.Of(member) == Presence.Expected,
    };

    private MemberInfo InfoOfLeft(ByteString name, string reason, Instant now) =>
        Absent.InfoOf(name, now) with { Status = MemberStatus.Left, Reason = reason, IsExpected = false };
}
