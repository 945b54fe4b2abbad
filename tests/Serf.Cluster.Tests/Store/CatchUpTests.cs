using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Replication;
using Serf.Cluster.Tests.Snapshot;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>A peer that does not give its events holds up nobody.</summary>
public class CatchUpTests
{
    private static readonly SerfOptions _options = ClusterWorld.Plain;
    private static readonly SwimOptions _swim = SwimOptions.Lan with { Compression = false };

    private readonly ClusterWorld _world = new(51);
    private readonly MemoryDirectory _folder = new();
    private readonly SerfHost _peer;
    private SerfHost _node;

    public CatchUpTests()
    {
        _peer = _world.Add("n0", _options, _swim, store: new MemoryDirectory());
        _node = _world.Add("n1", _options, _swim, store: _folder);
        _node.Join([_peer]);
        _world.Run(6);
    }

    [Fact]
    public void A_peer_whose_answers_lead_no_further_is_given_up()
    {
        _world.Kill(_node);
        for (int number = 0; number < 3000; number++)
        {
            _peer.BeginEvent("missed", $"{number}");
        }

        _world.Run(2);
        BlockPieces();
        _node = _world.Add("n1", _options, _swim, _node.Address, store: _folder);
        _node.Records = true;
        _node.Join([_peer]);
        int count = 0;
        for (int round = 0; round < 200; round++)
        {
            _world.Run(0.05);
            count += AnswerWithoutProgress();
            if (round == 20)
            {
                _peer.BeginEvent("live", "");
            }
        }

        Assert.NotEqual(0, count);
        Assert.Contains("user live", _node.Events);
    }

    [Fact]
    public void The_log_names_another_member_only_if_one_is_asked()
    {
        _world.Net.PacketPasses = (_, to) => to != _node;
        _peer.BeginEvent("missed", "");
        _world.Run(3);
        _world.Net.PacketPasses = (_, _) => true;
        BlockPieces();
        _world.Run(150);
        const string Silent = "[Warn] serf: n0 sends no events";
        const string Another = Silent + ". Asking another member";
        Assert.Equal(
            [Another, Another, Another, Silent, Another],
            _node.Lines.Where(line => line.StartsWith(Silent, StringComparison.Ordinal)).Take(5));
    }

