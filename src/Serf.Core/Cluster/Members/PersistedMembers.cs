using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>Replaces the file of members, on another thread.</summary>
/// <param name="onCompleted">Runs on the node's thread afterwards.</param>
internal delegate void MemberFileWrite(byte[] content, Action onCompleted);

/// <summary>
/// Keeps the members that have not left, the removals, and this node's former tags, across restarts
/// (<c>docs/protocol/extensions.md#file-of-members</c>). Without the file, a crashed member would stop
/// counting as soon as all nodes that knew it had restarted.
/// </summary>
internal sealed class PersistedMembers(
    NodeContext node, ClusterMemberTable members, RecentIntents early, Removals removals, LamportClock clock,
    UserEventState eventState)
    : NodePart(node)
{
    private const byte Version = 1;

    // Release 1.19 appends a part with a version of its own, after an empty entry at which 1.18 stops.
    private const byte AppendixVersion = 1;

    // Changes in a large cluster are frequent, and its file is long.
    private static readonly TimeSpan _delayPerMember = TimeSpan.FromMilliseconds(2);

    // The time in the file tells the next run since when the live members have not been heard of.
    private static readonly TimeSpan _refreshInterval = TimeSpan.FromMinutes(30);

    private readonly List<Entry> _earlier = [];
    private List<FormerTags> _ownTags = [];
    private MemberFileWrite? _write;
    private Instant _delayEnd;
    private bool _isWriting;

    public override Instant Deadline => _isWriting ? Instant.Never : DueAt;

    /// <summary>False if the node cannot store its members.</summary>
    public bool IsLoaded => _write is not null;

    /// <summary>Members from before this node's start that have not been heard of since.</summary>
    public List<Entry> Earlier => _earlier.FindAll(entry => !IsExpired(entry));

    /// <summary>The tags that this node had before, also in earlier runs; oldest first.</summary>
    public List<FormerTags> OwnTags
    {
        get
        {
            // Events that were sent until the node was back were meant for its tags of the last run.
            ulong back = eventState.ContactedAt;
            List<FormerTags> all = _ownTags.ConvertAll(
                one => one.Until == ulong.MaxValue && eventState.IsContacted ? one with { Until = back } : one);
            all.AddRange(members.Find(Node.Name.Span)?.FormerTags ?? []);
            return all;
        }
    }

    /// <summary>Reads up to the first damaged entry, and treats each member as if a peer listed it.</summary>
    public void Load(ReadOnlySpan<byte> content, MemberFileWrite write, Instant now)
    {
        _write = write;
        VarintReader parts = new(content is [Version, ..] ? content[1..] : default);
        ulong writtenAt = parts.Number();
        _ownTags = FormerTags.ReadAll(ref parts);
        List<Entry> entries = [];
        bool hasAppendix = ReadEntries(ref parts, entries);
        foreach (Entry stored in entries)
        {
            // The system clock may have been set back.
            ulong at = ulong.Min(stored.At == 0 ? writtenAt : (ulong)stored.At, (ulong)Node.Effects.WallTime);
            ulong time = hasAppendix ? parts.Number() : 0;
            Entry entry = stored with { At = (long)at, StatusTime = TryWitness(time, now) ? time : 0 };
            if (!IsExpired(entry) && entry.Name != Node.Name)
            {
                Instant since = now + -AgeOf(entry);
                _earlier.Add(entry);
                _ = early.Offer(entry.Name.Span, IntentKind.Join, entry.StatusTime, stored.At == 0 ? now : since);
                early.Describe(entry.Name.Span, entry.Gone, since);
            }
        }

        ulong wallTime = (ulong)Math.Max(Node.Effects.WallTime, 0);
        TimeSpan age = TimeSpan.FromMilliseconds((long)(wallTime - ulong.Min(writtenAt, wallTime)));
        foreach (Removal removal in removals.Read(hasAppendix ? parts.Rest : default, age, now))
        {
            if (removal.Name != Node.Name && TryWitness(removal.Time, now))
            {
                removals.Add(removal);
            }
        }
    }

    /// <summary>A member has changed, or a node from before the start has left.</summary>
    public void Record(ReadOnlySpan<byte> name)
    {
        for (int index = _earlier.Count - 1; index >= 0; index--)
        {
            if (_earlier[index].Name.Equals(name))
            {
                _earlier.RemoveAt(index);
            }
        }

        DueAt = _write is null ? Instant.Never : _delayEnd;
    }

    // One write is in progress at a time. The next write includes everything that changed in the meantime.
    public override void Advance(Instant now)
    {
        DueAt = now + _refreshInterval;
        _delayEnd = now + (_delayPerMember * members.Count);
        _isWriting = true;
        _write!(Encode(now), () => _isWriting = false);
    }

    /// <returns>Whether the appendix follows.</returns>
    private static bool ReadEntries(ref VarintReader parts, List<Entry> entries)
    {
        while (!parts.Rest.IsEmpty)
        {
            ulong failedAt = parts.Number();
            ByteString name = ByteString.Copy(parts.Text());
            if (GoneMember.ReadAfterName(ref parts) is not { } gone || name.Length > Limits.NameSizeMax)
            {
                return false;
            }

            if (name.IsEmpty)
            {
                return parts.Fixed(1) == AppendixVersion;
            }

            if (entries.Count == Limits.PersistedMemberCountMax)
            {
                return false;
            }

            entries.Add(new Entry(name, gone, (long)ulong.Min(failedAt, long.MaxValue)));
        }

        return false;
    }

    // The node's next intent must be later than all that it remembers, also without a snapshot.
    private bool TryWitness(ulong time, Instant now)
    {
        if (!Node.IsPlausible(time, clock.Time, now))
        {
            return false;
        }

        clock.Witness(time);
        return true;
    }

    private TimeSpan AgeOf(Entry entry) => TimeSpan.FromMilliseconds(Node.Effects.WallTime - entry.At);

    private bool IsExpired(Entry entry) => AgeOf(entry) > Node.Options.ReconnectTimeout;

    private byte[] Encode(Instant now)
    {
        ClusterMember self = members.Find(Node.Name.Span)!;
        bool stays = Node.State == LifecycleState.Alive;
        List<Entry> entries = Earlier;
        Entry EntryOf(ClusterMember one, long at) => new(one.Name, new(one.Tags, one.GoneAt), at, one.StatusTime);
        entries.AddRange(new List<ClusterMember>(members.Failed).ConvertAll(one => EntryOf(one, one.Since)));

        // A node that leaves does not expect to meet the live members again.
        entries.AddRange(new List<ClusterMember>(members.All)
            .FindAll(one => stays && one.Status == MemberStatus.Alive && one != self)
            .ConvertAll(one => EntryOf(one, 0)));

        entries.RemoveAll(entry => removals.TimeOf(entry.Name.Span) is not null);
        using ByteBuffer content = new();
        content.WriteByte(Version);
        Varint.Write((ulong)Node.Effects.WallTime, content);
        FormerTags.WriteAll(
            [.. OwnTags, new(self.Tags, self.TaggedAt, stays ? ulong.MaxValue : self.GoneAt)], content);
        entries = entries.GetRange(0, Math.Min(entries.Count, Limits.PersistedMemberCountMax));
        foreach (Entry entry in entries)
        {
            Varint.Write((ulong)entry.At, content);
            entry.Gone.Write(entry.Name, content);
        }

        Varint.Write(0, content);
        new GoneMember(Tags.Empty, 0).Write(default, content);
        content.WriteByte(AppendixVersion);
        entries.ForEach(entry => Varint.Write(entry.StatusTime, content));
        removals.Write(content, now);
        return content.Written.ToArray();
    }

    /// <param name="At">When the member failed, in milliseconds since 1970; 0 if it is alive.</param>
    /// <param name="StatusTime">Tells a removal from before the member's last join from a later one.</param>
    public sealed record Entry(ByteString Name, GoneMember Gone, long At, ulong StatusTime = 0);
}
