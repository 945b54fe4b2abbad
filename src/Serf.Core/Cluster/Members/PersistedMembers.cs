using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>Replaces the file of members, on another thread.</summary>
/// <param name="onCompleted">Runs on the node's thread afterwards.</param>
internal delegate void MemberFileWrite(byte[] content, Action onCompleted);

/// <summary>
/// Keeps the members that are present or expected back, the removals, and this node's former tags, across restarts
/// (<c>docs/protocol/extensions.md#file-of-members</c>). Without the file, a crashed member would stop
/// counting as soon as all nodes that knew it had restarted.
/// </summary>
internal sealed class PersistedMembers(
    NodeContext node, ClusterMemberTable members, AbsentMembers absent, LamportClock clock, UserEventState eventState)
    : NodePart(node)
{
    private const byte Version = 1;

    // Release 1.19 appends a part with a version of its own, after an empty entry at which 1.18 stops.
    private const byte AppendixVersion = 1;

    // Flags in the appendix.
    private const ulong NamesLastPeers = 1;
    private const ulong WasInCluster = 2;

    // Changes in a large cluster are frequent, and its file is long.
    private static readonly TimeSpan _delayPerMember = TimeSpan.FromMilliseconds(2);

    // The time in the file tells the next run since when the live members have not been heard of.
    private static readonly TimeSpan _refreshInterval = TimeSpan.FromMinutes(30);

    private List<FormerTags> _ownTags = [];
    private MemberFileWrite? _write;
    private ulong _place;

    private LastRun? _elsewhere;
    private Instant _delayEnd;
    private bool _isWriting;

    public override Instant Deadline => _isWriting ? Instant.Never : DueAt;

    /// <summary>False if the node cannot store its members.</summary>
    public bool IsLoaded => _write is not null;

    /// <summary>
    /// The name of the node from which this one has copied its data: the last run had another name, another address
    /// and another place. Empty if that is not known to be so.
    /// </summary>
    public ByteString Original =>
        _elsewhere is { } last && last.Name != Node.Name && last.Address != OwnAddress ? last.Name : default;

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

    // A node that leaves without the intention to rejoin does not expect to meet the live members again.
    private bool KeepsPeers => Node.State == LifecycleState.Alive || Node.Options.RejoinsAfterLeave;

    private ByteString OwnAddress => ByteString.FromText(Node.Swim.Address.ToString());

    /// <returns>The name of the last run, if the data is in its place and lists a member of the given name.</returns>
    public static ByteString OwnerBeside(ByteString member, ReadOnlySpan<byte> content, ulong place)
    {
        VarintReader parts = new(content is [Version, ..] ? content[1..] : default);
        _ = parts.Number();
        _ = FormerTags.ReadAll(ref parts);
        List<Entry> entries = [];
        if (!ReadEntries(ref parts, entries) || !entries.Exists(entry => entry.Name == member))
        {
            return default;
        }

        // Two numbers for each entry, the lost peers, the flags and the status time come first.
        Skip(ref parts, 2 * entries.Count);
        for (ulong left = parts.Number(LostPeers.LostPeerCountMax); left > 0; left--)
        {
            _ = parts.Text();
            Skip(ref parts, 2);
        }

        Skip(ref parts, 2);
        List<ByteString> names = ReadNames(ref parts);
        return parts.Number() == place && !parts.IsDamaged && names is [{ } last, ..] && !names.Contains(member)
            ? last
            : default;

        static void Skip(ref VarintReader parts, int count)
        {
            for (; count > 0; count--)
            {
                _ = parts.Number();
            }
        }
    }

    /// <summary>Reads up to the first damaged entry, and treats each member as if a peer listed it.</summary>
    public void Load(ReadOnlySpan<byte> content, MemberFileWrite write, ulong place, Instant now)
    {
        (_write, _place) = (write, place);
        VarintReader parts = new(content is [Version, ..] ? content[1..] : default);
        ulong writtenAt = parts.Number();
        _ownTags = FormerTags.ReadAll(ref parts);
        List<Entry> entries = [];
        bool hasAppendix = ReadEntries(ref parts, entries);
        foreach (Entry stored in entries)
        {
            ulong time = hasAppendix ? parts.Number() : 0;
            bool isLastPeer = (hasAppendix && parts.Number(1) == 1) || stored.At == 0;
            TimeSpan absence = AgeOf(stored.At == 0 ? writtenAt : (ulong)stored.At);
            time = TryWitness(time, now) ? time : 0;
            Recall(stored with { StatusTime = time, IsLastPeer = isLastPeer }, absence, now);
        }

        for (ulong left = hasAppendix ? parts.Number(LostPeers.LostPeerCountMax) : 0; left > 0; left--)
        {
            ByteString name = ByteString.Copy(parts.Text());
            Instant since = now + -AgeOf(parts.Number());
            absent.RecallAbsence(name, (NodeLifetime)parts.Number((ulong)NodeLifetime.Ephemeral), since);
        }

        ulong flags = hasAppendix ? parts.Number(NamesLastPeers | WasInCluster) : 0;
        absent.AreLastPeersStored = (flags & NamesLastPeers) != 0;
        absent.HasBeenInCluster = (flags & WasInCluster) != 0;
        if (hasAppendix)
        {
            _ = TryWitness(parts.Number(), now);
            ReadOwnNames(ref parts);
        }

        bool hasRemovals = hasAppendix && !parts.IsDamaged;
        foreach (Removal removal in absent.Removals.Read(hasRemovals ? parts.Rest : default, AgeOf(writtenAt), now))
        {
            if (removal.Name != Node.Name && TryWitness(removal.Time, now))
            {
                absent.Removals.Add(removal);
            }
        }
    }

    /// <summary>Something that the file contains has changed.</summary>
    public void Record() => DueAt = _write is null ? Instant.Never : _delayEnd;

    // One write is in progress at a time. The next write includes everything that changed in the meantime.
    public override void Advance(Instant now)
    {
        DueAt = now + _refreshInterval;
        _delayEnd = now + (_delayPerMember * members.Count);
        _isWriting = true;
        _write!(Encode(now), () => _isWriting = false);

        // Only the snapshot has the members' addresses, which must survive a power failure as well.
        Node.Snapshot?.Secure(now);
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

    /// <returns>The name of the last run, and the names before it.</returns>
    private static List<ByteString> ReadNames(ref VarintReader parts)
    {
        List<ByteString> names = [];
        for (ulong left = parts.Number(AbsentMembers.FormerNameCountMax + 1); left > 0; left--)
        {
            names.Add(ByteString.Copy(parts.Text()));
        }

        return names;
    }

    private void ReadOwnNames(ref VarintReader parts)
    {
        List<ByteString> names = ReadNames(ref parts);
        names.ForEach(absent.RecallOwnName);
        ByteString last = names.Count > 0 ? names[0] : default;
        ulong place = parts.Number();
        ByteString address = ByteString.Copy(parts.Text());
        _elsewhere = !parts.IsDamaged && place != 0 && _place != 0 && place != _place ? new(last, address) : null;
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

    // The system clock may have been set back.
    private TimeSpan AgeOf(ulong wallTime)
    {
        ulong now = (ulong)Math.Max(Node.Effects.WallTime, 0);
        return TimeSpan.FromMilliseconds((long)(now - ulong.Min(wallTime, now)));
    }

    private void Recall(Entry entry, TimeSpan absence, Instant now)
    {
        Instant since = now + -absence;
        absent.RecallAbsence(entry.Name, entry.Gone.Lifetime, now);
        if (entry.Name == Node.Name || (absence > Node.Options.ReconnectTimeout && !entry.IsLastPeer))
        {
            return;
        }

        // The snapshot's clock may be behind. New events would then seem to have been sent before the member went.
        if (Node.IsPlausible(entry.Gone.GoneAt, eventState.Clock.Time, now))
        {
            eventState.Clock.WitnessClock(entry.Gone.GoneAt);
        }

        _ = absent.Intents.Offer(entry.Name.Span, IntentKind.Join, entry.StatusTime, entry.IsLastPeer ? now : since);
        absent.Intents.Describe(entry.Name.Span, entry.Gone, since);
        if (entry.IsLastPeer)
        {
            absent.ExpectLastPeer(entry.Name);
        }
    }

    private List<Entry> Entries(Instant now)
    {
        List<Entry> entries = [];
        if (Node.IsRetiring && !KeepsPeers)
        {
            return entries;
        }

        foreach (ClusterMember member in members.All)
        {
            bool isAlive = member.Status == MemberStatus.Alive;
            if (member.Name != Node.Name && (isAlive ? KeepsPeers : member.IsExpected))
            {
                long at = isAlive || member.Status == MemberStatus.Leaving ? 0 : member.Since;
                entries.Add(new Entry(member.Name, GoneMember.Of(member), at, member.StatusTime, member.HasStopped));
            }
        }

        foreach (ByteString name in absent.Unseen(now))
        {
            Instant? goneSince = absent.DescriptionOf(name) is null ? now : absent.Intents.GoneSince(name);
            if (absent.LastDescriptionOf(name) is { } gone && goneSince is { } since)
            {
                _ = absent.Intents.TryGet(name, IntentKind.Join, out ulong time);
                long at = Math.Max(absent.WallTimeOf(since, now), 1);
                entries.Add(new Entry(name, gone, at, time, gone.HasStopped || absent.IsLastPeer(name)));
            }
        }

        entries.RemoveAll(entry => absent.IsRetired(entry.Name));
        return entries.GetRange(0, Math.Min(entries.Count, Limits.PersistedMemberCountMax));
    }

    private byte[] Encode(Instant now)
    {
        ClusterMember self = members.Find(Node.Name.Span)!;
        bool stays = Node.State == LifecycleState.Alive || self.HasStopped;
        List<Entry> entries = Entries(now);
        using ByteBuffer content = new();
        content.WriteByte(Version);
        Varint.Write((ulong)Node.Effects.WallTime, content);
        FormerTags.WriteAll(
            [.. OwnTags, new(self.Tags, self.TaggedAt, stays ? ulong.MaxValue : self.GoneAt)], content);
        foreach (Entry entry in entries)
        {
            Varint.Write((ulong)entry.At, content);
            entry.Gone.Write(entry.Name, content);
        }

        Varint.Write(0, content);
        new GoneMember(Tags.Empty, 0).Write(default, content);
        content.WriteByte(AppendixVersion);
        foreach (Entry entry in entries)
        {
            Varint.Write(entry.StatusTime, content);
            Varint.Write(entry.IsLastPeer ? 1UL : 0, content);
        }

        Varint.Write((ulong)absent.Lost.Count, content);
        foreach (ClusterMember peer in absent.Lost.All)
        {
            Varint.WriteText(peer.Name.Span, content);
            Varint.Write((ulong)absent.WallTimeOf(peer.LeaveTime, now), content);
            Varint.Write((ulong)peer.Lifetime, content);
        }

        // A last peer that only the snapshot names has no entry.
        bool hasLastPeers = !KeepsPeers ? Node.IsRetiring : absent.LastPeers.TrueForAll(
            name => absent.DescriptionOf(name) is not null || absent.FormerNames.Contains(name));
        Varint.Write(
            (hasLastPeers ? NamesLastPeers : 0) | (KeepsPeers && absent.HasBeenInCluster ? WasInCluster : 0), content);
        Varint.Write(self.StatusTime, content);
        Varint.Write((ulong)absent.FormerNames.Count + 1, content);
        Varint.WriteText(Node.Name.Span, content);
        absent.FormerNames.ForEach(name => Varint.WriteText(name.Span, content));
        Varint.Write(_place, content);
        Varint.WriteText(OwnAddress.Span, content);
        absent.Removals.Write(content, now);
        return content.Written.ToArray();
    }

    /// <summary>The name and address of a run that had the data in another place.</summary>
    private sealed record LastRun(ByteString Name, ByteString Address);

    /// <param name="At">When the member failed or stopped, in milliseconds since 1970; 0 if it is alive.</param>
    /// <param name="StatusTime">Tells a removal from before the member's last join from a later one.</param>
    /// <param name="IsLastPeer">See <see cref="AbsentMembers.ExpectLastPeer"/>.</param>
    private sealed record Entry(
        ByteString Name, GoneMember Gone, long At, ulong StatusTime = 0, bool IsLastPeer = false);
}
