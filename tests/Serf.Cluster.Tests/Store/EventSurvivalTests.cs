using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>
/// Every node gets every event once and in its sender's order, whatever was down in the meantime.
/// </summary>
public class EventSurvivalTests
{
    private SerfOptions _options = ClusterWorld.Plain;

    private readonly Dictionary<string, MemoryDirectory> _folders = [];
    private readonly Dictionary<string, NodeAddress> _addresses = [];
    private readonly Dictionary<string, List<string>> _delivered = [];
    private ClusterWorld _world = null!;
    private StoreOptions _limits = new() { Node = default };
    private int _sent;

    [Theory]
    [InlineData(100, false)]
    [InlineData(5000, false)]
    [InlineData(5000, true)]
    [InlineData(40000, false)]
    [Trait("Category", "Long")]
    public void A_node_that_was_down_gets_what_it_missed(int count, bool leaves)
    {
        Begin(3, 21);
        Send(_world.Hosts[0], 10);
        End(_world.Hosts[2], leaves);
        Send(_world.Hosts[0], count);
        Start("n2", _world.Hosts[0]);
        Send(_world.Hosts[1], 10);
        _world.Run(30);
        Check();
    }

    [Fact]
    public void A_node_with_a_new_name_on_its_old_disk_gets_what_it_missed_and_goes_on_sending()
    {
        Begin(3, 32);
        Send(_world.Hosts[0], 10);
        Send(_world.Hosts[2], 10);
        _world.Run(2);
        End(_world.Hosts[2], leaves: false);
        Send(_world.Hosts[0], 600);

        // It has two names in turn, and then its first one again.
        foreach (string name in new[] { "localhost", "n2", "localhost" })
        {
            _folders[name] = _folders["n2"];
            _delivered[name] = _delivered["n2"];
            Start(name, _world.Hosts[0]);
            _world.Run(10);
            Send(_world.Hosts[2], 10);
            Send(_world.Hosts[1], 10);
            _world.Run(10);
            End(_world.Hosts[2], leaves: false);
            Send(_world.Hosts[0], 10);
        }

        Start("n2", _world.Hosts[0]);
        _world.Run(30);
        Check();
    }

