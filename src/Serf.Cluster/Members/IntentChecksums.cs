using System;
using System.Buffers.Binary;
using Serf.Primitives;

namespace Serf.Cluster.Members;

/// <summary>
/// Sums over the intents that a node knows, by which two nodes find out whether they have updates for each other
/// (<c>docs/protocol/gossip.md#exchange-by-difference</c>). Two nodes may remember different members that
/// are gone. The difference matters only if one node lists a member as failed and the other as left.
/// </summary>
internal sealed class IntentChecksums
{
    private readonly BucketChecksums _present = new();
    private readonly BucketChecksums _failed = new();
    private readonly BucketChecksums _left = new();

    /// <summary>
    /// The sums over members that have neither failed nor left, with their status times. They are equal on
    /// all nodes that know the same members and intents.
    /// </summary>
    public ReadOnlySpan<ulong> Present => _present.All;

    public void Add(ByteString name, MemberStatus status, ulong statusTime) =>
        SumsOf(status).Replace(BucketChecksums.BucketOf(name.Span), 0, HashOf(name, status, statusTime));

    public void Remove(ByteString name, MemberStatus status, ulong statusTime) =>
        SumsOf(status).Replace(BucketChecksums.BucketOf(name.Span), HashOf(name, status, statusTime), 0);

    public void Write(ByteBuffer output)
    {
        _present.Write(output);
        _failed.Write(output);
        _left.Write(output);
    }

    /// <summary>Reads the sums of a peer, and compares them with these.</summary>
    /// <param name="differing">A bit for each bucket with updates for one of the nodes.</param>
    /// <returns>False if the bytes are damaged.</returns>
    public bool TryCompare(ref ReadOnlySpan<byte> source, out ulong differing)
    {
        Span<ulong> present = stackalloc ulong[BucketChecksums.Count];
        Span<ulong> failed = stackalloc ulong[BucketChecksums.Count];
        Span<ulong> left = stackalloc ulong[BucketChecksums.Count];
        differing = 0;
        if (!BucketChecksums.TryRead(ref source, present) || !BucketChecksums.TryRead(ref source, failed)
            || !BucketChecksums.TryRead(ref source, left))
        {
            return false;
        }

        // A node lists a gone member either as failed or as left. If both nodes have the same failed members,
        // or the same left ones, none is in dispute.
        ulong disputed = (_failed.Used & BucketChecksums.UsedIn(left)) | (_left.Used & BucketChecksums.UsedIn(failed));
        differing = _present.Differing(present)
            | (disputed & _failed.Differing(failed) & _left.Differing(left));
        return true;
    }

    public bool IsSameAs(IntentChecksums other) => _present.Differing(other._present.All) == 0
        && _failed.Differing(other._failed.All) == 0 && _left.Differing(other._left.All) == 0;

    private static ulong HashOf(ByteString name, MemberStatus status, ulong statusTime)
    {
        if (status is MemberStatus.Failed or MemberStatus.Left)
        {
            return BucketChecksums.HashOf(name.Span);
        }

        Span<byte> time = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(time, statusTime);
        return BucketChecksums.HashOf(name.Span, time);
    }

    private BucketChecksums SumsOf(MemberStatus status) => status switch
    {
        MemberStatus.Failed => _failed,
        MemberStatus.Left => _left,
        _ => _present,
    };
}
