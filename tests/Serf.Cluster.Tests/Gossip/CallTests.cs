using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Tests.Store;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Serf.Swim.PushPull;
using Xunit;

namespace Serf.Cluster.Tests.Gossip;

public sealed class CallTests
{
    private static readonly SwimOptions _swim = SwimOptions.Lan with { Compression = false };

    private readonly ClusterWorld _world = new(1);
    private readonly List<PeerOutcome> _outcomes = [];
    private readonly SerfHost _client;
    private readonly SerfHost _server;

    public CallTests()
    {
        _client = _world.Add("client", ClusterWorld.Plain, _swim, store: new MemoryDirectory());
        _server = _world.Add("server", ClusterWorld.Plain, _swim, store: new MemoryDirectory());
        _client.Records = _server.Records = true;
    }

    private int AcceptedCount => _server.Lines.Count(static line => line.Contains("Stream connection", StringComparison.Ordinal));

    [Fact]
    public void A_header_has_the_documented_bytes()
    {
        using ByteBuffer bytes = new();
        new CallHeader(TimeSpan.FromMilliseconds(160), 65536, [0x0101010101010101]).Write(bytes);
        bytes.WriteByte(200);

        Assert.Equal("dea001808004010101010101010101c8", Convert.ToHexStringLower(bytes.Written));
        Assert.Equal([0x0101010101010101UL], CallHeader.Read(bytes.Written[1..], out ReadOnlySpan<byte> request)!.Known);
        Assert.Equal([200], request.ToArray());
        Assert.All(Enumerable.Range(1, bytes.Length - 1), end => Assert.Null(CallHeader.Read(bytes.Written[1..end], out _)));
    }

    [Fact]
    public void Calls_share_a_connection_until_it_has_been_idle_for_a_while()
    {
        Call(thenSeconds: 1);
        Call(thenSeconds: 20);
        Assert.Equal(1, AcceptedCount);

        Call(thenSeconds: 1);
        Assert.Equal(2, AcceptedCount);
        Assert.Equal(3, _outcomes.Count(static outcome => outcome.Response is not null));
        Assert.DoesNotContain(_server.Lines, static line => line.StartsWith("[Err]", StringComparison.Ordinal));
    }

    [Fact]
    public void A_call_is_repeated_if_its_kept_connection_was_being_closed()
    {
        Call(thenSeconds: 1);
        _server.Node.StreamEnded(new StreamId(1), _world.Now);
        Call(thenSeconds: 1);

        Assert.Equal(2, AcceptedCount);
        Assert.Equal([true, true], _outcomes.Select(static outcome => outcome.Response is not null));
    }

    [Fact]
    public void A_receipt_and_the_next_request_may_arrive_together()
    {
        Call(thenSeconds: 1);
        (byte[] request, byte[] receipt) = (_client.SentOnStreams[0], _client.SentOnStreams[1]);
        _server.DropsStreams = true;
        StreamId stream = _server.Node.StreamAccepted(_client.Address, _world.Now);
        _server.Node.StreamReceived(stream, request, _world.Now);
        _world.Run(1);
        _server.Node.StreamReceived(stream, [.. receipt, .. request], _world.Now);
        _world.Run(1);

        Assert.Equal(3, _server.SentOnStreams.Count);
    }

    [Theory]
    [InlineData(2000, true)]
    [InlineData(100, false)]
    public void A_message_may_take_long_but_must_not_trickle(int bytesPerSecond, bool staysOpen)
    {
        _client.DropsStreams = true;
        _client.Node.SendUserMessageStream(_server.Address, new byte[100_000], _world.Now, static _ => { });
        _world.Run(1);
        StreamId stream = _server.Node.StreamAccepted(_client.Address, _world.Now);
        foreach (byte[] bytes in _client.SentOnStreams[0].Chunk(bytesPerSecond).Take(30))
        {
            _server.Node.StreamReceived(stream, bytes, _world.Now);
            _world.Run(1);
        }

        Assert.Equal(staysOpen, _server.Node.IsConnected(stream));
    }

    [Fact]
    public void A_transfer_that_keeps_failing_is_logged_less_and_less_often()
    {
        _client.Join([_server]);
        _world.Run(5);
        _server.DropsMessage = StoreTraffic.IsPiece;
        _world.Net.PacketPasses = (_, to) => to != _client;
        _server.BeginEvent("missed", "");
        _world.Run(3);
        _world.Net.PacketPasses = (_, _) => true;
        _world.Run(400);

        const string Start = "[Warn] serf: Fetching events from server has failed ";
        Assert.Equal(
            ["3", "6", "12"],
            _client.Lines.Where(static line => line.StartsWith(Start, StringComparison.Ordinal))
                .Select(static line => line[Start.Length..].Split(' ')[0]).Take(3));
    }

    private void Call(double thenSeconds)
    {
        using ByteBuffer message = new();
        CallHeader.Plain.Write(message);
        new PieceRequest(ByteString.Copy(new byte[32]), Insists: false, Lane: 0, []).Write(message);
        OutgoingCall call = new(message.Written.ToArray(), TimeSpan.FromSeconds(3), default, _outcomes.Add);
        Assert.True(_client.Node.Call(_server.Address, call, _world.Now));
        _world.Run(thenSeconds);
    }
}
