using System;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Gossip;

/// <summary>
/// Pings, state exchanges and long messages, each to a single peer. When one ends, its callback runs as soon
/// as no other call is in progress.
/// </summary>
internal sealed class PeerClient(NodeContext node)
{
    public PeerTransfers Transfers => field ??= new PeerTransfers(node, this);

    /// <param name="name">Only a node with this name answers.</param>
    /// <param name="isRelayed">As for <see cref="Swim.SwimNode.Ping"/>.</param>
    /// <param name="onCompleted">Called with whether the node answered in time.</param>
    /// <returns>False if no ping was sent; <paramref name="onCompleted"/> is not called then.</returns>
    public bool Ping(
        ByteString name, in NodeAddress address, Instant now, Action<bool, Instant> onCompleted,
        bool isRelayed = false) =>
        node.Swim.Ping(
            name.Span,
            address,
            now,
            roundTrip => node.Later(at => onCompleted(roundTrip is not null, at)),
            isRelayed);

    /// <summary>Joins a peer: both send their whole state.</summary>
    /// <returns><see cref="StreamId.None"/> if the node does not run; <paramref name="onCompleted"/> is not called
    /// then.</returns>
    public StreamId Join(in NodeAddress address, Instant now, Action<PeerOutcome, Instant> onCompleted) =>
        node.Swim.PushPull(address, join: true, now, Later(onCompleted));

    /// <summary>Exchanges states with a member.</summary>
    /// <returns>As <see cref="Join"/>.</returns>
    public StreamId Exchange(in NodeAddress address, Instant now, Action<PeerOutcome, Instant> onCompleted) =>
        node.Swim.PushPull(address, join: false, now, Later(onCompleted));

    /// <summary>Exchanges states with up to <paramref name="count"/> live members.</summary>
    /// <returns>How often <paramref name="onCompleted"/> will be called.</returns>
    public int CompareWithSome(int count, bool isWhole, Instant now, Action<PeerOutcome, Instant> onCompleted) =>
        node.Swim.ExchangeWithSome(count, isWhole, now, Later(onCompleted));

    /// <summary>Sends a message that is too long for a packet.</summary>
    /// <param name="isPacked">The message is compressed already.</param>
    /// <returns>As <see cref="Join"/>.</returns>
    public StreamId Send(
        in NodeAddress address, ReadOnlySpan<byte> message, Instant now,
        Action<PeerOutcome, Instant> onCompleted, bool isPacked = false) =>
        node.Swim.SendUserMessageStream(address, message, now, Later(onCompleted), isPacked);

    /// <summary>Sends a request over a connection, and waits there for the response.</summary>
    /// <param name="onCompleted">Disposes of the response, if there is one.</param>
    /// <param name="workTime">See <see cref="PieceFetch.WorkTime"/>.</param>
    /// <returns>False if no connection was opened; <paramref name="onCompleted"/> is not called then.</returns>
    public bool Call(
        ClusterMember member, ReadOnlySpan<byte> request, Instant now, Action<PeerOutcome, Instant> onCompleted,
        CallHeader? header = null, TimeSpan workTime = default)
    {
        using ByteBuffer message = new();
        header = (header ?? CallHeader.Plain) with { RoundTrip = node.Requests.RoundTripTo(member.Address) };
        header.Write(message);
        message.Write(request);
        TimeSpan timeout = node.Requests.StallTimeoutOf(member.Address);
        OutgoingCall call = new(message.Written.ToArray(), timeout, workTime, Later(onCompleted));
        return node.Swim.Call(member.Address, call, now);
    }

    private Action<PeerOutcome> Later(Action<PeerOutcome, Instant> onCompleted) =>
        outcome => node.Later(now => onCompleted(outcome, now));
}
