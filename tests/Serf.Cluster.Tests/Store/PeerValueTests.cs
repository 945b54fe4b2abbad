using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Framing;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>Whatever the event store of a peer sends, the node works on, and so does its next start.</summary>
public class PeerValueTests
{
    private const ulong Impossible = Limits.LamportTimeMax;

    private static readonly SerfOptions _options = ClusterWorld.Plain;
    private static readonly SwimOptions _swim = SwimOptions.Lan with { Compression = false };

    private readonly ClusterWorld _world = new(71);
    private readonly MemoryDirectory _folder = new();

    [Theory]
    [InlineData(Impossible, 10, "Refusing a message with Lamport time 9223372036854775808")]
    [InlineData(ulong.MaxValue, 10, "Refusing a message with Lamport time 18446744073709551615")]
    [InlineData(Impossible - 1, 10, "Refusing a message with Lamport time 9223372036854775807")]
    [InlineData(1UL << 50, 10, "Refusing a message with Lamport time 1125899906842624")]
    [InlineData(1000UL, 9300, "Refusing a user event of 9303 bytes")]
    [InlineData(1000UL, 65500, "Refusing a user event of 65503 bytes")]
    public void An_impossible_event_of_a_peer_is_refused_and_the_others_are_taken(ulong time, int size, string refusal)
    {
        SerfHost peer = _world.Add("n0", _options, _swim, store: new MemoryDirectory());
        SerfHost node = _world.Add("n1", _options, _swim, store: _folder);
        node.Join([peer]);
        _world.Run(6);
        _world.Kill(node);
        peer.BeginEvent("missed", "");
        _world.Run(2);
        peer.DropsMessage = StoreTraffic.IsPiece;
        node = _world.Add("n1", _options, _swim, node.Address, store: _folder);
        node.Records = true;
        node.Join([peer]);
        for (int round = 0; round < 100; round++)
        {
            _world.Run(0.05);
            Answer(node, Event(3, "one", 10), Event(time, "bad", size), Event(4, "two", 10));
        }

        Assert.Equal(["one", "two"], UserEvents(node));
        if (time < Impossible)
        {
            Assert.Contains(node.Lines, line => line.Contains(refusal, StringComparison.Ordinal));
        }

        // The next start opens the same store.
        _world.Kill(node);
        peer.DropsMessage = null;
        node = _world.Add("n1", _options, _swim, node.Address, store: _folder);
        node.Join([peer]);
        _world.Run(10);
        peer.BeginEvent("later", "");
        _world.Run(5);
        Assert.Contains("later", UserEvents(node));
        Assert.InRange(node.Serf.ClockTimes.Event, 1UL, 100UL);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_store_that_holds_an_impossible_event_opens_and_the_node_works_on(bool isPacked)
    {
        UserEvent[] events = [Event(1, "one", 5), Event(2, "two", 5), Event(Impossible + 7, "bad", 5)];
        using ByteBuffer records = new();
        StoreSegment segment = new(0, isPacked: false);
        foreach (UserEvent userEvent in events)
        {
            int start = records.Length;
            EventRecord.Write(userEvent, 1_800_000_000_000, records);
            segment.Add(StoreRecord.First(records.Written[start..]), new RecordContent(userEvent.Id, 1_800_000_000_000, IsEvent: true));
        }

        byte[] content = records.Written.ToArray();
        if (isPacked)
        {
            // As a released program has packed it.
            StoreSegment packed = new(0, isPacked: true) { TimeMax = Impossible + 7, NewestAt = segment.NewestAt };
            records.Clear();
            int size = Lz4Block.Pack(content, records);
            packed.AddPacked(segment.Chunks[0] with { Size = size }, events.Length);
            foreach (StoreSegment.BlockPart part in segment.Parts)
            {
                packed.AddPart(part.Chunk, part.Block, part.Sum);
            }

            Assert.True(SegmentPacker.TryWriteTable(packed, records));
            content = records.Written.ToArray();
        }

        _folder.Files[StoreSegment.NameOf(0, isPacked)] = content;
        _folder.Files["head"] = "serf event store 1\nnode 6e31\nfloor 0\nstart 0\nfinished 9223372036854775816\n"u8.ToArray();
        SerfHost node = _world.Add("n1", _options, _swim, store: _folder);
        _world.Run(6);
        node.BeginEvent("later", "");
        _world.Run(1);
        Assert.Equal(["later"], UserEvents(node));
        Assert.InRange(node.Serf.ClockTimes.Event, 3UL, 2000UL);
        List<UserEvent> read = [];
        List<string> names = [];
        for (ulong position = 0; position < node.Store!.End;)
        {
            node.Store.Read(ref position, read);
            names.AddRange(read.Select(one => one.Name.ToString()));
        }

        Assert.Equal(["one", "two", "later"], names);
    }

    [Theory]
    [InlineData(Impossible, 0, 0)]
    [InlineData(0, ulong.MaxValue, 0)]
    [InlineData(0, 0, Impossible)]
    [InlineData(1UL << 50, 0, 0)]
    public void A_summary_with_impossible_times_is_refused(ulong floor, ulong since, ulong time)
    {
        SerfHost node = _world.Add("n1", _options, _swim, store: _folder);
        StoreDigest digest = new() { Node = ByteString.FromText("n0"), Floor = floor };
        digest.Lineages.Add(new StoreLineage(7, since));
        digest.Sums.Add((BlockChecksums.BlockOf(time), 99));
        using ByteBuffer summary = new();
        digest.Write(summary);
        SerfPushPull state = new() { LamportTime = 5, EventTime = 5, QueryTime = 5, Store = summary.Written };
        byte[] message = new byte[WireCodec.SizeOf(state)];
        WireCodec.Write(state, message);
        ((ISwimObserver)node.Serf).MergeRemoteState(message, join: true, StreamId.None, _world.Now);
        _world.Run(10);
        Assert.Contains(node.Lines, line => line.Contains("Refusing a message with Lamport", StringComparison.Ordinal));
        Assert.DoesNotContain(node.Store!.Lineages, one => one.Id == 7);
        node.BeginEvent("later", "");
        _world.Run(1);
        Assert.Equal(["later"], UserEvents(node));
        Assert.DoesNotContain(node.Serf.Losses(), loss => loss.Key == "missed_events");
    }

    private static UserEvent Event(ulong time, string name, int size) =>
        new(time, ByteString.FromText(name), new byte[size], coalesce: false);

    private static string[] UserEvents(SerfHost node) =>
        [.. node.Delivered.OfType<UserEvent>().Select(one => one.Name.ToString())];

    private static void Answer(SerfHost node, params UserEvent[] events)
    {
        foreach ((ulong Token, ulong From) request in StoreTraffic.TakeRequests(node))
        {
            using ByteBuffer records = new();
            foreach (UserEvent userEvent in events)
            {
                EventRecord.Write(userEvent, 1_800_000_000_000, records);
            }

            using ByteBuffer piece = new();
            piece.WriteByte((byte)SerfMessageType.StoreResponse);
            StoreResponse.Write(request.Token, ulong.MaxValue, records.Written, piece);
            node.Hear(piece.Written);
        }
    }
}
