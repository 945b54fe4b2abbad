using System;
using System.Linq;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Xunit;

namespace Serf.Core.Tests.Rpc;

/// <summary>Large requests take turns for the memory that all clients share.</summary>
public sealed class RpcMemoryTests
{
    private const int ReadSize = 32 * 1024;

    private readonly FakeAgent _agent = new() { HoldsEvents = true };
    private readonly Allowance _bodies = new(Limits.RequestTotalSizeMax);
    private Instant _now;

    [Fact]
    public void A_request_is_not_read_until_an_earlier_one_has_its_answer()
    {
        Client[] clients = Begin(10, 1_000_000);
        Array.ForEach(clients, client => client.Send(_now));
        Assert.Equal(8, _agent.EventEnds.Count);
        Assert.All(clients[8..], static client => Assert.Equal(ReadSize, client.SentSize));

        // A small one needs no turn.
        Begin(1, 9000);
        Assert.Equal(9, _agent.EventEnds.Count);

        _agent.EventEnds[0](null);
        Array.ForEach(clients, client => client.Send(_now));
        Assert.Equal(10, _agent.EventEnds.Count);
        Assert.Equal(ReadSize, clients[9].SentSize);
    }

    [Fact]
    public void A_whole_request_keeps_only_its_own_size()
    {
        Array.ForEach(Begin(100, 50_000), client => client.Send(_now));

        Assert.Equal(100, _agent.EventEnds.Count);
    }

    [Fact]
    public void All_memory_returns_however_the_requests_end()
    {
        Client[] clients = Begin(10, 1_000_000);
        clients[0].Send(_now);
        clients[1].Send(_now);
        _agent.EventEnds[0]("no room");

        Array.ForEach(clients, static client => client.Session.Closed());
        _agent.EventEnds[1](null);

        Assert.True(_bodies.Ask(Limits.RequestTotalSizeMax).IsGranted);
        Assert.False(_bodies.Ask(1).IsGranted);
    }

    [Fact]
    public void A_request_that_stalls_gives_way_only_if_another_one_waits()
    {
        Client[] holders = Begin(7, 1_000_000);
        Pass(TimeSpan.FromMinutes(1), holders);
        Assert.DoesNotContain(holders, static client => client.Output.IsClosed);

        Client waiting = Begin(1, 1_000_000)[0];
        Array.ForEach(holders[1..], client => client.Send(_now, ReadSize));
        Pass(TimeSpan.FromSeconds(9), [waiting, .. holders]);

        Assert.Same(holders[0], Assert.Single(holders, static client => client.Output.IsClosed));
        Assert.Equal($"{{'Error':'{RpcNames.RequestStalled}','Seq':2}}", holders[0].Output.TakeAll());
        Assert.True(waiting.Session.WantsInput);
    }

    [Fact]
    public void A_client_without_the_token_gets_none_of_the_memory()
    {
        _agent.AuthKey = ByteString.FromText("secret");

        Begin(10, 1_000_000);

        Assert.True(_bodies.Ask(Limits.RequestTotalSizeMax).IsGranted);
    }

    private void Pass(TimeSpan time, Client[] clients)
    {
        _now += time;
        Array.ForEach(clients, client => client.Session.Advance(_now));
    }

    /// <summary>Connects clients, and lets the first bytes of an event arrive from each.</summary>
    private Client[] Begin(int count, int payloadSize) => [.. Enumerable.Range(0, count).Select(_ =>
    {
        FakeOutput output = new();
        RpcSession session = new(_agent, output, new TokenGuard()) { Memory = new RequestMemory(_bodies) };
        session.Receive(Request(RpcCommands.Handshake, 1, new HandshakeRequest(1)), _now);
        output.Units.Clear();
        EventRequest request = new(ByteString.FromText("big"), new byte[payloadSize], false);
        Client client = new(session, output, Request(RpcCommands.Event, 2, request));
        client.Send(_now, ReadSize);
        return client;
    })];

    private static byte[] Request<TBody>(RpcCommand command, ulong sequence, TBody body)
        where TBody : struct, Wire.Codec.IRecord
    {
        using ByteBuffer bytes = new();
        RpcWriter.Write(bytes, new RequestHeader(ByteString.FromText($"{command.Name}"), sequence));
        RpcWriter.Write(bytes, body);
        return [.. bytes.Written];
    }

    private sealed record Client(RpcSession Session, FakeOutput Output, byte[] Bytes)
    {
        public int SentSize { get; private set; }

        public void Send(Instant now, int sizeMax = int.MaxValue)
        {
            int end = SentSize + Math.Min(sizeMax, Bytes.Length - SentSize);
            while (Session.WantsInput && SentSize < end)
            {
                int size = Math.Min(ReadSize, end - SentSize);
                Session.Receive(Bytes.AsSpan(SentSize, size), now);
                SentSize += size;
            }
        }
    }
}
