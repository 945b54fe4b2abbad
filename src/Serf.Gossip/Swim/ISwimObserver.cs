using System;
using Serf.Primitives;
using Serf.Swim.Gossip;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;

namespace Serf.Swim;

/// <summary>The layer above a <see cref="SwimNode"/>: it gets reports, and is asked for data. All calls come
/// on the node's thread. Spans are valid until a call returns.</summary>
/// <remarks>
/// These calls come in the middle of the node's work. Methods that report news may call the node to begin or
/// send something. Methods that ask for data or report the end of something may only read, except that
/// <see cref="CollectBroadcasts"/> may take messages from queues.
/// </remarks>
internal interface ISwimObserver
{
    /// <summary>Metadata for the next announcement, at most <see cref="Limits.MetaSizeMax"/> bytes.</summary>
    ReadOnlySpan<byte> LocalMeta { get; }

    /// <summary>
    /// A node that was unknown, dead or had left is now alive. The first call is for this node.
    /// </summary>
    void MemberJoined(SwimMember member, Instant now);

    /// <summary>A member, or this node, is dead or has left; see <see cref="SwimMember.State"/>.</summary>
    void MemberGone(SwimMember member, Instant now);

    /// <summary>A living member has new metadata, or this node has a new address.</summary>
    void MemberUpdated(SwimMember member, Instant now);

    /// <summary>An alive claim with another address for a known name was refused.</summary>
    void MemberConflict(SwimMember existing, in NodeAddress claimed, Instant now);

    /// <summary>Returns whether a claim that another node is alive may be accepted.</summary>
    bool AcceptsAlive(
        ReadOnlySpan<byte> name, in NodeAddress address, ReadOnlySpan<byte> meta, NodeVersions versions) =>
        true;

    /// <summary>Judges one record of a state in a join, before any is merged.</summary>
    /// <returns>Null, or the reason why the whole state is refused.</returns>
    string? RejectMerge(
        ReadOnlySpan<byte> name, in NodeAddress address, ReadOnlySpan<byte> meta, MemberState state) => null;

    /// <summary>Judges a peer's whole state of the layer above, before any member is merged.</summary>
    /// <inheritdoc cref="RejectMerge" path="/returns"/>
    string? RejectState(ReadOnlySpan<byte> state) => null;

    /// <summary>A user message has come in a packet or stream.</summary>
    void UserMessage(ReadOnlySpan<byte> message, Instant now);

    /// <summary>The packet or stream has no more user messages.</summary>
    void UserMessagesEnded(Instant now);

    /// <summary>Is offered a user message that has come over a stream, before <see cref="UserMessage"/>.</summary>
    /// <returns>Whether the message is a request, to which the layer above responds later.</returns>
    bool TakesCall(ReadOnlySpan<byte> message, StreamCall call, Instant now) => false;

    /// <summary>Fills a packet from queues of <see cref="SwimNode.CreateQueue"/>. The sum of (length +
    /// <paramref name="overhead"/>) stays within <paramref name="limit"/>.</summary>
    void CollectBroadcasts(GossipTarget target, int overhead, int limit, IBroadcastSink sink);

    /// <summary>Returns whether the member understands the messages of <see cref="SwimNode.CreateTree"/>.</summary>
    bool ReadsTrees(SwimMember member) => false;

    /// <summary>Appends the state of the layer above for a state exchange.</summary>
    void WriteLocalState(bool join, ByteBuffer destination);

    /// <summary>
    /// Merges a peer's state of the layer above, after the members were merged. The state is never empty.
    /// </summary>
    void MergeRemoteState(ReadOnlySpan<byte> state, bool join, StreamId exchange, Instant now);

    /// <summary>
    /// Returns whether a regular state exchange with the member begins with digests
    /// (<c>docs/protocol/gossip.md#exchange-by-difference</c>).
    /// </summary>
    bool ComparesStates(SwimMember member) => false;

    /// <summary>Writes what the peer needs to find the differences in an exchange by difference.</summary>
    /// <param name="state">
    /// Receives a state for <see cref="MergeRemoteState"/>, without anything that the digest covers.
    /// </param>
    void WriteDigest(ByteBuffer state, ByteBuffer digest)
    {
    }

    /// <summary>Compares the digest of a peer with the state of this node.</summary>
    /// <param name="peerState">The state that came with the digest.</param>
    /// <param name="state">Receives the state that the peer lacks.</param>
    /// <param name="wanted">Receives what this node lacks, for <see cref="WriteWantedState"/>.</param>
    /// <returns>False if whole states must be exchanged.</returns>
    bool CompareState(
        ReadOnlySpan<byte> peerState, ReadOnlySpan<byte> digest, ByteBuffer state, ByteBuffer wanted) =>
        false;

    /// <summary>Writes the state that a peer lacks.</summary>
    /// <returns>False if <paramref name="wanted"/> is damaged.</returns>
    bool WriteWantedState(ReadOnlySpan<byte> wanted, ByteBuffer state) => false;

    /// <summary>Writes the payload of an ack to a direct ping.</summary>
    /// <returns>Bytes written, 0 for none.</returns>
    int WriteAckPayload(Span<byte> destination);

    /// <summary>A probed member has answered a direct ping in time.</summary>
    void PingCompleted(SwimMember member, TimeSpan roundTrip, ReadOnlySpan<byte> payload, Instant now);

    /// <summary>What this node says about itself in an ack to a member.</summary>
    NodeHealth HealthFor(SwimMember member) => default;

    /// <summary>Follows <see cref="PingCompleted"/>, with what the member has said about itself.</summary>
    void HealthReported(SwimMember member, TimeSpan roundTrip, NodeHealth health, Instant now)
    {
    }

    /// <summary>A probed member has answered in any way.</summary>
    void ProbeAnswered(Instant now)
    {
    }

    /// <summary>
    /// The last announcement of <see cref="SwimNode.UpdateMeta"/> or <see cref="SwimNode.Leave"/> was sent
    /// often enough, or dropped. An announcement that another call has replaced is not reported.
    /// </summary>
    void AnnouncementFinished()
    {
    }
}

/// <summary>Collects messages for the packet being filled.</summary>
internal interface IBroadcastSink
{
    /// <param name="message">Copied before the call returns.</param>
    void Add(ReadOnlySpan<byte> message);
}
