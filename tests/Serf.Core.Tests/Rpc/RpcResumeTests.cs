using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Codec;
using Xunit;

namespace Serf.Core.Tests.Rpc;

/// <summary>Streams that are resumed get each event once, and a gap only for events that are gone.</summary>
public sealed class RpcResumeTests
{
    private readonly FakeStore _store = new();
    private FakeOutput _output = new();
    private RpcSession? _session;
    private byte[]? _position;
    private bool _resumes;

    [Fact]
    public void Missed_events_come_in_order_before_those_that_arrive_meanwhile()
    {
        Add("before");
        Connect();
        Add("a");
        Disconnect("a");
        Add("b", "c", "d");
        Connect();
        Add("e");
        Disconnect("b", "c", "d", "e");
        Connect();
        Disconnect();
    }

    [Fact]
    public void A_slow_client_is_sent_nothing_and_loses_nothing()
    {
        Connect();
        Assert.Empty(Received());
        _output.PendingSize = Limits.RpcPendingSizeMax + 1;
        Add("a", "b", "c");
        Assert.False(_session!.SendLate(default));
        Assert.Empty(_store.Reads);
        Assert.Empty(_output.Units);

        _output.PendingSize = 0;
        Assert.True(_session.SendLate(default));
        Disconnect("a", "b", "c");
    }

    [Theory]
    [InlineData(0, "b c d e")]
    [InlineData(3, "d e")]
    public void A_plain_stream_that_runs_out_of_room_goes_on_from_the_store(int start, string expected)
    {
        Connect(resumes: false);
        Add("a");
        Assert.Equal(["a"], Received());
        _output.PendingSize = Limits.RpcPendingSizeMax + 1;
        Add("b", "c", "d");
        Assert.Empty(Received());

        _store.Start = start;
        _output.PendingSize = 0;
        Assert.True(_session!.SendLate(default));
        Add("e");
        Disconnect(expected.Split(' '));
    }

    [Fact]
    public void An_event_that_was_held_for_coalescing_is_not_lost_and_a_replaced_one_is_not_sent()
    {
        Connect();
        _session!.Merging(_store.Add("x"));
        _session.Merging(_store.Add("x"));
        Add("a");
        Disconnect("a");
        Connect();
        Assert.Equal(["x"], Received());
        _session.Deliver(_store.Events[1], default);

        UserEvent held = _store.Add("y");
        _session.Merging(held);
        Add("b");
        _session.Deliver(held, default);
        Disconnect("b", "y");
        Connect();
        Disconnect();
    }

    [Theory]
    [InlineData(1, "b c")]
    [InlineData(2, "gap c")]
    [InlineData(3, "gap")]
    public void Only_dropped_events_that_the_client_lacks_are_a_gap(int start, string expected)
    {
        Connect();
        Add("a");
        Disconnect("a");
        Add("b", "c");
        _store.Start = start;
        Connect();
        Disconnect(expected.Split(' '));
        Connect();
        Disconnect();
    }

    [Fact]
    public void A_loss_of_the_node_is_one_gap_also_for_a_client_that_was_away()
    {
        Connect();
        Add("a");
        _store.Epoch++;
        _session!.DeliverGap(default);
        Disconnect("a", "gap");
        Add("b");
        _store.Epoch++;
        Connect();
        Disconnect("gap", "b");
        Connect();
        Disconnect();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void Other_events_at_the_same_positions_are_a_gap(int count)
    {
        Connect();
        Add("a");
        Disconnect("a");
        _store.Events.Clear();
        Add([.. Enumerable.Repeat("other", count)]);
        Connect();
        Add("new");
        Disconnect("gap", "new");
    }

    [Fact]
    public void A_position_without_an_event_is_valid_only_in_its_store()
    {
        Connect();
        Disconnect();
        _store.Epoch++;
        Add("other");
        Connect();
        Disconnect("gap");
    }

    [Theory]
    [InlineData("01")]
    [InlineData("02" + "0000000000000001" + "0000000000000000" + "0000000000000000")]
    [InlineData("01" + "0000000000000001" + "0000000000000001" + "0000000000000000" + "0000000000000001")]
    public void An_invalid_position_is_a_gap(string hex)
    {
        Add("old");
        _position = Convert.FromHexString(hex);
        Connect();
        Add("new");
        Disconnect("gap", "new");
    }

    [Fact]
    public void Missed_events_are_checked_for_signatures()
    {
        Connect();
        Disconnect();
        Add("unsigned", "a");
        Connect();
        Disconnect("a");
    }

    private void Add(params string[] names)
    {
        foreach (string name in names)
        {
            UserEvent added = _store.Add(name);
            _session?.Deliver(added, default);
        }
    }

    private void Connect(bool resumes = true)
    {
        _resumes = resumes;
        _output = new FakeOutput();
        _session = new(new FakeAgent { StoredEvents = _store }, _output, new TokenGuard());
        using RpcClientProtocol client = new();
        client.Send(RpcCommands.Handshake, new(1));
        client.Send(RpcCommands.Stream, new(ByteString.FromText("user"), Resumes: resumes, Position: _position));
        _session.Receive(client.Outgoing, default);
        _output.Units.RemoveRange(0, 2);
    }

    private void Disconnect(params string[] expected)
    {
        Assert.Equal(expected, Received());
        _session!.Closed();
        _session = null;
    }

    private List<string> Received()
    {
        while (_store.Reads.TryDequeue(out Action? read))
        {
            read();
        }

        List<string> names = [];
        foreach (byte[] unit in _output.Units)
        {
            Assert.Equal(ReadStatus.Ok, WireCodec.Read(unit.AsSpan(Values.SizeOfFirst(unit)), out ReceivedEvent one));
            Assert.Equal(_resumes, one.Position is not null);
            _position = one.Position;
            names.Add(one.Kind == "user" ? one.Name.ToString() : one.Kind);
        }

        _output.Units.Clear();
        return names.FindAll(static name => name != RpcNames.Position);
    }

    private sealed class FakeStore : IStoredEvents
    {
        public List<UserEvent> Events { get; } = [];

        public Queue<Action> Reads { get; } = [];

        public int Start { get; set; }

        public ulong End => (ulong)Events.Count;

        public ulong LastHash => Events.Count == 0 ? 0 : Events[^1].Id.Mixed;

        public ulong Epoch { get; set; } = 1;

        public UserEvent Add(string name)
        {
            Events.Add(new UserEvent(End + 1, ByteString.FromText(name), null, false) { Position = End });
            return Events[^1];
        }

        public void Read(ulong position, Action<IReadOnlyList<UserEvent>, ulong, ulong> read) => Reads.Enqueue(() =>
        {
            int first = Math.Max((int)position, Start);
            List<UserEvent> chunk = [.. Events.Skip(first).Take(2)];
            read(chunk, (ulong)(first + chunk.Count), (ulong)first - position);
        });

        public void Review(UserEvent userEvent) =>
            userEvent.Admission = userEvent.Name.ToString() == "unsigned" ? new Admission(null, "not signed") : null;
    }
}