    [Fact]
    public void A_new_node_that_the_cluster_contacts_gets_its_recent_events_and_gives_its_own()
    {
        for (int number = 0; number < 600; number++)
        {
            _peer.BeginEvent("past", $"{number}");
        }

        _world.Run(5);
        SerfHost added = _world.Add("n2", _options, _swim, store: new MemoryDirectory());
        added.BeginEvent("own", "");
        _world.Run(5);
        _peer.Join([added], ignoreOld: true);
        _world.Run(100);
        Assert.Equal([1, 1, 1], _world.Hosts.Select(host => host.CountOf("user own")));
        Assert.Equal(512, added.CountOf("user past"));
        Assert.Equal(600, _node.CountOf("user past"));

        // Each of them can fetch what it misses from the new one.
        _world.Kill(_node);
        _peer.BeginEvent("missed", "");
        _world.Run(5);
        _world.Kill(_peer);
        _node = _world.Add("n1", _options, _swim, _node.Address, store: _folder);
        _node.Join([added]);
        _world.Run(30);
        Assert.Equal(1, _node.CountOf("user missed"));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void What_a_new_member_has_overheard_before_its_join_overtakes_no_missed_event(
        bool hasStore, bool isRestarted)
    {
        // The members still gossip to the address of a machine that is replaced.
        SerfHost replaced = _world.Add("n2", _options, _swim, store: new MemoryDirectory());
        replaced.Join([_peer]);
        _world.Run(6);
        _world.Kill(replaced);
        MemoryDirectory? folder = hasStore ? new() : null;
        SerfHost late = _world.Add("n2", _options, _swim, replaced.Address, store: folder);
        _world.Net.StreamPasses = (_, _) => false;
        _peer.BeginEvent("first", "");
        _world.Run(1);
        _world.Kill(_node);
        _world.Net.PacketPasses = (_, _) => false;
        _peer.BeginEvent("second", "");
        _world.Run(2);
        _world.Net.PacketPasses = (_, _) => true;
        _peer.BeginEvent("third", "");
        _world.Run(1);

        _world.Net.StreamPasses = (_, _) => true;
        late.Join([_peer], ignoreOld: true);
        _world.Run(10);
        Assert.Equal(["user first", "user third"], UserEventsOf(late));
        if (isRestarted)
        {
            _world.Kill(late);
            late = _world.Add("n2", _options, _swim, late.Address, store: folder);
            late.Join([_peer]);
            _world.Run(6);
        }

        _node = _world.Add("n1", _options, _swim, _node.Address, store: _folder);
        _node.Join([late]);
        _world.Run(10);
        Assert.Equal(["user second", "user third"], UserEventsOf(_node));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Long")]
    public void If_no_store_has_all_missed_events_the_one_with_most_is_used(bool hasSnapshot)
    {
        ClusterWorld world = new(55);
        (MemoryDirectory folder, MemorySnapshot? snapshot) = (new(), hasSnapshot ? new("") : null);
        SerfHost AddStore(string name, int size) => world.Add(name, _options with { EventBufferCount = 16 }, _swim,
            store: new MemoryDirectory { Limits = folder.Limits with { SizeMax = size, SegmentSize = 1024 } });
        SerfHost large = AddStore("large", 16 * 1024);
        SerfHost[] small = [.. Enumerable.Range(0, 5).Select(number => AddStore($"small{number}", 8 * 1024))];
        SerfHost node = world.Add("node", _options, _swim, snapshot: snapshot?.Open(), store: folder);
        large.Join([.. small, node]);
        world.Run(6);
        large.BeginEvent("first", "");
        world.Run(3);
        world.Kill(node);
        for (int number = 0; number < 400; number++)
        {
            large.BeginEvent("missed", $"{number}".PadRight(80));
            world.Run(0.05);
        }

        world.Run(3);
        ulong floor = large.Store!.Floor;
        Assert.InRange(floor, 3UL, small.Min(static host => host.Store!.Floor) - 20);
        node = world.Add("node", _options, _swim, node.Address, snapshot?.Open(), folder);
        node.Join([large]);
        world.Run(60);

        Assert.Equal(
            Enumerable.Range((int)floor, 402 - (int)floor),
            node.Delivered.OfType<UserEvent>().Select(static one => (int)one.LamportTime));
        Assert.Equal(floor - 2, node.Serf.LostEventCount);
    }

    [Fact]
    public void Events_that_were_counted_as_lost_are_recovered_when_their_holder_returns()
    {
        ClusterWorld world = new(56);
        SerfOptions options = _options with { ReplaysOnJoin = false };
        (MemoryDirectory holderFolder, MemoryDirectory folder) = (new(), new());
        SerfHost holder = world.Add("holder", options, _swim, store: holderFolder);
        SerfHost node = world.Add("node", options, _swim, store: folder);
        node.Join([holder]);
        world.Run(6);
        holder.BeginEvent("first", "");
        world.Run(3);
        world.Kill(node);
        holder.BeginEvent("missed", "1");
        holder.BeginEvent("missed", "2");
        world.Run(30);
        SerfHost newer = world.Add("newer", options, _swim, store: new MemoryDirectory());
        newer.Join([holder], ignoreOld: true);
        world.Run(6);
        world.Kill(holder);
        world.Run(60);

        node = world.Add("node", options, _swim, node.Address, store: folder);
        node.Join([newer]);
        world.Run(60);
        Assert.Equal((2UL, 0UL), (node.Serf.LostEventCount, node.Serf.RecoveredEventCount));

        world.Add("holder", options, _swim, holder.Address, store: holderFolder).Join([node]);
        world.Run(60);
        Assert.Equal(2, node.CountOf("user missed"));
        Assert.Equal((2UL, 2UL), (node.Serf.LostEventCount, node.Serf.RecoveredEventCount));
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 20)]
    public void Lost_events_are_counted_if_the_node_first_reaches_itself_or_nobody(bool joinsItself, int seconds)
    {
        ClusterWorld world = new(58);
        MemoryDirectory folder = new();
        SerfHost AddStore(string name) => world.Add(name, _options with { EventBufferCount = 16 }, _swim,
            store: new MemoryDirectory { Limits = folder.Limits with { SizeMax = 8 * 1024, SegmentSize = 1024 } });
        SerfHost[] peers = [AddStore("a"), AddStore("b")];
        SerfHost node = world.Add("node", _options, _swim, store: folder);
        peers[0].Join([peers[1], node]);
        world.Run(6);
        peers[0].BeginEvent("first", "");
        world.Run(3);
        world.Kill(node);
        for (int number = 0; number < 300; number++)
        {
            peers[0].BeginEvent("missed", $"{number}".PadRight(80));
            world.Run(0.05);
        }

        world.Run(30);
        node = world.Add("node", _options, _swim, NodeAddress.FromIPv4(0x0A020001, 7946), store: folder);
        node.Join(joinsItself ? [node] : []);
        world.Run(seconds);
        node.Join([peers[0]]);
        world.Run(10);

        Assert.InRange(node.CountOf("user missed"), 1, 299);
        Assert.Equal(300 - node.CountOf("user missed"), (int)node.Serf.LostEventCount);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_sender_that_restarts_and_sends_before_it_rejoins_does_not_overtake_itself(bool isDefault)
    {
        ClusterWorld world = new(57);
        MemoryDirectory NewFolder() => new() { Limits = new() { Node = default, IsDefault = isDefault } };
        (MemoryDirectory senderFolder, MemoryDirectory folder) = (NewFolder(), NewFolder());
        SerfHost sender = world.Add("sender", _options, _swim, store: senderFolder);
        SerfHost node = world.Add("node", _options, _swim, store: folder);
        SerfHost other = world.Add("other", _options, _swim, store: NewFolder());
        sender.Join([node, other]);
        world.Run(6);
        sender.BeginEvent("item", "0");
        world.Run(3);
        world.Net.PacketPasses = (from, to) => from != sender && to != sender;
        world.Net.StreamPasses = (from, to) => from != sender && to != sender;
        sender.BeginEvent("item", "1");
        sender.BeginEvent("item", "2");
        world.Run(1);
        world.Kill(sender);
        for (int number = 0; number < 10; number++)
        {
            other.BeginEvent("other", $"{number}");
        }

        world.Run(3);
        SerfHost restarted = world.Add("sender", _options, _swim, NodeAddress.FromIPv4(0x0A020001, 7946), store: senderFolder);
        restarted.BeginEvent("item", "3");
        world.Run(8);
        restarted.Join([node]);
        world.Run(90);

        Assert.Equal(
            "0123",
            string.Concat(node.Delivered.OfType<UserEvent>().Where(static one => one.Name.ToString() == "item")
                .Select(static one => (char)one.Payload![0])));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Each_node_that_returns_counts_once_the_events_that_no_member_has(int count)
    {
        ClusterWorld world = new(57);
        SerfOptions options = _options with { ReplaysOnJoin = false };
        MemoryDirectory[] folders = [.. Enumerable.Range(0, count).Select(static _ => new MemoryDirectory())];
        SerfHost holder = world.Add("holder", options, _swim, store: new MemoryDirectory());
        List<SerfHost> nodes = [.. folders.Select((one, index) => world.Add($"n{index}", options, _swim, store: one))];
        nodes.ForEach(node => node.Join([holder]));
        world.Run(6);
        holder.BeginEvent("first", "");
        world.Run(3);
        nodes.ForEach(node => world.Kill(node));
        holder.BeginEvent("missed", "1");
        holder.BeginEvent("missed", "2");
        holder.BeginEvent("missed", "3");
        world.Run(30);
        SerfHost newer = world.Add("newer", options, _swim, store: new MemoryDirectory());
        newer.Join([holder], ignoreOld: true);
        world.Run(6);
        holder.BeginEvent("later", "");
        world.Run(3);
        world.Kill(holder);
        world.Run(60);

        nodes = [.. nodes.Select((old, at) => world.Add($"n{at}", options, _swim, old.Address, store: folders[at]))];
        nodes.ForEach(node => node.Join([newer]));
        world.Run(120);

        Assert.All(nodes, static node => Assert.Equal(0, node.CountOf("user missed")));
        Assert.All(nodes, static node => Assert.Equal(1, node.CountOf("user later")));
        Assert.All(nodes, static node => Assert.Equal(3UL, node.Serf.LostEventCount));
        Assert.Equal(0UL, newer.Serf.LostEventCount);
    }

    [Fact]
    public void A_peer_that_shares_only_the_end_of_a_block_does_not_keep_a_node_from_fetching_the_rest()
    {
        ClusterWorld world = new(54);
        MemoryDirectory folder = new();
        SerfOptions options = _options with { EventBufferCount = 16 };
        SerfHost plain = world.Add("plain", options, _swim);
        SerfHost holder = world.Add("holder", options, _swim, store: new MemoryDirectory());
        SerfHost late = world.Add("late", options, _swim, store: new MemoryDirectory());
        SerfHost node = world.Add("node", options, _swim, store: folder);
        world.Net.StreamPasses = (from, to) => from == plain || to == plain || (from != late && to != late);
        node.Join([holder]);
        world.Run(3);
        plain.Join([holder, late]);
        world.Run(3);
        plain.BeginEvent("first", "");
        world.Run(3);
        world.Kill(node);
        for (int number = 0; number < 100; number++)
        {
            plain.BeginEvent("missed", $"{number}");
            world.Run(0.2);
        }

        // Both stores have all events, but their common lineage begins only now.
        world.Net.StreamPasses = (_, _) => true;
        late.Join([holder]);
        world.Run(10);
        Assert.Equal((100, 100), (holder.CountOf("user missed"), late.CountOf("user missed")));
        node = world.Add("node", options, _swim, node.Address, store: folder);
        world.Net.StreamPasses = (from, to) => from == late || to == late;
        node.Join([late]);
        world.Run(30);
        node.Join([late]);
        world.Run(5);
        Assert.InRange(node.CountOf("user missed"), 0, 99);

        world.Net.StreamPasses = (_, _) => true;
        node.Join([holder]);
        world.Run(30);
        Assert.Equal(100, node.CountOf("user missed"));
    }

    [Fact]
    public void A_store_that_meets_another_long_after_its_return_gets_what_it_missed()
    {
        ClusterWorld world = new(53);
        (MemoryDirectory folder, MemorySnapshot snapshot) = (new(), new(""));
        SerfOptions options = _options with { EventBufferCount = 16 };
        SerfHost plain = world.Add("plain", options, _swim);
        SerfHost holder = world.Add("holder", options, _swim, store: new MemoryDirectory());
        SerfHost node = world.Add("node", options, _swim, snapshot: snapshot.Open(), store: folder);
        world.Net.StreamPasses = (from, to) => from == plain || to == plain;
        holder.Join([plain]);
        node.Join([plain]);
        world.Run(3);
        plain.BeginEvent("first", "");
        world.Run(3);
        world.Kill(node);

        // More than a state holds.
        for (int number = 0; number < 100; number++)
        {
            holder.BeginEvent("missed", $"{number}");
            world.Run(0.1);
        }

        world.Run(10);
        node = world.Add("node", options, _swim, node.Address, snapshot.Open(), folder);
        node.Join([plain]);
        world.Run(90);
        Assert.InRange(node.CountOf("user missed"), 1, 50);

        // The first transfer fails.
        holder.DropsMessage = StoreTraffic.IsPiece;
        world.Net.StreamPasses = (from, _) => from == node;
        node.Join([holder]);
        world.Run(60);
        world.Net.StreamPasses = (_, _) => true;
        holder.DropsMessage = null;
        node.Join([holder]);
        world.Run(60);
        Assert.Equal(100, node.CountOf("user missed"));
    }

    [Fact]
    public void A_store_that_returns_before_it_has_met_another_gets_what_it_missed_after_a_failed_transfer()
    {
        ClusterWorld world = new(52);
        MemoryDirectory folder = new();
        SerfOptions options = _options with { EventBufferCount = 16 };
        SerfHost plain = world.Add("plain", options, _swim);
        SerfHost holder = world.Add("holder", options, _swim, store: new MemoryDirectory());
        SerfHost node = world.Add("node", options, _swim, store: folder);
        world.Net.StreamPasses = (from, to) => from == plain || to == plain;
        holder.Join([plain]);
        node.Join([plain]);
        world.Run(3);
        plain.BeginEvent("first", "");
        world.Run(3);
        world.Kill(node);

        // More than a state holds.
        for (int number = 0; number < 100; number++)
        {
            holder.BeginEvent("missed", $"{number}");
            world.Run(0.1);
        }

        world.Run(10);
        node = world.Add("node", options, _swim, node.Address, store: folder);

        // The node joins through the member without a store, and the holder's pieces do not arrive.
        int joinCount = 0;
        holder.DropsMessage = StoreTraffic.IsPiece;
        world.Net.StreamPasses = (from, to) => from == node && (to == holder || joinCount++ == 0);
        node.Join([plain]);
        world.Run(0.5);
        node.Join([holder]);
        world.Run(60);
        Assert.Contains(node.Lines, static line => line.Contains("holder sends no events", StringComparison.Ordinal));
        Assert.InRange(node.CountOf("user missed"), 0, 50);

        world.Net.StreamPasses = (_, _) => true;
        holder.DropsMessage = null;
        node.Join([holder]);
        world.Run(60);
        Assert.Equal(100, node.CountOf("user missed"));
    }

    [Fact]
    public void An_early_event_that_a_peer_has_asked_for_comes_once()
    {
        SerfHost plain = _world.Add("n2", _options, _swim);
        plain.Join([_peer]);
        _world.Kill(_node);
        _peer.BeginEvent("missed", "");
        _peer.BeginEvent("missed", "again");
        _world.Run(1);
        _world.Net.StreamPasses = (_, _) => false;
        _world.Net.PacketPasses = (_, _) => false;
        _node = _world.Add("n1", _options, _swim, _node.Address, store: _folder);
        _world.Run(6);
        _node.BeginEvent("early", "");
        _world.Run(1);

        // The node has heard of the peer, but their first exchange of states was cut short.
        _node.Node.Receive(_peer.Address, SwimMessage.Alive("n0", _peer.Address), _world.Now);
        using ByteBuffer request = new();
        request.WriteByte((byte)SerfMessageType.StoreRequest);
        new StoreRequest { Token = 1, To = 1000, Node = "n0"u8 }.Write(request);
        _node.Hear(request.Written);
        _world.Net.StreamPasses = (_, _) => true;
        _world.Net.PacketPasses = (_, _) => true;
        _node.Join([plain]);
        _world.Run(60);
        Assert.All([_peer, plain, _node], host => Assert.Equal(1, host.CountOf("user early")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Events_of_a_damaged_block_are_fetched_again_and_delivered_to_nobody(bool isRunning)
    {
        (SerfHost node, MemoryDirectory folder) = AddWithPast();
        if (!isRunning)
        {
            _world.Kill(node);
        }

        Damage(folder);
        node = isRunning ? node : _world.Add("n2", _options, _swim, node.Address, store: folder);
        node.Join([_peer]);
        Assert.NotEqual(1010, CountEvents(node.Store!));
        Assert.True(node.Store!.HasDamage);
        _world.Run(10);
        Assert.False(node.Store.HasDamage);
        Assert.Equal(1010, CountEvents(node.Store));
        Assert.Equal(isRunning ? 1000 : 0, node.CountOf("user past"));
        Assert.Contains(node.Lines, line => line.Contains("has been repaired", StringComparison.Ordinal));
    }

    [Fact]
    public void Events_of_clients_that_wait_for_the_end_of_a_catch_up_are_limited()
    {
        _world.Kill(_node);
        _world.Kill(_peer);
        _node = _world.Add("n1", _options, _swim, _node.Address, store: _folder);
        long last = 0;
        for (int number = 0; number < Limits.StoreWaitingCountMax + 1; number++)
        {
            last = _node.BeginEvent("early", "");
        }

        _world.Run(0.1);
        (long refused, (string? error, _, _)) = Assert.Single(_node.Completed);
        Assert.Equal(last, refused);
        Assert.Contains("too many new ones wait", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("no stream arrives")]
    [InlineData("the others have failed")]
    public void Events_of_a_damaged_file_are_lost_only_if_members_were_asked(string trouble)
    {
        (SerfHost node, MemoryDirectory folder) = AddWithPast();
        if (trouble == "no stream arrives")
        {
            _world.Net.StreamPasses = (_, _) => false;
        }
        else
        {
            _world.Net.StreamPasses = (from, to) => from != node && to != node;
            _world.Net.PacketPasses = (from, to) => from != node && to != node;
            _world.Run(60);
        }

        Damage(folder);
        Assert.NotEqual(1010, CountEvents(node.Store!));
        _world.Run(120);
        Assert.True(node.Store!.HasDamage);
        _world.Net.StreamPasses = (_, _) => true;
        _world.Net.PacketPasses = (_, _) => true;
        _world.Run(60);
        Assert.False(node.Store.HasDamage);
        Assert.Equal(1010, CountEvents(node.Store));
    }

    // A third node, with more than a thousand events in several files.
    private (SerfHost Node, MemoryDirectory Folder) AddWithPast()
    {
        MemoryDirectory folder = new() { Limits = _folder.Limits with { SegmentSize = 16 * 1024 } };
        SerfHost node = _world.Add("n2", _options, _swim, store: folder);
        node.Join([_peer]);
        _world.Run(6);
        for (int number = 0; number < 1000; number++)
        {
            _peer.BeginEvent("past", $"{number} of many events that fill a file");
        }

        // One file is packed with each event.
        for (int number = 0; number < 10; number++)
        {
            _world.Run(3);
            _peer.BeginEvent("later", $"{number}");
        }

        _world.Run(3);
        return (node, folder);
    }

    private static IEnumerable<string> UserEventsOf(SerfHost host) =>
        host.Events.Where(line => line.StartsWith("user", StringComparison.Ordinal));

    private static void Damage(MemoryDirectory folder)
    {
        string file = folder.Files.Keys.First(name => name.EndsWith(".lz4", StringComparison.Ordinal));
        folder.Files[file][folder.Files[file].Length / 4] ^= 4;
    }

    private static int CountEvents(EventStore store)
    {
        int count = 0;
        List<UserEvent> events = [];
        for (ulong position = 0; position < store.End; count += events.Count)
        {
            store.Read(ref position, events);
        }

        return count;
    }

    private void BlockPieces() => _peer.DropsMessage = StoreTraffic.IsPiece;

    /// <returns>The number of requests since the last call.</returns>
    private int AnswerWithoutProgress()
    {
        int count = 0;
        foreach ((ulong Token, ulong From) request in StoreTraffic.TakeRequests(_node))
        {
            using ByteBuffer piece = new();
            piece.WriteByte((byte)SerfMessageType.StoreResponse);
            StoreResponse.Write(request.Token, request.From, default, piece);
            _node.Hear(piece.Written);
            count++;
        }

        return count;
    }
}
