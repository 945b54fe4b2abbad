using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives;

namespace Serf.Deploys.Rollouts;

/// <summary>Decides which members of a list a target selects, and which of them must have a result.</summary>
internal abstract class MemberSelection(EventTarget target)
{
    private readonly HashSet<ByteString> _withoutHandler = new(ByteString.Comparer);

    public EventTarget Target => target;

    /// <summary>False if every selected node has a result, whatever handlers it has.</summary>
    public bool NeedsHandlers { get; init; } = true;

    public static bool IsAlive(RpcMember member) => member.Status == "alive";

    public static string NameOf(RpcMember member) => member.Name.ToString();

    /// <summary>Takes a node's answer to a <see cref="Cluster.Handlers.HandlerProbe"/>.</summary>
    public void TakeProbe(string node, EventReport report)
    {
        if (report.State == RunState.NoHandler)
        {
            _withoutHandler.Add(ByteString.FromText(node));
        }
    }

    public bool Matches(RpcMember member) => !IsExempt(member) && MatchesFilters(member);

    /// <summary>The agents that would owe a result if they ran commands.</summary>
    public List<RpcMember> ExemptAgents(List<RpcMember> members) =>
        members.FindAll(one => CommandsTag.IsIn(one.Tags) && IsExempt(one) && MatchesFilters(one) && IsRequired(one));

    // A command is not for a node that runs none, unless the user names it.
    private bool IsExempt(RpcMember member) =>
        target.Command is not null && CommandsTag.RunsNone(member.Tags) && !target.Names(member.Name);

    private bool MatchesFilters(RpcMember member)
    {
        if (target.IsEverybody || target.Selects(member.Name, member.Tags))
        {
            return true;
        }

        // Tags that nobody knows may match.
        bool matchesName = target.Nodes.Count == 0 || target.Names(member.Name);
        return member.HasUnknownTags && matchesName;
    }

    /// <summary>False if the member has answered that it has no handler.</summary>
    public bool MayHaveHandler(RpcMember member) => !NeedsHandlers || !_withoutHandler.Contains(member.Name);

    /// <summary>A member that nobody expects back does not count, unless the user names it.</summary>
    public bool IsRequired(RpcMember member) => IsAlive(member) || member.IsExpected || target.Names(member.Name);

    /// <summary>It has retired or vanished. A server that is only told to leave may still refute that.</summary>
    public bool IsGoneForGood(RpcMember member) => !IsRequired(member)
        && member is { Lifetime: NodeLifetime.Ephemeral } or { Lifetime: NodeLifetime.Lasting, Status: "left" };

    /// <summary>Its absence fails nothing, as the user has not named it.</summary>
    public bool MayVanish(RpcMember member) => member.Lifetime == NodeLifetime.Ephemeral && !target.Names(member.Name);

    /// <summary>Which of these members, as they were listed earlier, have retired or vanished since.</summary>
    /// <param name="current">All members, as they are listed now.</param>
    public List<RpcMember> GoneSince(List<RpcMember> earlier, List<RpcMember> current)
    {
        HashSet<ByteString> listed = new(ByteString.Comparer);
        HashSet<ByteString> gone = new(ByteString.Comparer);
        current.ForEach(member => (IsGoneForGood(member) ? gone : listed).Add(member.Name));
        return earlier.FindAll(one => gone.Contains(one.Name) || (MayVanish(one) && !listed.Contains(one.Name)));
    }

    /// <returns>Why the agent would refuse an event with this target; null if it would not.</returns>
    public string? RefusalAmong(List<RpcMember> members) =>
        target.Bytes.IsEmpty ? null : target.Check(members.ConvertAll(InfoOf));

    private static MemberInfo InfoOf(RpcMember member)
    {
        MemberStatus status = Array.Find(
            [MemberStatus.Alive, MemberStatus.Leaving, MemberStatus.Left, MemberStatus.Failed],
            one => one.Label() == member.Status);
        return new(member.Name, member.Address, member.Tags, status, member.Versions)
        {
            Release = ProgramRelease.Parse(member.Release ?? ""),
            HasUnknownTags = member.HasUnknownTags,
            Lifetime = member.Lifetime,
            IsExpected = member.IsExpected,
        };
    }
}

/// <summary>A selection that asks no agent by itself.</summary>
internal sealed class TargetSelection(EventTarget target) : MemberSelection(target);
