using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>An event waits for the one before it of the same sender, and for no other.</summary>
public class ReorderBufferTests
{
    private static readonly SerfOptions _options = ClusterWorld.Plain;

    private readonly HashSet<(WorldHost, WorldHost)> _cut = [];
    private ClusterWorld _world = null!;
    private MemoryDirectory _lastFolder = null!;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_event_waits_until_the_one_before_it_is_fetched(bool isEager)
    {
        Begin(2, 41, isEager);
        SendUnheard("first");
        Send(0, "second");
        _world.Run(10);
        Assert.Equal(["user first", "user second"], Heard(1));
    }

    [Fact]
    public void A_sender_that_does_not_answer_is_no_reason_to_go_on_while_another_member_has_the_event()
    {
        Begin(5, 42);
        SerfHost last = _world.Hosts[4];
        SendUnheard("first");

        // The sender and most others cannot be reached.
        foreach (SerfHost other in _world.Hosts.Take(3))
        {
            _cut.Add((last, other));
            _cut.Add((other, last));
        }

        Send(0, "second");
        _world.Run(10);
        Assert.Equal(["user first", "user second"], Heard(4));
    }

    [Fact]
    public void An_event_of_a_member_without_a_store_does_not_stand_in_for_another_senders()
    {
        Begin(2, 49);
        SerfHost plain = _world.Add("plain", _options);
        plain.Join([_world.Hosts[0]]);
        _world.Run(6);

        // Both events have the same time.
        _world.Net.PacketPasses = _world.Net.StreamPasses = (from, _) => from != _world.Hosts[0];
        Send(0, "first");
        Send(2, "other");
        _world.Run(3);
        _world.Net.PacketPasses = _world.Net.StreamPasses = (_, _) => true;
        Send(0, "second");
        _world.Run(60);
        Assert.Equal(["user other", "user first", "user second"], Heard(1));
    }

    [Fact]
    public void Each_of_several_gaps_is_filled()
    {
        Begin(2, 44);
        _world.Net.StreamPasses = (_, _) => false;
        SendUnheard("first");
        Send(0, "second");
        _world.Run(0.1);
        SendUnheard("third");
        Send(0, "fourth");
        _world.Run(0.1);
        Assert.Empty(Heard(1));
        _world.Net.StreamPasses = (_, _) => true;
        _world.Run(10);
        Assert.Equal(["user first", "user second", "user third", "user fourth"], Heard(1));
    }

    [Fact]
    public void An_event_that_is_lost_with_its_sender_holds_up_nobody_else_and_not_for_long()
    {
        Begin(3, 43);
        foreach (SerfHost other in _world.Hosts.Skip(1))
        {
            _cut.Add((_world.Hosts[0], other));
        }

        Send(0, "lost");
        _world.Run(4);
        _cut.Clear();
        Send(0, "second");
        _world.Run(0.02);
        _world.Kill(_world.Hosts[0]);
        Send(0, "other");
        _world.Run(1);
        Assert.Equal(["user other"], Heard(0));
        Assert.Equal(["user other"], Heard(1));
        _world.Run(35);
        Assert.Equal(["user other", "user second"], Heard(0));
        Assert.Equal(["user other", "user second"], Heard(1));
    }

