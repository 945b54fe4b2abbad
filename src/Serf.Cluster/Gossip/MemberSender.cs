using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Gossip;

/// <summary>A request or response that only members with Serf.Native understand.</summary>
internal interface IMemberMessage
{
    /// <summary>
    /// Its packet carries a checksum. One wrong bit could change a vote, or end a job that no node has run.
    /// </summary>
    bool HasChecksum => true;

    /// <summary>Writes the whole message, with its type.</summary>
    /// <param name="from">The name of this node.</param>
    void Write(ReadOnlySpan<byte> from, ByteBuffer output);
}

/// <summary>How one attempt of a request travels.</summary>
internal enum RequestRoute : byte
{
    /// <summary>The retry budget is used up. The attempt counts as lost.</summary>
    None,
    Packet,

    /// <summary>No packet comes back from the member.</summary>
    PacketAndStream,
}

/// <summary>
/// Sends the messages of results, the work queue and <c>serf once</c> to one member: in a packet, over TCP, or
/// back to this node. A message may get lost, so the caller repeats its requests.
/// </summary>
/// <param name="loopback">
/// Receives the messages to this node itself, when no other call is in progress. Null if there are none.
/// </param>
internal sealed class MemberSender(
    NodeContext node, PeerClient peers, Action<IMemberMessage, ClusterMember, Instant>? loopback = null)
{
    /// <summary>Leaves room for the checksum, the label and encryption in a packet of 1,400 bytes.</summary>
    public const int PacketSizeMax = 1300;

    private readonly List<OpenCall> _calls = [];

    /// <summary>Sends a message in a packet if it fits, and otherwise over TCP.</summary>
    /// <param name="isStreamed">Uses TCP even if the message fits into a packet.</param>
    public void Send(ClusterMember to, IMemberMessage message, Instant now, bool isStreamed = false)
    {
        if ((isStreamed && to.Name != node.Name) || !TrySendPacket(to, message))
        {
            _ = TryStream(to, message, now, static (_, _) => { });
        }
    }

    /// <summary>Asks the request policy how a request may be sent.</summary>
    /// <param name="attempt">How often it was sent before.</param>
    public RequestRoute RouteTo(ClusterMember to, int attempt, Instant now)
    {
        if (!MaySend(to, attempt, now))
        {
            return RequestRoute.None;
        }

        return attempt > 0 && NeedsStream(to, now) ? RequestRoute.PacketAndStream : RequestRoute.Packet;
    }

    /// <summary>Whether the retry budget allows an attempt in a packet.</summary>
    public bool MaySend(ClusterMember to, int attempt, Instant now)
    {
        if (to.Name == node.Name)
        {
            return true;
        }

        if (!node.Requests.MaySend(attempt, now))
        {
            return false;
        }

        // One lost packet is no reason to ask.
        if (attempt > 1)
        {
            Ping(to, now);
        }

        return true;
    }

    /// <summary>Finds out whether a member that does not respond is silent.</summary>
    public void Ping(ClusterMember to, Instant now)
    {
        if (node.Requests.NeedsPing(to.Address, now) && node.Requests.MayRepair(now))
        {
            _ = node.Swim.Ping(to.Name.Span, to.Address, now, static _ => { });
        }
    }

    /// <summary>No packet comes back from the member. The caller may open a connection, which is paid for.</summary>
    public bool NeedsStream(ClusterMember to, Instant now) =>
        node.Requests.IsSilent(to.Address, now) && node.Requests.MayDial(now);

    /// <summary>
    /// Also sends a request as a call while no packet comes back from the member. That gets it as an
    /// <see cref="IncomingCall"/>. The response reaches its part like any other message.
    /// </summary>
    /// <param name="token">Identifies the request. Only one call is open for each token and member.</param>
    public void CallIfSilent(ClusterMember to, IMemberMessage request, ulong token, Instant now)
    {
        if (!to.Release.IsSupported || _calls.Exists(one => one.To == to && one.Token == token)
            || !NeedsStream(to, now))
        {
            return;
        }

        using ByteBuffer bytes = new();
        request.Write(node.Name.Span, bytes);
        OpenCall call = new(to, token);
        if (peers.Call(to, bytes.Written, now, End))
        {
            _calls.Add(call);
        }

        void End(PeerOutcome outcome, Instant at)
        {
            _calls.Remove(call);
            using ByteBuffer? response = outcome.Response;
            if (response is not null)
            {
                node.Swim.Dispatch(response.Written, at);
            }
        }
    }

    /// <summary>Sends a message of a type that is always short.</summary>
    public void SendPacket(ClusterMember to, IMemberMessage message) => _ = TrySendPacket(to, message, int.MaxValue);

    /// <returns>False if the message is too long. No message to this node itself is.</returns>
    public bool TrySendPacket(ClusterMember to, IMemberMessage message, int sizeMax = PacketSizeMax)
    {
        if (to.Name == node.Name)
        {
            LoopBack(to, message);
            return true;
        }

        ByteBuffer bytes = node.Scratch;
        bytes.Clear();
        message.Write(node.Name.Span, bytes);
        if (bytes.Length > sizeMax)
        {
            return false;
        }

        // These messages consist mostly of hashes and tokens, which do not compress.
        node.Swim.SendUserMessage(to.Address, bytes.Written, message.HasChecksum, compresses: false);
        return true;
    }

    /// <summary>Sends a message over TCP.</summary>
    /// <returns>False if no connection was opened; <paramref name="onCompleted"/> is not called then.</returns>
    public bool TryStream(
        ClusterMember to, IMemberMessage message, Instant now, Action<PeerOutcome, Instant> onCompleted)
    {
        using ByteBuffer bytes = new();
        message.Write(node.Name.Span, bytes);
        return peers.Send(to.Address, bytes.Written, now, onCompleted) != StreamId.None;
    }

    private void LoopBack(ClusterMember self, IMemberMessage message) =>
        node.Later(now => loopback?.Invoke(message, self, now));

    private sealed class OpenCall(ClusterMember to, ulong token)
    {
        public ClusterMember To => to;

        public ulong Token => token;
    }
}
