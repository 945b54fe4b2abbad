using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// The body of the file of members (<c>docs/protocol/absence.md#file-of-members</c>). Times are in milliseconds
/// since 1970, for earlier releases. This one uses only their distance from <see cref="WrittenAt"/>.
/// </summary>
internal sealed class StoredMembers
{
    // Release 1.19 appends a part that begins with this, after an empty entry at which 1.18 stops.
    private const byte AppendixStart = 1;

    // An empty name, at which 1.19 stops reading removals. The uptime and the checksum follow it.
    private const byte RemovalsEnd = 0;

    private const ulong NamesLastPeersFlag = 1;
    private const ulong WasInClusterFlag = 2;

    public ulong WrittenAt { get; init; }

    public List<FormerTags> OwnTags { get; init; } = [];

    public List<Entry> Entries { get; init; } = [];

    public List<LostPeer> Lost { get; init; } = [];

    /// <inheritdoc cref="AbsentMembers.AreLastPeersStored"/>
    public bool NamesLastPeers { get; set; }

    /// <inheritdoc cref="AbsentMembers.HasBeenInCluster"/>
    public bool WasInCluster { get; set; }

    /// <summary>The Lamport time of the node's own last intent.</summary>
    public ulong StatusTime { get; set; }

    /// <summary>The name of the last run, and the names before it. Empty in a file of release 1.18.</summary>
    public List<ByteString> OwnNames { get; init; } = [];

    /// <summary>A fingerprint of where the data was; 0 if it is unknown.</summary>
    public ulong Place { get; set; }

    public ByteString Address { get; set; }

    /// <summary>As <see cref="Members.Removals.Write"/> writes them.</summary>
    public byte[] Removals { get; set; } = [];

    /// <summary>The <see cref="ClusterUptime"/> at the time of writing; 0 in a file of an earlier release.</summary>
    public ulong Uptime { get; set; }

    /// <summary>
    /// From release 1.20, the time of writing has a needless last byte, which earlier releases accept. It shows that a
    /// file without a checksum was cut short.
    /// </summary>
    public static bool AnnouncesChecksum(ReadOnlySpan<byte> body)
    {
        int last = body.IndexOfAnyInRange((byte)0, (byte)0x7F);
        return last > 0 && body[last] == 0;
    }

    /// <returns>Null if no release writes such a body.</returns>
    public static StoredMembers? Decode(ReadOnlySpan<byte> body)
    {
        VarintReader parts = new(body);
        StoredMembers stored = new() { WrittenAt = parts.Number(), OwnTags = FormerTags.ReadAll(ref parts) };
        while (!parts.Rest.IsEmpty)
        {
            ulong at = parts.Number(long.MaxValue);
            ByteString name = ByteString.Copy(parts.Text());
            if (GoneMember.ReadAfterName(ref parts) is not { } gone || name.Length > Limits.NameSizeMax)
            {
                return null;
            }

            if (name.IsEmpty)
            {
                return stored.TryReadAppendix(ref parts, AnnouncesChecksum(body)) ? stored : null;
            }

            if (stored.Entries.Count == Limits.PersistedMemberCountMax)
            {
                return null;
            }

            stored.Entries.Add(new Entry(name, gone, (long)at));
        }

        return parts.IsDamaged ? null : stored;
    }

    public byte[] Encode()
    {
        using ByteBuffer body = new();
        Varint.Write(WrittenAt, body);

        // See AnnouncesChecksum.
        body.WrittenForUpdate[^1] |= 0x80;
        body.WriteByte(0);

        FormerTags.WriteAll(OwnTags, body);
        foreach (Entry entry in Entries)
        {
            Varint.Write((ulong)entry.At, body);
            entry.Gone.Write(entry.Name, body);
        }

        Varint.Write(0, body);
        new GoneMember(Tags.Empty, 0).Write(default, body);
        WriteAppendix(body);
        return body.Written.ToArray();
    }

    private static byte[] ReadRemovals(ref VarintReader parts)
    {
        ReadOnlySpan<byte> all = parts.Rest;
        while (!parts.IsDamaged && parts.Rest is [not RemovalsEnd, ..])
        {
            // The name, the Lamport time, the age, and whether the node is pruned.
            _ = parts.Text();
            _ = parts.Number();
            _ = parts.Number();
            _ = parts.Number(1);
        }

        return all[..^parts.Rest.Length].ToArray();
    }

    private bool TryReadAppendix(ref VarintReader parts, bool hasChecksum)
    {
        if (parts.Fixed(1) != AppendixStart)
        {
            return false;
        }

        for (int index = 0; index < Entries.Count; index++)
        {
            Entries[index] = Entries[index] with { StatusTime = parts.Number(), IsLastPeer = parts.Number(1) == 1 };
        }

        for (ulong left = parts.Number(LostPeers.LostPeerCountMax); left > 0; left--)
        {
            Lost.Add(new LostPeer(
                ByteString.Copy(parts.Text()), parts.Number(),
                (NodeLifetime)parts.Number((ulong)NodeLifetime.Ephemeral)));
        }

        ulong flags = parts.Number(NamesLastPeersFlag | WasInClusterFlag);
        NamesLastPeers = (flags & NamesLastPeersFlag) != 0;
        WasInCluster = (flags & WasInClusterFlag) != 0;
        StatusTime = parts.Number();
        for (ulong left = parts.Number(AbsentMembers.FormerNameCountMax + 1); left > 0; left--)
        {
            OwnNames.Add(ByteString.Copy(parts.Text()));
        }

        Place = parts.Number();
        Address = ByteString.Copy(parts.Text());
        Removals = ReadRemovals(ref parts);
        if (hasChecksum)
        {
            _ = parts.Number(RemovalsEnd);
            Uptime = parts.Rest.IsEmpty ? 0 : parts.Number(ClusterUptime.ValueMax);
        }

        return !parts.IsDamaged && parts.Rest.IsEmpty;
    }

    private void WriteAppendix(ByteBuffer body)
    {
        body.WriteByte(AppendixStart);
        foreach (Entry entry in Entries)
        {
            Varint.Write(entry.StatusTime, body);
            Varint.Write(entry.IsLastPeer ? 1UL : 0, body);
        }

        Varint.Write((ulong)Lost.Count, body);
        foreach (LostPeer peer in Lost)
        {
            Varint.WriteText(peer.Name.Span, body);
            Varint.Write(peer.At, body);
            Varint.Write((ulong)peer.Lifetime, body);
        }

        Varint.Write((NamesLastPeers ? NamesLastPeersFlag : 0) | (WasInCluster ? WasInClusterFlag : 0), body);
        Varint.Write(StatusTime, body);
        Varint.Write((ulong)OwnNames.Count, body);
        OwnNames.ForEach(name => Varint.WriteText(name.Span, body));
        Varint.Write(Place, body);
        Varint.WriteText(Address.Span, body);
        body.Write(Removals);
        body.WriteByte(RemovalsEnd);
        Varint.Write(Uptime, body);
    }

    /// <param name="At">When the member failed or stopped; 0 if it is alive.</param>
    /// <param name="StatusTime">Tells a removal from before the member's last join from a later one.</param>
    /// <param name="IsLastPeer">See <see cref="AbsentMembers.ExpectLastPeer"/>.</param>
    public sealed record Entry(
        ByteString Name, GoneMember Gone, long At, ulong StatusTime = 0, bool IsLastPeer = false);

    /// <summary>A member that was reaped.</summary>
    /// <param name="At">When it went.</param>
    public sealed record LostPeer(ByteString Name, ulong At, NodeLifetime Lifetime);
}