    [Fact]
    public void A_restarted_node_waits_for_a_sender_that_it_hears_but_cannot_meet()
    {
        Begin(2, 45);
        MemoryDirectory folder = new();
        SerfHost first = _world.Add("n2", _options, store: folder);
        first.Join([_world.Hosts[0]]);
        _world.Run(6);
        (SerfHost sender, SerfHost other) = (_world.Hosts[0], _world.Hosts[1]);
        _world.Net.StreamPasses = (from, to) => from != sender && to != sender;
        _world.Net.PacketPasses = (_, to) => to != sender;
        _world.Run(20);

        _world.Kill(first);
        SerfHost restarted = _world.Add("n2", _options, address: first.Address, store: folder);
        restarted.Join([other]);
        _world.Run(2);
        Assert.DoesNotContain(restarted.Serf.Members(), member => member.Name == sender.Serf.Name);
        _world.Net.PacketPasses = (from, to) => from != sender && to != sender;
        Send(0, "first");
        _world.Run(3);
        _world.Net.PacketPasses = (_, to) => to != sender;
        Send(0, "second");
        _world.Run(10);
        Assert.Empty(Heard(2));

        _world.Net.PacketPasses = _world.Net.StreamPasses = (_, _) => true;
        restarted.Join([sender]);
        _world.Run(5);
        Assert.Equal(["user first", "user second"], Heard(2));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void After_a_restart_the_store_shows_whether_the_previous_event_came()
    {
        Begin(3, 47);
        Send(1, "before");
        _world.Run(1);
        Assert.Equal(["user before"], Heard(2));

        // The second node is cut off while the others take more events than they remember.
        _world.Net.PacketPasses = _world.Net.StreamPasses =
            (from, to) => from != _world.Hosts[1] && to != _world.Hosts[1];
        Send(1, "missed");
        Send(1, "also missed");
        SendMany();
        RestartLast();

        // Gossip passes again. It brings the cut off node the present time, and then a new event of that node to the
        // others, before any stores are compared.
        _world.Net.PacketPasses = (_, _) => true;
        Send(0, "present");
        _world.Run(0.1);
        Send(1, "last");
        _world.Run(0.1);
        _world.Net.StreamPasses = (_, _) => true;
        _world.Run(60);
        Assert.Equal(["user present", "user missed", "user also missed", "user last"], Heard(2));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void After_a_restart_a_sender_that_was_silent_for_long_is_heard_at_once()
    {
        Begin(3, 48);
        Send(1, "before");
        SendMany();
        RestartLast();
        Send(1, "after");
        _world.Run(0.05);
        Assert.Equal(["user after"], Heard(2));
    }

    [Fact]
    public void An_event_that_waits_for_room_outlives_a_later_one_that_makes_room()
    {
        Begin(2, 46);
        MemoryDirectory folder = new() { Limits = new StoreOptions { Node = default, SizeMax = 128 * 1024 } };
        _world.Add("n2", _options, store: folder).Join([_world.Hosts[0]]);
        _world.Run(6);
        for (int number = 0; number < 80; number++)
        {
            _world.Hosts[0].BeginEvent("early", new string('x', 300));
            _world.Run(0.01);
        }

        // The second sender has not heard the first event, so both have the same time. The disk is full between them.
        _world.Net.PacketPasses = (_, to) => to != _world.Hosts[1];
        Send(0, "first");
        _world.Run(0.5);
        folder.Capacity = folder.Files.Sum(file => (long)file.Value.Length);
        Send(1, "second");
        _world.Run(0.1);
        _world.Net.PacketPasses = (_, _) => true;
        _world.Run(30);
        Assert.Equal(["user first", "user second"], Heard(2).Except(["user early"]));
        Assert.True(_world.Hosts[2].Store!.Start > 0, "Events were dropped to make room");
    }

    private void RestartLast()
    {
        SerfHost last = _world.Hosts[^1];
        _world.Kill(last);
        _world.Add("n2", _options, address: last.Address, store: _lastFolder).Join([_world.Hosts[0]]);
        _world.Run(6);
    }

    // More than a restarted node reads from its store.
    private void SendMany()
    {
        for (int number = 0; number <= Limits.EventTimeCount; number++)
        {
            Send(0, "many");
            if (number % 64 == 0)
            {
                _world.Run(0.02);
            }
        }

        _world.Run(10);
    }

    private IEnumerable<string> Heard(int host) =>
        _world.Hosts[host].Events.Where(line => line.StartsWith("user", StringComparison.Ordinal));

    private void Begin(int count, ulong seed, bool isEager = true)
    {
        _world = new ClusterWorld(seed);
        for (int number = 0; number < count; number++)
        {
            SwimOptions swim = SwimOptions.Lan with { EagerGossip = isEager };
            SerfHost host = _world.Add($"n{number}", _options, swim, store: _lastFolder = new MemoryDirectory());
            if (number > 0)
            {
                host.Join([_world.Hosts[0]]);
            }

            _world.Run(0.1);
        }

        _world.Run(6);
        _world.Net.PacketPasses = (from, to) => !_cut.Contains((from, to));
        _world.Net.StreamPasses = _world.Net.PacketPasses;
    }

    private void Send(int host, string name) => _world.Hosts[host].BeginEvent(name, name);

    // Gossip about the event ends before the last node can hear again.
    private void SendUnheard(string name)
    {
        SerfHost last = _world.Hosts[^1];
        _world.Net.PacketPasses = (_, to) => to != last;
        Send(0, name);
        _world.Run(3);
        _world.Net.PacketPasses = (from, to) => !_cut.Contains((from, to));
    }
}