    [Fact]
    public void A_node_with_a_copy_of_the_disk_of_another_gets_everything_that_is_sent_afterwards()
    {
        Begin(3, 33);
        Send(_world.Hosts[0], 100);
        Send(_world.Hosts[2], 100);
        _world.Run(2);
        SerfHost copied = _world.Hosts[1];
        End(_world.Hosts[2], leaves: false);
        End(copied, leaves: false);
        MemoryDirectory copy = new() { Limits = _limits };
        foreach ((string name, byte[] content) in _folders["n1"].Files)
        {
            copy.Files[name] = [.. content];
        }

        _folders["n2"] = copy;
        Start("n1", _world.Hosts[0]);
        Start("n2", _world.Hosts[0]);
        _world.Run(10);
        for (int round = 0; round < 10; round++)
        {
            foreach (SerfHost host in _world.Hosts.ToArray())
            {
                Send(host, 10);
            }

            _world.Run(1);
        }

        _world.Run(20);
        Check();
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_node_whose_disk_the_store_has_filled_hears_events_again()
    {
        _limits = _limits with { SegmentSize = 64 * 1024 };
        Begin(2, 34);
        _folders["n1"].Capacity = 120_000;
        for (int round = 0; round < 60; round++)
        {
            Send(_world.Hosts[0], 300);
            _world.Run(1);
        }

        // Nothing was lost on the way to the application either.
        _world.Run(20);
        Check();
        long call = _world.Hosts[1].BeginEvent("item", $"n1 {_sent++}");
        _world.Run(1);
        Assert.Null(_world.Hosts[1].Completed[call].Error);
        Check();
        Assert.Contains(_log, line => line.Contains("oldest events were dropped to make room", StringComparison.Ordinal));
    }

    [Fact]
    public void A_node_gets_what_it_missed_though_all_others_have_restarted()
    {
        Begin(3, 22);
        End(_world.Hosts[2], leaves: true);
        Send(_world.Hosts[0], 1);
        _world.Run(1);
        End(_world.Hosts[1], leaves: false);
        End(_world.Hosts[0], leaves: false);
        Start("n0", null);
        Start("n1", _world.Hosts[0]);
        _world.Run(10);
        Start("n2", _world.Hosts[0]);
        _world.Run(30);
        Check();
    }

    [Fact]
    public void An_event_survives_the_end_of_all_nodes_once_its_sending_was_confirmed()
    {
        Begin(3, 23);
        SerfHost sender = _world.Hosts[0];
        long call = sender.BeginEvent("item", $"n0 {_sent}");
        while (!sender.Completed.ContainsKey(call))
        {
            _world.Run(0.0001);
        }

        Assert.Null(sender.Completed[call].Error);
        _sent++;
        foreach (SerfHost host in _world.Hosts.ToArray())
        {
            End(host, leaves: false);
        }

        Start("n1", null);
        Start("n2", _world.Hosts[0]);
        Start("n0", _world.Hosts[0]);
        _world.Run(30);
        Check();
    }

    [Fact]
    public void Each_sender_keeps_its_order_while_packets_are_lost_and_a_node_restarts()
    {
        Begin(5, 24);
        _world.Net.Loss = 0.2;
        for (int round = 0; round < 100; round++)
        {
            foreach (SerfHost host in _world.Hosts.ToArray())
            {
                Send(host, 1);
            }

            _world.Run(0.05);
            if (round == 30)
            {
                End(_world.Hosts[4], leaves: false);
            }
            else if (round == 60)
            {
                Start("n4", _world.Hosts[0]);
            }
        }

        _world.Net.Loss = 0;
        _world.Run(60);
        Check();
    }

    [Fact]
    public void Clusters_that_merge_keep_their_pasts_to_themselves_and_share_what_follows()
    {
        Begin(2, 25);
        Send(_world.Hosts[0], 1000);
        int before = _sent;
        Start("m0", null);
        Start("m1", _world.Hosts[2]);
        _world.Run(5);
        SerfHost other = _world.Hosts[2];
        long last = 0;
        for (int number = 0; number < 1000; number++)
        {
            last = other.BeginEvent("other", $"{number}");
        }

        _world.Run(5);
        Assert.Null(other.Completed[last].Error);
        End(_world.Hosts[1], leaves: false);
        Send(_world.Hosts[0], 10);
        _world.Run(3);
        other.Join([_world.Hosts[0]]);
        _world.Run(20);
        Send(_world.Hosts[0], 10);
        _world.Run(5);
        Assert.DoesNotContain("other 5", Delivered("n0"));
        Assert.DoesNotContain("item n0 5", Delivered("m1"));
        Assert.Equal(10, Delivered("m1").Count(line => line.StartsWith("item", StringComparison.Ordinal)));

        // One that was down comes back through a node of the other cluster, and still gets what its own has
        // sent.
        Start("n1", other);
        _world.Run(90);
        Assert.Equal(before + 20, Delivered("n1").Count(line => line.StartsWith("item", StringComparison.Ordinal)));
        Assert.Equal(Delivered("n1").Distinct(), Delivered("n1"));
        Assert.DoesNotContain("other 5", Delivered("n1"));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 512)]
    public void A_new_node_gets_nothing_old_or_the_last_events(bool ignoreOld, int most)
    {
        Begin(2, 26);
        Send(_world.Hosts[0], 2000);
        _world.Run(5);
        Start("new", _world.Hosts[0], ignoreOld);
        _world.Run(20);
        int count = Delivered("new").Count;
        Assert.InRange(count, most - (most / 10), most);
        Send(_world.Hosts[0], 5);
        _world.Run(5);
        Assert.Equal(count + 5, Delivered("new").Count);
    }

    [Fact]
    public void An_event_that_a_full_disk_refused_arrives_later_and_the_sender_gets_the_cause()
    {
        Begin(3, 27);
        _folders["n1"].Fault = "no space left on device";
        Send(_world.Hosts[0], 30);
        long call = _world.Hosts[1].BeginEvent("item", "refused");
        _world.Run(5);
        Assert.Equal("no space left on device", _world.Hosts[1].Completed[call].Error);
        Assert.Empty(Delivered("n1"));
        _folders["n1"].Fault = null;
        _world.Run(90);
        Check();
    }

