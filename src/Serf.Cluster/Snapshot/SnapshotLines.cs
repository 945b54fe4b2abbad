using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Primitives;

namespace Serf.Cluster.Snapshot;

/// <summary>
/// The lines of a snapshot, byte for byte (<c>docs/protocol/cluster.md#snapshot-file</c>).
/// </summary>
internal static class SnapshotLines
{
    private const int NumberSizeMax = 20;

    public static ReadOnlySpan<byte> Alive => "alive: "u8;

    public static ReadOnlySpan<byte> NotAlive => "not-alive: "u8;

    /// <summary>
    /// A failed member, which the node looks for after its next start. To the original, the line is a comment
    /// (<c>docs/protocol/cluster.md#snapshot-comments</c>).
    /// </summary>
    public static ReadOnlySpan<byte> Failed => "# failed: "u8;

    public static ReadOnlySpan<byte> MemberTime => "clock: "u8;

    public static ReadOnlySpan<byte> EventTime => "event-clock: "u8;

    /// <summary>
    /// The node needs no user events up to this time. To the original, the line is a comment. It is written
    /// where the original would misread an event clock: for time 0, and after a leave.
    /// </summary>
    public static ReadOnlySpan<byte> HeardTime => "# event-clock: "u8;

    public static ReadOnlySpan<byte> QueryTime => "query-clock: "u8;

    public static ReadOnlySpan<byte> Leave => "leave\n"u8;

    /// <summary>Removes a prefix from a line, if it is there.</summary>
    public static bool TryTake(this ref ReadOnlySpan<byte> line, ReadOnlySpan<byte> start)
    {
        bool isThere = line.StartsWith(start);
        line = isThere ? line[start.Length..] : line;
        return isThere;
    }

    public static void WritePeers(
        ByteBuffer destination, ReadOnlySpan<byte> prefix, IReadOnlyList<SnapshotPeer> peers)
    {
        foreach (SnapshotPeer peer in peers)
        {
            WritePeer(destination, prefix, peer.Name.Span, peer.Address.Span);
        }
    }

    public static void WritePeer(
        ByteBuffer destination,
        ReadOnlySpan<byte> prefix,
        ReadOnlySpan<byte> name,
        ReadOnlySpan<byte> address)
    {
        destination.Write(prefix);
        destination.Write(name);
        destination.WriteByte((byte)' ');
        destination.Write(address);
        destination.WriteByte((byte)'\n');
    }

    public static void WriteName(ByteBuffer destination, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> name)
    {
        destination.Write(prefix);
        destination.Write(name);
        destination.WriteByte((byte)'\n');
    }

    public static void WriteTime(ByteBuffer destination, ReadOnlySpan<byte> prefix, ulong time)
    {
        destination.Write(prefix);
        Span<byte> space = destination.GetSpan(NumberSizeMax);
        Invariant.Holds(time.TryFormat(space, out int size, default, CultureInfo.InvariantCulture));
        destination.Advance(size);
        destination.WriteByte((byte)'\n');
    }
}
