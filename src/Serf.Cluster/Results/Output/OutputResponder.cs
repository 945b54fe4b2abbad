using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Results.Output;

/// <summary>
/// Sends this node's output to members that ask for it (<c>docs/protocol/run.md#output</c>). A request for output that
/// does not exist yet is held until it does. Members ask again, so a request may be forgotten.
/// </summary>
/// <param name="loopback">Receives the responses for this node itself.</param>
internal sealed class OutputResponder(
    NodeContext node, IMemberView members, ResultRouter router, Action<OutputResponse, Instant> loopback)
    : NodePart(node)
{
    /// <summary>Bytes of output in a packet, less the names that it carries.</summary>
    public const int PacketSize = 1100;

    /// <summary>Bytes of output in a response over TCP.</summary>
    public const int StreamSize = 250 * 1024;

    private const int PacketSizeMin = 64;

    // Bytes that are being read or sent. Requests beyond that get no response.
    private const int OpenSizeMax = 16 * StreamSize;

    private readonly List<OutputRequest> _held = [];
    private readonly List<OutputRequest> _due = [];
    private int _openSize;

    public void HandleRequest(OutputRequest request)
    {
        // Only members get responses. Otherwise a forged request could direct them at a victim.
        if (request.IsReminder || members.Find(request.Node.Span) is not { } member)
        {
            return;
        }

        bool isSelf = request.Node == Node.Name;
        int overhead = Node.Name.Length + IndirectMessage.OverheadOf(member, request.Relay);
        int size = isSelf ? StreamSize : Math.Max(PacketSize - overhead, PacketSizeMin);
        if (_openSize + size > OpenSizeMax)
        {
            return;
        }

        _held.RemoveAll(old => old.Token == request.Token && old.Relay == request.Relay);
        _openSize += size;
        Read(request, size, (piece, at) =>
        {
            _openSize -= size;
            if (piece.Size == request.Offset && !request.IsImmediate)
            {
                if (_held.Count >= Limits.RunWatchCountMax)
                {
                    _held.RemoveAt(0);
                }

                _held.Add(request);
            }
            else if (isSelf)
            {
                loopback(new OutputResponse(request.Token, piece, Node.Name), at);
            }
            else
            {
                router.TryRespond(member, request.Relay, new OutputResponse(request.Token, piece), int.MaxValue);
            }
        });
    }

    /// <summary>A request has come over TCP.</summary>
    public void HandleCall(OutputRequest request, StreamCall call)
    {
        // Without room, the response has no bytes. Its reader asks again after a pause.
        int size = _openSize + StreamSize <= OpenSizeMax / 2 && !call.IsClosed ? StreamSize : 0;
        _openSize += size;
        int stepCount = 2;
        call.OnClosed += EndStep;
        Read(request, size, (piece, _) =>
        {
            using ByteBuffer message = new();
            new OutputResponse(request.Token, piece).Write(Node.Name.Span, message);
            call.Respond(message.Written);
            EndStep();
        });

        // The room is free when the read has ended and the call is closed, in either order.
        void EndStep()
        {
            stepCount--;
            if (stepCount == 0)
            {
                _openSize -= size;
            }
        }
    }

    /// <summary>A handler has printed something for the event.</summary>
    public void OnOutput(EventId id, Instant now)
    {
        foreach (OutputRequest request in _held.FindAll(request => request.Id == id))
        {
            _due.Add(request);
            DueAt = Instant.Min(DueAt, now + Node.Random.NextDelay(request.Spread));
        }

        _held.RemoveAll(request => request.Id == id);
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        _due.ForEach(HandleRequest);
        _due.Clear();
    }

    public override void Verify()
    {
        Invariant.Holds(_openSize is >= 0 and <= OpenSizeMax);
        Invariant.Holds(_held.Count <= Limits.RunWatchCountMax);
        Invariant.Holds(!_held.Exists(static request => request.IsImmediate), "a request for the rest is never held");
        Invariant.Holds((_due.Count > 0) == (DueAt != Instant.Never), "a response is due while new output waits");
    }

    private void Read(OutputRequest request, int size, Action<OutputPiece, Instant> found)
    {
        if (Node.Effects.Outputs is { } outputs)
        {
            outputs.Read(request.Id, request.Offset, size, found);
        }
        else
        {
            Node.Later(at => found(default, at));
        }
    }
}