    [Fact]
    public void A_full_disk_refuses_an_own_event_behind_more_than_a_batch_of_others()
    {
        Begin(3, 27);
        _folders["n1"].Fault = "no space left on device";
        Send(_world.Hosts[0], 2000);
        _world.Run(15);

        long call = _world.Hosts[1].BeginEvent("item", "refused");
        _world.Run(2);

        Assert.Equal("no space left on device", _world.Hosts[1].Completed[call].Error);
        _folders["n1"].Fault = null;
        Send(_world.Hosts[1], 5);
        _world.Run(30);
        Check();
    }

    [Fact]
    public void What_a_full_disk_refused_comes_before_the_next_events_of_its_sender()
    {
        Begin(3, 28);
        _folders["n1"].Fault = "no space left on device";
        Send(_world.Hosts[0], 30);
        _world.Run(1);
        _folders["n1"].Fault = null;
        Send(_world.Hosts[0], 5);
        _world.Run(30);
        Check();
    }

    [Fact]
    public void Nobody_waits_for_an_event_that_its_sender_could_not_write()
    {
        Begin(2, 29);
        SerfHost sender = _world.Hosts[0];
        Send(sender, 1);
        _world.Run(1);
        _folders["n0"].Fault = "no space left on device";
        long refused = sender.BeginEvent("item", "refused");
        Send(sender, 1);
        _world.Run(0.5);
        Assert.Equal("no space left on device", sender.Completed[refused].Error);
        _folders["n0"].Fault = null;

        // The second event is written a second after the failure.
        _world.Run(0.7);
        Check();
    }

    [Fact]
    public void A_node_that_joined_with_a_full_disk_does_not_fetch_its_own_events()
    {
        Begin(2, 31);
        Send(_world.Hosts[0], 2000);
        _world.Run(5);
        Start("new", null);
        _world.Run(1);
        SerfHost added = _world.Hosts[2];
        added.BeginEvent("early", "");
        _world.Run(1);
        _folders["new"].Fault = "no space left on device";
        added.Join([_world.Hosts[0]]);
        _world.Run(3);
        _folders["new"].Fault = null;
        _world.Run(3);
        End(added, leaves: false);
        Start("new", _world.Hosts[0]);
        _world.Run(30);
        Assert.Single(Delivered("n0"), "early ");
        Assert.Single(Delivered("new"), "early ");
    }

