using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Rpc;

/// <summary>A client that is too slow for its records has the right members in the end.</summary>
public sealed class RpcLateEventTests
{
    private readonly FakeAgent _agent = new();
    private readonly FakeOutput _output = new();
    private readonly RpcSession _session;

    public RpcLateEventTests()
    {
        _session = new(_agent, _output, new TokenGuard());
        Send("handshake", 1, static output => output.Record(new HandshakeRequest(1)));
    }

    [Fact]
    public void Member_events_wait_merged_until_there_is_room()
    {
        OpenStream(2, "*");
        Stall();
        Deliver(SerfEventKind.MemberLeave, "a");
        Deliver(SerfEventKind.MemberJoin, "a");
        Deliver(SerfEventKind.MemberFailed, "b");
        Assert.Equal(0, _agent.DroppedRecordCount);
        Deliver(SerfEventKind.MemberUpdate, "a");
        _session.Deliver(new UserEvent(3, ByteString.FromText("lost"), null, false), default);
        Assert.Equal(2, _agent.DroppedRecordCount);
        Assert.False(_session.SendLate(default));
        Assert.Empty(_output.Units);

        _output.PendingRecordCount = 0;
        Assert.True(_session.SendLate(default));
        Assert.True(_session.SendLate(default));
        Assert.Equal(["2 member-failed b", "2 member-leave a", "2 member-join a"], Told());
    }

    [Fact]
    public void What_comes_when_there_is_room_again_does_not_overtake_them()
    {
        OpenStream(2, "member-join,user");
        OpenStream(3, "member-leave");
        Stall();
        Deliver(SerfEventKind.MemberLeave, "a");
        Deliver(SerfEventKind.MemberJoin, "a");
        _output.PendingRecordCount = 0;
        _session.Deliver(new UserEvent(3, ByteString.FromText("u"), null, false), default);
        Assert.Equal(["3 member-leave a", "2 member-join a", "2 user "], Told());
    }

    [Fact]
    public void Nothing_waits_that_no_stream_asked_for_or_of_which_the_stream_was_stopped()
    {
        OpenStream(2, "member-join");
        Stall();
        Deliver(SerfEventKind.MemberLeave, "a");
        Assert.True(_session.SendLate(default));
        Deliver(SerfEventKind.MemberJoin, "a");
        Assert.False(_session.SendLate(default));
        Send("stop", 3, output => output.Record(new StopRequest(2)));
        Assert.True(_session.SendLate(default));
    }

    [Fact]
    public void Dropped_events_become_one_gap_before_the_next_event_if_the_stream_asks()
    {
        OpenStream(2, "user");
        OpenStreamWithGaps(3, "user");
        OpenStreamWithGaps(4, "user:other");
        Stall();
        _output.PendingRecordCount *= 2;
        _session.Deliver(new UserEvent(3, ByteString.FromText("u"), null, false), default);
        _session.Deliver(new UserEvent(4, ByteString.FromText("u"), null, false), default);
        Assert.False(_session.SendLate(default));
        _output.PendingRecordCount = 0;
        _session.Deliver(new UserEvent(5, ByteString.FromText("u"), null, false), default);
        Assert.Equal(["3 gap ", "2 user ", "3 user "], Told());
    }

    [Fact]
    public void A_loss_of_the_node_is_a_gap_for_the_streams_of_user_events_that_ask()
    {
        OpenStream(2, "*");
        OpenStreamWithGaps(3, "user:a");
        OpenStreamWithGaps(4, "member-join,query");
        OpenStreamWithGaps(5, "*");
        _output.Units.Clear();
        _session.DeliverGap(default);
        Assert.Equal(["3 gap ", "5 gap "], Told());

        Stall();
        _output.PendingRecordCount *= 2;
        _session.DeliverGap(default);
        Assert.Empty(_output.Units);
        _output.PendingRecordCount = 0;
        Assert.True(_session.SendLate(default));
        Assert.Equal(["3 gap ", "5 gap "], Told());
    }

    private void OpenStreamWithGaps(ulong sequence, string filters) => Send(
        "stream", sequence, output => output.Record(new StreamRequest(ByteString.FromText(filters), WantsGaps: true)));

    private void Stall()
    {
        _output.Units.Clear();
        _output.PendingSize = Limits.RpcStreamSizeKept;
        _output.PendingRecordCount = 2 * RpcSession.StreamDepthMax;
    }

    private void Deliver(SerfEventKind kind, string name) => _session.Deliver(
        new MemberEvent(
            kind, [new MemberInfo(ByteString.FromText(name), default, Tags.Empty, MemberStatus.Alive, default)]),
        default);

    private List<string> Told() => [.. _output.Units.Select(unit =>
    {
        string text = Values.Text(unit);
        string member = text.Contains("'Members'", StringComparison.Ordinal) ? Part(text, "'Name':'", '\'') : "";
        return $"{Part(text, "'Seq':", '}')} {Part(text, "'Event':'", '\'')} {member}";
    })];

    private static string Part(string text, string mark, char end) => text.Split(mark)[1].Split(end)[0];

    private void OpenStream(ulong sequence, string filters) =>
        Send("stream", sequence, output => output.Record(new StreamRequest(ByteString.FromText(filters))));

    private void Send(string command, ulong sequence, Action<RpcBuffer> body)
    {
        using RpcBuffer request = new();
        request.Record(new RequestHeader(ByteString.FromText(command), sequence));
        body(request);
        _session.Receive(request.Written, default);
    }
}
