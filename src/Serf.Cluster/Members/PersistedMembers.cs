using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Persistence;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Entry = Serf.Cluster.Members.StoredMembers.Entry;

namespace Serf.Cluster.Members;

/// <summary>
/// Keeps the members that are present or expected back, the removals, and this node's former tags, across restarts
/// (<c>docs/protocol/absence.md#file-of-members</c>). Without the file, a crashed member would stop
/// counting as soon as all nodes that knew it had restarted.
/// </summary>
internal sealed class PersistedMembers(
    NodeContext node, ClusterMemberTable members, AbsentMembers absent, LamportClock clock, UserEventState eventState)
    : NodePart(node)
{
    // Changes in a large cluster are frequent, and its file is long.
    private static readonly TimeSpan _delayPerMember = TimeSpan.FromMilliseconds(2);

    // Ten years, in milliseconds. The difference of two instants must not overflow.
    private const long AgeMax = 10L * 365 * 24 * 3600 * 1000;

    // Without a refresh, the time that this node has run would not count towards any absence after a crash.
    private static readonly TimeSpan _refreshInterval = TimeSpan.FromMinutes(30);

    private List<FormerTags> _ownTags = [];
    private Action<byte[]>? _write;
    private string? _writeError;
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

    /// <param name="file">See <see cref="MemberFormat"/>.</param>
    /// <returns>The name of the last run, if the data is in its place and lists a member of the given name.</returns>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public static ByteString OwnerBeside(ByteString member, StateFile file, ulong place)
    {
        if (StoredMembers.Decode(file.Read().Body) is not { } stored || stored.Place != place)
        {
            return default;
        }

        bool isOtherMember = stored.Entries.Exists(entry => entry.Name == member) && !stored.OwnNames.Contains(member);
        return isOtherMember ? stored.OwnNames.FirstOrDefault() : default;
    }

    /// <inheritdoc cref="ClusterNode.KeepMembers"/>
    public void Open(IStateDirectory directory, string name, DiskRunner disk, ulong place, Instant now)
    {
        StateFile file = new(directory, name, new MemberFormat());
        FileContent content = file.Open(Node.Log);
        _place = place;
        _write = body => disk(() => file.Replace(body), (error, _) => EndWrite(error));
        StoredMembers? stored = StoredMembers.Decode(content.Body);
        absent.Uptime.Resume(stored?.Uptime ?? 0, now);
        if (stored is not null)
        {
            Load(stored, now);
        }
    }

    /// <summary>Something that the file contains has changed.</summary>
    public void Record() => DueAt = _write is null ? Instant.Never : _delayEnd;

    /// <summary>The node shuts down. Its time since the last write must still count towards the absences.</summary>
    public void Close(Instant now)
    {
        if (_write is not null && now != default && absent.ExpectsAny(now))
        {
            _write(Collect(now).Encode());
        }
    }

    // One write is in progress at a time. The next write includes everything that changed in the meantime.
    public override void Advance(Instant now)
    {
        Invariant.Holds(!_isWriting, "the file has one write at a time");
        DueAt = now + _refreshInterval;
        _delayEnd = now + (_delayPerMember * members.Count);
        _isWriting = true;
        _write!(Collect(now).Encode());

        // Only the snapshot has the members' addresses, which must survive a power failure as well.
        Node.Snapshot?.Secure(now);
    }

    private void EndWrite(string? error)
    {
        if (error is not null && error != _writeError)
        {
            Node.Log.Write(LogLevel.Warn, "serf: Cannot save the members: " + error);
        }

        _writeError = error;
        _isWriting = false;
    }

    // Each member is treated as if a peer listed it. No clock tells whether anybody has run since the file was written,
    // so the absences continue where they were, until a peer shows a higher uptime.
    private void Load(StoredMembers stored, Instant now)
    {
        _ownTags = stored.OwnTags;
        foreach (Entry entry in stored.Entries)
        {
            bool wasAlive = entry.At == 0;
            TimeSpan absence = wasAlive ? TimeSpan.Zero : AgeIn(stored, (ulong)entry.At);
            ulong time = TryWitness(entry.StatusTime, now) ? entry.StatusTime : 0;
            Recall(entry with { StatusTime = time, IsLastPeer = entry.IsLastPeer || wasAlive }, absence, now);
        }

        foreach (StoredMembers.LostPeer peer in stored.Lost)
        {
            absent.RecallAbsence(peer.Name, peer.Lifetime, now + -AgeIn(stored, peer.At));
        }

        absent.AreLastPeersStored = stored.NamesLastPeers;
        absent.HasBeenInCluster = stored.WasInCluster;
        _ = TryWitness(stored.StatusTime, now);
        stored.OwnNames.ForEach(absent.RecallOwnName);
        if (stored.Place != 0 && _place != 0 && stored.Place != _place)
        {
            _elsewhere = new LastRun(stored.OwnNames.FirstOrDefault(), stored.Address);
        }

        foreach (Removal removal in absent.Removals.Read(stored.Removals, TimeSpan.Zero, now))
        {
            if (removal.Name == Node.Name)
            {
                continue;
            }

            if (TryWitness(removal.Time, now))
            {
                absent.Removals.Add(removal);
            }
        }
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

    // Earlier releases may have written a time from before the system clock was set back.
    private static TimeSpan AgeIn(StoredMembers stored, ulong at) =>
        TimeSpan.FromMilliseconds((long)Math.Min(stored.WrittenAt - Math.Min(at, stored.WrittenAt), AgeMax));

    private static long TimeInFile(Instant at, long writtenAt, Instant now) =>
        writtenAt - Math.Clamp((long)(now - at).TotalMilliseconds, 0, AgeMax);

    private void Recall(Entry entry, TimeSpan absence, Instant now)
    {
        Instant since = now + -absence;
        absent.RecallAbsence(entry.Name, entry.Gone.Lifetime, now);
        bool hasExpired = absence > Node.Options.ReconnectTimeout && !entry.IsLastPeer
            && !absent.StaysUntilRemoved(entry.Gone.Lifetime);
        if (entry.Name == Node.Name || hasExpired)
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

    private List<Entry> Entries(long writtenAt, Instant now)
    {
        List<Entry> entries = [];
        if (Node.IsRetiring && !KeepsPeers)
        {
            return entries;
        }

        foreach (ClusterMember member in members.All)
        {
            bool isAlive = member.Status == MemberStatus.Alive;
            bool isKept = isAlive ? KeepsPeers : member.IsExpected;
            if (isKept && member.Name != Node.Name)
            {
                bool isPresent = isAlive || member.Status == MemberStatus.Leaving;
                long at = isPresent ? 0 : TimeInFile(member.LeaveTime, writtenAt, now);
                entries.Add(new Entry(member.Name, GoneMember.Of(member), at, member.StatusTime, member.HasStopped));
            }
        }

        foreach (ByteString name in absent.Unseen(now).Concat(absent.Overdue(now)))
        {
            Instant? goneSince = absent.DescriptionOf(name) is null ? now : absent.Intents.GoneSince(name);
            if (absent.LastDescriptionOf(name) is { } gone && goneSince is { } since)
            {
                _ = absent.Intents.TryGet(name, IntentKind.Join, out ulong time);
                long at = TimeInFile(since, writtenAt, now);
                bool isAwaited = absent.IsLastPeer(name) || (gone.HasStopped && !absent.IsOverdue(name, now));
                entries.Add(new Entry(name, gone, at, time, isAwaited));
            }
        }

        // In the file, an empty name ends the list.
        entries.RemoveAll(entry => entry.Name.Length is 0 or > Limits.NameSizeMax || absent.IsRetired(entry.Name));
        return entries.GetRange(0, Math.Min(entries.Count, Limits.PersistedMemberCountMax));
    }

    private StoredMembers Collect(Instant now)
    {
        ClusterMember self = members.Find(Node.Name.Span)!;
        bool stays = Node.State == LifecycleState.Alive || self.HasStopped;
        using ByteBuffer removals = new();
        absent.Removals.Write(removals, now);

        // A machine without a hardware clock boots in 1970, which would leave no room for the ages.
        long writtenAt = Math.Max(Node.Effects.WallTime, AgeMax + 1);
        return new StoredMembers
        {
            WrittenAt = (ulong)writtenAt,
            Uptime = absent.Uptime.ValueAt(now),
            OwnTags = [.. OwnTags, new(self.Tags, self.TaggedAt, stays ? ulong.MaxValue : self.GoneAt)],
            Entries = Entries(writtenAt, now),
            Lost = [.. absent.Lost.All.Select(peer => new StoredMembers.LostPeer(
                peer.Name, (ulong)TimeInFile(peer.LeaveTime, writtenAt, now), peer.Lifetime))],
            NamesLastPeers = NamesLastPeers(now),
            WasInCluster = absent.HasBeenInCluster && (KeepsPeers || IsLastToLeave(now)),
            StatusTime = self.StatusTime,
            OwnNames = [Node.Name, .. absent.FormerNames],
            Place = _place,
            Address = OwnAddress,
            Removals = removals.Written.ToArray(),
        };
    }

    // Its leave leaves no cluster behind, so its next run has nobody to wait for. A server that leaves is set up anew.
    private bool IsLastToLeave(Instant now) => Node.Options.Lifetime != NodeLifetime.Lasting
        && absent.HasBeenInCluster && !members.HasOtherAlive && !absent.ExpectsAny(now);

    private bool NamesLastPeers(Instant now)
    {
        if (!KeepsPeers)
        {
            return Node.IsRetiring || IsLastToLeave(now);
        }

        // A last peer that only the snapshot names has no entry.
        return absent.LastPeers.TrueForAll(
            name => absent.DescriptionOf(name) is not null || absent.FormerNames.Contains(name));
    }

    /// <summary>The name and address of a run that had the data in another place.</summary>
    private sealed record LastRun(ByteString Name, ByteString Address);
}
