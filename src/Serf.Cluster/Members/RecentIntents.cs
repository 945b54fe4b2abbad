using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>The kind of an early intent.</summary>
internal enum IntentKind : byte
{
    Join,
    Leave,
}

/// <summary>
/// Join and leave intents about nodes that are not yet members
/// (<c>docs/protocol/cluster.md#leave-intent</c>). There is at most one for each name. The oldest makes room
/// for a new one.
/// </summary>
internal sealed class RecentIntents(int countMax)
{
    /// <summary>
    /// For this long, a node that peers mention may be about to join. After that it is treated as failed.
    /// </summary>
    public static readonly TimeSpan JoinTime = TimeSpan.FromSeconds(3);

    private readonly LinkedList<Intent> _byArrival = [];
    private readonly Dictionary<ByteString, LinkedListNode<Intent>> _byName = new(ByteString.Comparer);

    public int Count => _byName.Count;

    /// <summary>
    /// Nodes that peers list as members but this node has never seen alive. Most of them failed before this
    /// node joined.
    /// </summary>
    /// <param name="end">Only nodes that peers named before this time.</param>
    public List<ByteString> UnverifiedMembers(Instant end)
    {
        List<ByteString> names = [];
        foreach (Intent intent in _byArrival)
        {
            if (intent.Kind == IntentKind.Join && intent.Arrival < end)
            {
                names.Add(intent.Name);
            }
        }

        return names;
    }

    /// <returns>Whether the intent is newer than the one that was kept for the name.</returns>
    public bool Offer(ReadOnlySpan<byte> name, IntentKind kind, ulong time, Instant now)
    {
        if (_byName.GetAlternateLookup<ReadOnlySpan<byte>>()
            .TryGetValue(name, out LinkedListNode<Intent>? known))
        {
            if (time <= known.Value.Time)
            {
                return false;
            }

            _byArrival.Remove(known);
            known.Value = new Intent(known.Value.Name, kind, time, now)
            {
                FailedWith = kind == IntentKind.Join ? known.Value.FailedWith : null,
                Lifetime = known.Value.Lifetime,
            };
            _byArrival.AddLast(known);
            return true;
        }

        if (_byName.Count == countMax)
        {
            Forget(_byArrival.First!);
        }

        ByteString key = ByteString.Copy(name);
        _byName.Add(key, _byArrival.AddLast(new Intent(key, kind, time, now)));
        return true;
    }

    /// <summary>Nodes that a peer lists as left, and that this node has never seen alive.</summary>
    public List<ByteString> Left() => [.. _byArrival
        .Where(static intent => intent is { Kind: IntentKind.Leave, Gone: not null })
        .Select(static intent => intent.Name)];

    /// <summary>A peer lists the node as failed or left.</summary>
    /// <param name="since">When it went; null if the peer does not say. The latest of all reports counts.</param>
    public void Describe(ReadOnlySpan<byte> name, GoneMember gone, Instant? since)
    {
        if (_byName.GetAlternateLookup<ReadOnlySpan<byte>>()
            .TryGetValue(name, out LinkedListNode<Intent>? known))
        {
            // A member that has only stopped is kept like a failed one, so it is alive at once when it returns.
            IntentKind kind = gone.HasStopped ? IntentKind.Join : known.Value.Kind;
            known.Value = known.Value with
            {
                Kind = kind,
                Lifetime = gone.Lifetime,
                Gone = gone,
                FailedWith = kind == IntentKind.Join ? gone.Tags : null,
            };
            if (known.Value.GoneSince is null || since > known.Value.GoneSince)
            {
                known.Value = known.Value with { GoneSince = since };
            }
        }
    }

    /// <summary>Other nodes have run for this long, and this node has not counted that time.</summary>
    public void LengthenAbsences(TimeSpan time)
    {
        for (LinkedListNode<Intent>? intent = _byArrival.First; intent is not null; intent = intent.Next)
        {
            intent.Value = intent.Value with { GoneSince = intent.Value.GoneSince + -time };
        }
    }

