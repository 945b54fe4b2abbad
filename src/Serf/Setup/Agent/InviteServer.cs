using System;
using System.Collections.Generic;
using Serf.Host;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Setup.Formats;
using Serf.Wire.Codec;

namespace Serf.Setup.Agent;

/// <summary>
/// Serves the requests of invited nodes, which come on the gossip port without the gossip key
/// (<c>docs/protocol/invites.md#exchange</c>). The limits and the timeout of gossip streams apply. Node thread.
/// </summary>
internal sealed class InviteServer(InviteRegistry registry, NodeMailbox mailbox) : IStreamOwner
{
    // Each request costs public-key cryptography on the node's thread, and whoever has seen one can repeat it.
    private const int RequestsPerSecondMax = 100;

    // Responses that wait for the disk.
    private const int WaitingCountMax = 256;
    private const int DialCountMax = 64;

    private readonly RateLimiter _requests = new(RequestsPerSecondMax);
    private readonly List<StreamDriver> _dials = [];
    private int _waitingCount;

    /// <inheritdoc cref="NodeEffects.Intercept"/>
    public StreamReceiver? Intercept(byte first, Action<byte[], Instant> close)
    {
        if (first != InviteFrame.Request || registry.IsEmpty)
        {
            return null;
        }

        byte[]? received = [];
        return (bytes, now) =>
        {
            if (received is null)
            {
                return;
            }

            received = [.. received, .. bytes[..Math.Min(bytes.Length, InviteFrame.RequestSizeMax)]];
            ReadStatus status = InviteFrame.Read(InviteFrame.Request, received, out ReadOnlySpan<byte> body);
            if (status != ReadStatus.NeedMore)
            {
                received = null;
                Handle(body, close, now);
            }
        };
    }

    void IStreamOwner.Connected(StreamDriver stream, Instant now) => stream.Abort();

    bool IStreamOwner.Received(StreamDriver stream, ReadOnlySpan<byte> bytes, Instant now) => false;

    void IStreamOwner.Ended(StreamDriver stream, Instant now) => stream.Abort();

    void IStreamOwner.Failed(StreamDriver stream, string reason, Instant now) => _dials.Remove(stream);

    private void Handle(ReadOnlySpan<byte> body, Action<byte[], Instant> close, Instant now)
    {
        if (body.Length < BoxKey.Size || registry.Find(body[..BoxKey.Size]) is not { } invite)
        {
            close([], now);
        }
        else if (_waitingCount >= WaitingCountMax || !_requests.TryTake(now))
        {
            close(InviteFrame.Of(InviteFrame.Response, []), now);
        }
        else if (invite.InviterKey.Open(body[BoxKey.Size..], invite.Key) is { } content
            && AdmissionRequest.Read(content) is { } request)
        {
            byte[] nonce = body.Slice(BoxKey.Size, Sodium.NonceSize).ToArray();
            _waitingCount++;
            registry.Admit(
                invite,
                request,
                (response, end) =>
                {
                    _waitingCount--;
                    byte[]? box = invite.InviterKey.Seal(response.ToBytes(nonce), request.Key);
                    close(box is null ? [] : InviteFrame.Of(InviteFrame.Response, box), end);
                    if (response.Refusal.Length == 0)
                    {
                        DialBack(request.Address);
                    }
                },
                now);
        }
        else
        {
            close([], now);
        }
    }

    // Shows the new node that members can reach its TCP port. Nothing is sent.
    private void DialBack(in NodeAddress address)
    {
        _dials.RemoveAll(static dial => dial.IsClosed);
        if (_dials.Count == DialCountMax)
        {
            _dials[0].Abort();
            _dials.RemoveAt(0);
        }

        _dials.Add(StreamDriver.Dial(address, this, mailbox));
    }
}
