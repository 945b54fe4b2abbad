using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Files;

/// <summary>
/// Chooses the nodes that hold copies of files (<c>docs/protocol/kept.md#files</c>). Each node decides alone, by
/// rendezvous hashing over the lasting members.
/// </summary>
/// <param name="mayHaveStore">False for a member that is known to have no event store.</param>
internal sealed class CopyHolders(NodeContext node, IMemberView members, Predicate<ClusterMember> mayHaveStore)
{
    public const int CountMax = 3;

    /// <summary>Members change in bursts.</summary>
    public static TimeSpan SettleTime { get; } = TimeSpan.FromSeconds(1);

    /// <param name="key">Equal keys have the same holders.</param>
    /// <param name="isPreferred">Such candidates come before all others.</param>
    public static List<Holder> Choose(IEnumerable<Holder> candidates, ByteString key, Predicate<Holder> isPreferred) =>
    [
        .. candidates.OrderBy(one => !isPreferred(one)).ThenBy(one => EventId.Of(0, key.Span, one.Name.Span).Mixed)
            .Take(CountMax),
    ];

    /// <returns>This node, if it is lasting, and the fit members that can hold files.</returns>
    public List<Holder> Candidates(Predicate<ClusterMember> isFit)
    {
        List<Holder> lasting = members.FindOthers(one => isFit(one) && CanHold(one))
            .ConvertAll<Holder>(static one => new(one.Name, one.Tags, one));
        if (node.Options.Lifetime != NodeLifetime.Ephemeral)
        {
            lasting.Add(new(node.Name, node.Tags));
        }

        return lasting;
    }

    /// <returns>The live members to which a node that leaves can hand files over, ephemeral ones included.</returns>
    public List<Holder> Heirs() => members
        .FindOthers(one => one is { Status: MemberStatus.Alive, Release.IsSupported: true } && HasPlace(one))
        .ConvertAll<Holder>(static one => new(one.Name, one.Tags, one));

    private bool CanHold(ClusterMember member) => member.Info.Lifetime != NodeLifetime.Ephemeral && HasPlace(member);

    // An embedded node has no place for files.
    private bool HasPlace(ClusterMember member) => mayHaveStore(member) && !EmbeddedTag.IsIn(member.Tags);
}

/// <param name="Member">Null for this node.</param>
internal sealed record Holder(ByteString Name, Tags Tags, ClusterMember? Member = null);