    /// <returns>The stored copy of the name; empty if there is no intent about it.</returns>
    public ByteString NameOf(ReadOnlySpan<byte> name) =>
        _byName.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out LinkedListNode<Intent>? known)
            ? known.Value.Name
            : default;

    public bool WasNamedBefore(ByteString name, Instant end) =>
        _byName.GetValueOrDefault(name)?.Value.Arrival < end;

    /// <summary>If no peer has said when the node went, this counts from its first mention.</summary>
    public bool IsGoneLongerThan(ByteString name, TimeSpan timeout, Instant now) =>
        _byName.GetValueOrDefault(name)?.Value is { } intent && now - (intent.GoneSince ?? intent.Arrival) > timeout;

    /// <returns>Null if no peer has described the node since its last intent.</returns>
    public GoneMember? Gone(ByteString name) => _byName.GetValueOrDefault(name)?.Value.Gone;

    /// <returns>Null if no peer has said when the node went.</returns>
    public Instant? GoneSince(ByteString name) => _byName.GetValueOrDefault(name)?.Value.GoneSince;

    public NodeLifetime LifetimeOf(ByteString name) => _byName.GetValueOrDefault(name)?.Value.Lifetime ?? default;

    /// <summary>The tags of a failed node, even if it is joining again; null if unknown.</summary>
    public Tags? FailedWith(ByteString name) => _byName.GetValueOrDefault(name)?.Value.FailedWith;

    public bool TryGet(ByteString name, IntentKind kind, out ulong time)
    {
        time = 0;
        if (_byName.TryGetValue(name, out LinkedListNode<Intent>? known) && known.Value.Kind == kind)
        {
            time = known.Value.Time;
            return true;
        }

        return false;
    }

    /// <summary>The node is a member now, and its record has the time of the intent.</summary>
    public void Forget(ByteString name)
    {
        if (_byName.TryGetValue(name, out LinkedListNode<Intent>? known))
        {
            Forget(known);
        }
    }

    /// <summary>Drops intents that arrived more than <paramref name="timeout"/> ago.</summary>
    /// <param name="unverifiedTimeout">The time for <see cref="UnverifiedMembers"/>; null for the same.</param>
    /// <param name="keepsLasting">The lasting ones among those stay.</param>
    public void Expire(Instant now, TimeSpan timeout, TimeSpan? unverifiedTimeout = null, bool keepsLasting = false)
    {
        LinkedListNode<Intent>? next = _byArrival.First;
        while (next is { } intent && now - intent.Value.Arrival > timeout)
        {
            next = intent.Next;
            bool isOld = now - intent.Value.Arrival > (unverifiedTimeout ?? timeout);
            bool stays = keepsLasting && intent.Value.Lifetime == NodeLifetime.Lasting;
            if (intent.Value.Kind == IntentKind.Leave || (isOld && !stays))
            {
                Forget(intent);
            }
        }
    }

    /// <summary>Asserts the index and the limit, and that no intent is about a member.</summary>
    public void Verify(IMemberView members)
    {
        Invariant.Holds(_byArrival.Count == Count && Count <= countMax);
        foreach ((ByteString name, LinkedListNode<Intent> entry) in _byName)
        {
            Invariant.Holds(entry.List == _byArrival && entry.Value.Name == name);
            Invariant.Holds(members.Find(name.Span) is null, "a member's record has taken over its early intent");
            if (entry.Value.Kind == IntentKind.Leave)
            {
                Invariant.Holds(
                    entry.Value is { FailedWith: null, Gone: null or { HasStopped: false } },
                    "a node that has left is neither failed nor stopped");
            }
        }
    }

    private void Forget(LinkedListNode<Intent> intent)
    {
        _byName.Remove(intent.Value.Name);
        _byArrival.Remove(intent);
    }

    private readonly record struct Intent(
        ByteString Name, IntentKind Kind, ulong Time, Instant Arrival, GoneMember? Gone = null,
        Tags? FailedWith = null, Instant? GoneSince = null, NodeLifetime Lifetime = default);
}
