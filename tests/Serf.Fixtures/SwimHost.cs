using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Gossip;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Xunit;

namespace Serf.Fixtures;

/// <summary>One node of the world: its effects and its observer, which record what is reported to them.</summary>
internal sealed class SwimHost : WorldHost, ISwimObserver
{
    public SwimHost(SwimWorld world, string name, int number, SwimOptions options)
        : base(
            world,
            options.AdvertiseAddress.IsNone
                ? NodeAddress.FromIPv4(0x0A000000 + (uint)number, 7946)
                : options.AdvertiseAddress)
    {
        Node = new SwimNode(
            options with { Name = ByteString.FromText(
                name), AdvertiseAddress = Address }, this, this, (ulong)number);
    }

    public override SwimNode Node { get; }

    public byte[] Meta { get; set; } = [0x6D];

    public byte[] State { get; set; } = [];

    public List<string> Events { get; } = [];

    public List<string> Messages { get; } = [];

    public List<byte[]> RawMessages { get; } = [];

    public List<string> MergedStates { get; } = [];

    public List<string?> Exchanges { get; } = [];

    public List<TimeSpan?> EndedPings { get; } = [];

    public List<string?> SentMessages { get; } = [];

    /// <summary>A claim about this node is refused.</summary>
    public string? Unwanted { get; set; }

    /// <summary>Where user messages wait; null for none.</summary>
    public GossipQueue? Queue { get; set; }

    /// <summary>Acks carry coordinates then.</summary>
    public bool KnowsSerfNodes { get; set; }

    public int FinishedCount { get; private set; }

    public int PingCount { get; private set; }

    public ReadOnlySpan<byte> LocalMeta => Meta;

    public MemberState? StateOf(string name) => Node.Find(Encoding.UTF8.GetBytes(name))?.State;

    public void MemberJoined(SwimMember member, Instant now) => Events.Add("join " + member.Name);

    public void MemberGone(SwimMember member, Instant now) =>
        Events.Add((member.State == MemberState.Left ? "left " : "dead ") + member.Name);

    public void MemberUpdated(SwimMember member, Instant now) => Events.Add("update " + member.Name);

    public void MemberConflict(SwimMember existing, in NodeAddress claimed, Instant now) =>
        Events.Add(string.Create(CultureInfo.InvariantCulture, $"conflict {existing.Name} {claimed}"));

    public bool AcceptsAlive(
        ReadOnlySpan<byte> name, in NodeAddress address, ReadOnlySpan<byte> meta, NodeVersions versions)
    {
        return Unwanted is null || Encoding.UTF8.GetString(name) != Unwanted;
    }

    public string? RejectMerge(
        ReadOnlySpan<byte> name, in NodeAddress address, ReadOnlySpan<byte> meta, MemberState state)
    {
        string text = Encoding.UTF8.GetString(name);
        return text == Unwanted ? $"{text} at {address} is {state} and unwanted" : null;
    }

    public bool Ping(ReadOnlySpan<byte> name, NodeAddress address) =>
        Node.Ping(name, address, World.Now, EndedPings.Add);

    public StreamId PushPull(NodeAddress address, bool join) =>
        Node.PushPull(address, join, World.Now, outcome => Exchanges.Add(outcome.Error));

    public StreamId SendStream(NodeAddress address, ReadOnlySpan<byte> message) => Node.SendUserMessageStream(
        address, message, World.Now, outcome => SentMessages.Add(outcome.Error));

    public void UserMessagesEnded(Instant now)
    {
    }

    public void UserMessage(ReadOnlySpan<byte> message, Instant now)
    {
        RawMessages.Add(message.ToArray());
        Messages.Add(Encoding.UTF8.GetString(message));
    }

    public void CollectBroadcasts(GossipTarget target, int overhead, int limit, IBroadcastSink sink) =>
        Queue?.Take(target, overhead, limit, partCountMax: 200, sink);

    public void WriteLocalState(bool join, ByteBuffer destination) => destination.Write(State);

    public void MergeRemoteState(ReadOnlySpan<byte> state, bool join, StreamId exchange, Instant now) =>
        MergedStates.Add(Encoding.UTF8.GetString(state) + (join ? " join" : ""));

    public int WriteAckPayload(Span<byte> destination)
    {
        destination[0] = 0x2A;
        return 1;
    }

    public void PingCompleted(SwimMember member, TimeSpan roundTrip, ReadOnlySpan<byte> payload, Instant now)
    {
        Assert.True(payload.Length == 1 || KnowsSerfNodes);
        PingCount++;
    }

    public void AnnouncementFinished() => FinishedCount++;
}