    // The first file has early events only. The second has the rest, and the new times of all.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Early_events_return_to_their_positions_when_a_file_is_lost(int file)
    {
        _limits = _limits with { SegmentSize = 1024 };
        Begin(2, 34);
        Send(_world.Hosts[0], 100);
        _world.Run(5);
        Start("new", null);
        SerfHost added = _world.Hosts[2];
        _world.Run(6);
        for (int number = 0; number < 5; number++)
        {
            added.BeginEvent("early", new string('x', 300));
            _world.Run(0.1);
        }

        added.Join([_world.Hosts[0]]);
        _world.Run(5);
        Send(_world.Hosts[0], 10);
        _world.Run(5);
        EventId[] before = [.. SimStore.ReadAll(added.Store!).Select(userEvent => userEvent.Id)];
        End(added, leaves: false);
        MemoryDirectory folder = _folders["new"];
        folder.Remove(folder.Files.Keys.Where(name => StoreSegment.TryParseName(name, out _, out _)).ElementAt(file));
        Start("new", _world.Hosts[0]);
        _world.Run(60);
        Assert.Equal(before, SimStore.ReadAll(_world.Hosts[2].Store!).Select(userEvent => userEvent.Id));
        Assert.Equal(5, Delivered("new").Count(line => line.StartsWith("early", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    public void Events_that_no_store_has_any_more_are_named_with_their_range(int heard)
    {
        _limits = _limits with { SizeMax = 64 * 1024, SegmentSize = 16 * 1024 };
        Begin(2, 30);
        Send(_world.Hosts[0], heard);
        _world.Run(2);
        End(_world.Hosts[1], leaves: true);
        for (int round = 0; round < 20; round++)
        {
            Send(_world.Hosts[0], 1000);
            _world.Run(2);
        }

        // A node that has run all the time remembers more than its store.
        End(_world.Hosts[0], leaves: false);
        Start("n0", null);
        Start("n1", _world.Hosts[0]);
        _world.Run(10);
        int count = Delivered("n1").Count;
        Assert.InRange(count, heard + 100, 19_000);
        string loss = Assert.Single(_log, line => line.Contains("were missed", StringComparison.Ordinal));
        Assert.Equal(
            $"n1 [Warn] serf: user events were missed: no member still has the events from time {heard + 1} to "
            + $"{20_000 + heard - (count - heard)}",
            loss);
        Assert.Contains(_world.Hosts[1].Serf.Losses(), loss => loss.Key == "missed_events");
    }

    [Fact]
    public void A_sender_of_more_events_than_its_buffer_holds_has_not_missed_them()
    {
        _options = _options with { EventBufferCount = 1000 };
        Begin(2, 31);
        Send(_world.Hosts[0], 3000);
        Send(_world.Hosts[1], 1);
        _world.Run(61);

        Assert.Equal(3001, Delivered("n0").Count);
        Assert.DoesNotContain(_log, line => line.Contains("were missed", StringComparison.Ordinal));
        Assert.Empty(_world.Hosts[0].Serf.Losses());
    }

    [Fact]
    public void A_node_that_restarts_with_more_events_than_its_buffer_holds_has_not_missed_them()
    {
        _options = _options with { EventBufferCount = 1000 };
        Begin(2, 31);
        Send(_world.Hosts[0], 3000);
        _world.Run(5);

        End(_world.Hosts[1], leaves: false);
        Start("n1", _world.Hosts[0]);
        _world.Run(61);

        Assert.Equal(3000, Delivered("n1").Count);
        Assert.Empty(_world.Hosts[1].Serf.Losses());
    }

    private List<string> Delivered(string name)
    {
        foreach (SerfHost host in _world.Hosts)
        {
            Collect(host);
        }

        return _delivered[name];
    }

    private void Begin(int count, ulong seed)
    {
        _world = new ClusterWorld(seed);
        for (int number = 0; number < count; number++)
        {
            Start($"n{number}", number == 0 ? null : _world.Hosts[0]);
            _world.Run(0.1);
        }

        _world.Run(6);
    }

    private void Start(string name, SerfHost? joined, bool ignoreOld = true)
    {
        _folders.TryAdd(name, new MemoryDirectory { Limits = _limits });
        _addresses.TryAdd(name, NodeAddress.FromIPv4(0x0A010001 + (uint)_addresses.Count, 7946));
        _delivered.TryAdd(name, []);
        SerfHost host = _world.Add(name, _options, address: _addresses[name], store: _folders[name]);
        if (joined is not null)
        {
            host.Join([joined], ignoreOld);
        }
    }

    private void End(SerfHost host, bool leaves)
    {
        if (leaves)
        {
            host.Leave();
            _world.Run(3);
        }

        Collect(host);
        _world.Kill(host);
    }

    private void Send(SerfHost host, int count)
    {
        string name = host.Serf.Name.ToString();
        for (int number = 0; number < count; number++)
        {
            host.BeginEvent("item", $"{name} {_sent++}");
            if (number % 20 == 19)
            {
                _world.Run(0.002);
            }
        }
    }

    private void Collect(SerfHost host)
    {
        List<string> lines = _delivered[host.Serf.Name.ToString()];
        lines.AddRange(host.Delivered.OfType<UserEvent>().Select(
            userEvent => $"{userEvent.Name} {Encoding.UTF8.GetString(userEvent.Payload ?? [])}"));
        _log.AddRange(host.Lines.Select(line => host.Serf.Name + " " + line));
        host.Forget();
    }

    private readonly List<string> _log = [];

    private void Check()
    {
        foreach (string name in _delivered.Keys)
        {
            List<string> lines = Delivered(name);
            Assert.Equal(lines.Distinct(), lines);
            Assert.True(_sent == lines.Count, name + " " + lines.Count + "\n" + string.Join("\n", _log.TakeLast(60)));
            foreach (IGrouping<string, string> sender in lines.GroupBy(line => line.Split(' ')[1]))
            {
                IEnumerable<int> numbers = sender.Select(
                    line => int.Parse(line.Split(' ')[2], System.Globalization.CultureInfo.InvariantCulture));
                Assert.True(numbers.Order().SequenceEqual(numbers), name + ": " + string.Join(", ", numbers.TakeLast(20)) + "\n" + string.Join("\n", _log.TakeLast(60)));
            }
        }
    }
}
