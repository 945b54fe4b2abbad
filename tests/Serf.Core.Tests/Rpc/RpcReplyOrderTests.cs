using System;
using Serf.Cluster;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Xunit;

namespace Serf.Core.Tests.Rpc;

/// <summary>With a store, an event is answered before its record, and each request is answered once.</summary>
public sealed class RpcReplyOrderTests
{
    private readonly FakeAgent _agent = new() { HoldsEvents = true };
    private readonly FakeOutput _output = new();
    private readonly RpcSession _session;

    public RpcReplyOrderTests()
    {
        _session = new(_agent, _output, new TokenGuard());
        Send("handshake", 1, static output => output.Record(new HandshakeRequest(1)));
        _output.Units.Clear();
    }

    [Fact]
    public void An_event_that_ends_first_does_not_take_the_reply_of_an_earlier_one()
    {
        SendEvent(2, "mail");
        SendEvent(3, "note");

        _agent.EventEnds[1](null);
        _session.Deliver(Own("note", 1), default);
        _agent.EventEnds[0]("no room");

        Assert.Equal("{'Error':'','Seq':3}; {'Error':'no room','Seq':2}", _output.TakeAll());
    }

    [Fact]
    public void Only_the_same_plain_event_is_answered_before_its_end()
    {
        UserEvent job = Own("note", 1);
        job.Origin = job.Origin with { Class = EventClass.Job };
        SendEvent(2, "note");

        _session.Deliver(Own("note", 9), default);
        _session.Deliver(job, default);
        Assert.Empty(_output.Units);

        _session.Deliver(Own("note", 1), default);
        Assert.Equal("{'Error':'','Seq':2}", _output.TakeAll());
        _agent.EventEnds[0](null);
        Assert.Empty(_output.Units);
    }

    private static UserEvent Own(string name, byte payload) =>
        new(1, ByteString.FromText(name), [payload], coalesce: false) { IsOwn = true };

    private void SendEvent(ulong sequence, string name) =>
        Send("event", sequence, output => output.Record(new EventRequest(ByteString.FromText(name), [1], false)));

    private void Send(string command, ulong sequence, Action<RpcBuffer> body)
    {
        using RpcBuffer request = new();
        request.Record(new RequestHeader(ByteString.FromText(command), sequence));
        body(request);
        _session.Receive(request.Written, default);
    }
}
