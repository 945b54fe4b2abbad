using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Simulation.Checkers;

/// <summary>
/// The members as somebody has them who applies every member event: when nothing is held back, they are those of
/// the list. A member joins only when it was away, and changes its tags only while it is there.
/// </summary>
/// <param name="hearsAll">
/// False for a load balancer that listens to joins, leaves and failures alone: it knows who is there, and where.
/// </param>
internal sealed class MemberViewChecker(bool hearsAll = true)
{
    private readonly Dictionary<ByteString, (MemberStatus Status, MemberInfo Info)> _view =
        new(ByteString.Comparer);

    /// <summary>Begins with what a list shows.</summary>
    public void Begin(IReadOnlyList<MemberInfo> members)
    {
        _view.Clear();
        foreach (MemberInfo member in members)
        {
            _view[member.Name] = (Heard(member.Status), member);
        }
    }

    /// <returns>The reason the event cannot be, or null.</returns>
    public string? Observe(MemberEvent memberEvent)
    {
        if (!hearsAll && memberEvent.Kind is SerfEventKind.MemberUpdate or SerfEventKind.MemberReap)
        {
            return null;
        }

        string? complaint = null;
        foreach (MemberInfo member in memberEvent.Members)
        {
            bool isUp = IsUp(member.Name);
            if (memberEvent.Kind == SerfEventKind.MemberReap)
            {
                _view.Remove(member.Name);
                continue;
            }

            MemberStatus status = memberEvent.Kind switch
            {
                SerfEventKind.MemberLeave => MemberStatus.Left,
                SerfEventKind.MemberFailed => MemberStatus.Failed,
                _ => MemberStatus.Alive,
            };
            _view[member.Name] = (status, member);
            if (status == MemberStatus.Alive && isUp != (memberEvent.Kind == SerfEventKind.MemberUpdate))
            {
                complaint ??= $"a {memberEvent} of {member.Name}, which was {(isUp ? "there" : "away")}";
            }
        }

        return complaint;
    }

    /// <summary>To be called when no event is held back.</summary>
    /// <returns>The first difference, or null.</returns>
    public string? Compare(IReadOnlyList<MemberInfo> members)
    {
        int listed = 0;
        foreach (MemberInfo member in members)
        {
            bool isKnown = _view.TryGetValue(member.Name, out (MemberStatus Status, MemberInfo Info) told);
            MemberStatus status = Heard(member.Status);
            listed += isKnown ? 1 : 0;
            if (hearsAll ? !isKnown || told.Status != status : IsUp(member.Name) != (status == MemberStatus.Alive))
            {
                return $"{member.Name} is {member.Status}, and was told to be {told.Status}";
            }

            if (status == MemberStatus.Alive && told.Info.Address != member.Address)
            {
                return $"{member.Name} is at {member.Address}, and was told to be at {told.Info.Address}";
            }

            if (hearsAll && (told.Info.Address != member.Address || !AreEqual(told.Info.Tags, member.Tags)))
            {
                return $"{member.Name} was told of with another address or other tags";
            }
        }

        return hearsAll && listed < _view.Count
            ? $"{_view.Count - listed} members were told of that are not listed"
            : Ghost(members);
    }

    private string? Ghost(IReadOnlyList<MemberInfo> members)
    {
        HashSet<ByteString> listed = new(ByteString.Comparer);
        foreach (MemberInfo member in members)
        {
            listed.Add(member.Name);
        }

        foreach (ByteString name in _view.Keys)
        {
            if (IsUp(name) && !listed.Contains(name))
            {
                return $"{name} is not listed, and was told to be there";
            }
        }

        return null;
    }

    private bool IsUp(ByteString name) =>
        _view.TryGetValue(name, out (MemberStatus Status, MemberInfo Info) told)
        && told.Status == MemberStatus.Alive;

    // No event reports that a member begins to leave.
    private static MemberStatus Heard(MemberStatus status) =>
        status == MemberStatus.Leaving ? MemberStatus.Alive : status;

    private static bool AreEqual(Tags left, Tags right)
    {
        bool isEqual = left.Count == right.Count;
        for (int index = 0; isEqual && index < left.Count; index++)
        {
            isEqual = left.Entries[index].Key == right.Entries[index].Key
                && left.Entries[index].Value == right.Entries[index].Value;
        }

        return isEqual;
    }
}
