using System;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Files;

/// <summary>Sends pieces to the members that ask for them (<c>docs/protocol/files.md#fetching</c>).</summary>
/// <param name="store">Null if the node keeps no files.</param>
internal sealed class PieceServer(NodeContext node, FileStore? store)
{
    // The origin sends one and a half copies and this much, so that it alone serves a small file.
    private const int OriginAllowance = 512 * 1024;

    // After this pause, a request begins a new transfer.
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(10);

    private readonly SendingSlots _slots = new();

    /// <summary>The bytes of all pieces that were sent.</summary>
    public long SentSize { get; private set; }

    /// <param name="roundTrip">To the requester; zero if it is not known.</param>
    public void Handle(PieceRequest request, StreamCall call, TimeSpan roundTrip, Instant now)
    {
        if (call.IsClosed || store?.Find(request.Id) is not { } set)
        {
            Respond(call, PieceStatus.NotFetching);
            return;
        }

        store.CheckIfDue(set, now);
        if (now > set.ServedAt + _pause)
        {
            Array.Clear(set.SentCounts);
            set.SentSize = 0;
        }

        bool isForManifest = request.Wanted.Length == 0;
        int piece = set.OfferedManifest is null ? -1 : isForManifest ? 0 : Choose(set, request);
        if (piece < 0 || (!isForManifest && request.Start >= set.Manifest!.PieceAt(piece).Size))
        {
            Respond(call, IsGrowing(set) ? PieceStatus.NothingYet : PieceStatus.NotFetching);
            return;
        }

        SendingSlots.Peer peer = _slots.PeerAt(call.Peer, roundTrip, now);
        SendingSlots.Slot? slot = isForManifest ? null : _slots.FindBegun(peer, set, piece, request.Start);
        bool isRefused = !isForManifest && set.IsOrigin
            && ((slot is null && !request.Insists && HasSentItsShare(set, piece))
                || (_slots.IsOtherAhead(peer, set, piece, request.Start, now) && !peer.TryUseFreePath(now)));
        if (!isRefused && (slot ?? _slots.TryTake(peer, now, roundTrip)) is { } taken)
        {
            set.ServedAt = taken.AskedAt = now;
            Send(set, isForManifest ? null : piece, request, call, taken);
            return;
        }

        if (slot is not null)
        {
            _slots.Abandon(slot);
        }

        call.OnClosed = () => node.Later(at => _slots.RecordBusy(peer, now, at));
        Respond(call, PieceStatus.Busy);
    }

    // Nodes that all search for the lost files of a kept version or a job must not wait for each other.
    private static bool IsGrowing(FileSet set) => set.Checking is not null
        || set.Claims.Exists(one => one.IsWaiting
            && (set.OfferedManifest is not null || one is { Event.Marks.Keep: null, IsForJobCopy: false }));

    private static bool HasSentItsShare(FileSet set, int piece) =>
        set.IsOrigin && set.SentCounts[piece] > 0 && set.SentSize >= (set.Size * 3 / 2) + OriginAllowance;

    private static void Respond(StreamCall call, PieceStatus status)
    {
        using ByteBuffer message = new();
        new PieceResponse(status).Write(message);
        call.Respond(message.Written);
    }

    /// <returns>The wanted piece that was sent least often; -1 if the set has none.</returns>
    private int Choose(FileSet set, PieceRequest request)
    {
        int count = request.Wanted.Length * 8;
        int start = node.Random.Next(count);
        int best = -1;
        for (int step = 0; step < count; step++)
        {
            int piece = request.Lane + ((start + step) % count * PieceRequest.LaneCount);
            bool isBetter =
                request.Wants(piece) && set.Has(piece) && (best < 0 || set.SentCounts[piece] < set.SentCounts[best]);
            best = isBetter ? piece : best;
        }

        return best;
    }

    /// <param name="piece">Null for the manifest.</param>
    private void Send(FileSet set, int? piece, PieceRequest request, StreamCall call, SendingSlots.Slot slot)
    {
        // The response is over when the disk has read the bytes and the requester has received them.
        slot.OpenCount += 2;
        call.OnClosed = EndStep;
        ByteBuffer message = new();
        new PieceResponse(PieceStatus.Piece, piece ?? 0).Write(message);
        if (piece is not { } number)
        {
            message.Write(set.Manifest!.Bytes);
            Finish(isRead: true);
            return;
        }

        FilePiece whole = set.Manifest!.PieceAt(number);
        int rest = whole.Size - request.Start;
        int size = request.PartSize == 0 ? rest : Math.Min(rest, request.PartSize);
        (slot.Set, slot.Piece, slot.Next) = (set, number, size < rest ? request.Start + size : 0);
        slot.SentSize += size;
        set.SentCounts[number] += request.Start == 0 ? 1 : 0;
        set.SentSize += size;
        SentSize += size;
        store!.Read(set, whole with { Offset = whole.Offset + request.Start, Size = size }, message, isRead =>
        {
            if (isRead && size == rest && set.IsPayload && !call.IsClosed)
            {
                call.OnClosed += () => set.DeliveredPieces |= 1U << number;
            }

            Finish(isRead);
        });

        void Finish(bool isRead)
        {
            if (isRead)
            {
                call.Respond(message.Written);
            }
            else
            {
                _slots.Abandon(slot);
                Respond(call, PieceStatus.NotFetching);
            }

            message.Dispose();
            EndStep();
        }

        void EndStep() => node.Later(now => _slots.EndStep(slot, now));
    }
}
