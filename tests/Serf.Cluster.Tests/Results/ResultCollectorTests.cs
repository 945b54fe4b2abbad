using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Deploys.Results;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Results;

/// <summary>Whose handlers count when somebody waits for them.</summary>
public sealed class ResultCollectorTests
{
    private static readonly SerfOptions _ours = ClusterWorld.Plain;

    [Theory]
    [InlineData(0.2)]
    [InlineData(1200)]
    public void A_member_that_failed_before_the_restart_of_a_node_is_missing(double pause)
    {
        ClusterWorld world = ClusterWorld.Joined(4, seed: 1, _ours);
        world.Kill(world.Hosts[3]);
        world.Run(60);
        Restart(world, 2);
        world.Run(pause);
        Assert.Equal("n0=Ended n1=Ended n2=Ended n3=Down", Ask(world, world.Hosts[^1]));
    }

    [Fact]
    public void A_member_that_failed_is_missing_although_the_seed_has_restarted_since()
    {
        ClusterWorld world = ClusterWorld.Joined(4, seed: 1, _ours);
        world.Kill(world.Hosts[3]);
        world.Run(60);
        Restart(world, 2);
        world.Run(5);
        SerfHost seed = world.Hosts[^1];
        world.Add("runner", _ours).Join([seed]);
        world.Run(0.5);

        Assert.Equal("n0=Ended n1=Ended n2=Ended n3=Down runner=Ended", Ask(world, world.Hosts[^1]));
    }

    [Fact]
    public void A_member_that_an_operator_gave_up_is_not_missing()
    {
        ClusterWorld world = ClusterWorld.Joined(4, seed: 1, _ours);
        world.Kill(world.Hosts[3]);
        world.Run(60);
        Restart(world, 2);
        world.Run(1);
        world.Hosts[0].ForceLeave("n3", prune: true);
        world.Run(60);
        Assert.All(world.Hosts, host => Assert.Equal("n0=Ended n1=Ended n2=Ended", Ask(world, host)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_that_was_given_up_after_the_event_is_missing(bool prune)
    {
        ClusterWorld world = ClusterWorld.Joined(3, seed: 1, _ours);
        world.Hosts[0].SendEvent("deploy");
        world.Run(2);
        world.Kill(world.Hosts[2]);
        world.Run(60);
        world.Hosts[0].ForceLeave("n2", prune);
        world.Run(60);
        Assert.All(world.Hosts, host => Assert.Equal("n0=Ended n1=Ended n2=Down", Ask(world, host)));
    }

    [Fact]
    public void A_node_that_the_event_names_is_missing_although_no_list_has_it()
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 1, _ours);
        world.Hosts[0].Runs = new Book { Target = new([ByteString.FromText("n1"), ByteString.FromText("old")], Tags.Empty) };
        Assert.Equal("n1=Ended old=Down", Ask(world, world.Hosts[0]));
    }

    [Fact]
    public void A_member_that_was_reaped_is_not_missing_if_a_peer_still_names_it()
    {
        SerfOptions forgetful = _ours with { ReconnectTimeout = TimeSpan.FromSeconds(30) };
        ClusterWorld world = ClusterWorld.Joined(3, seed: 1, forgetful);
        world.Kill(world.Hosts[2]);
        world.Run(120);
        world.Hosts[0].HearJoin("n2", 100);
        Assert.Equal("n0=Ended n1=Ended", Ask(world, world.Hosts[0]));
    }

    [Fact]
    public void An_overdue_server_is_missing_and_is_not_reaped_until_it_is_removed()
    {
        SerfOptions servers = _ours with
        {
            ReconnectTimeout = TimeSpan.FromSeconds(30), MissesServers = true, Lifetime = NodeLifetime.Lasting,
        };
        ClusterWorld world = ClusterWorld.Joined(3, seed: 1, servers);
        world.Kill(world.Hosts[2]);
        world.Run(120);
        SerfHost asker = world.Hosts[0];
        Assert.Equal("n0=Ended n1=Ended n2=Down", Ask(world, asker));
        Assert.Equal(SerfEventKind.MemberFailed, Kinds(asker)[^1]);

        world.Hosts[1].ForceLeave("n2", prune: false);
        world.Run(120);

        Assert.Equal("n0=Ended n1=Ended", Ask(world, asker));
        Assert.All(
            world.Hosts,
            host => Assert.Equal([SerfEventKind.MemberFailed, SerfEventKind.MemberLeave, SerfEventKind.MemberReap], Kinds(host)[^3..]));

        static List<SerfEventKind> Kinds(SerfHost host) => [.. host.Delivered.OfType<MemberEvent>().Select(one => one.Kind)];
    }

    [Fact]
    public void A_node_that_joins_meanwhile_runs_its_handlers()
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 1, _ours);
        SerfHost asker = world.Hosts[0];
        asker.HearJoin("new", 100);
        Sink sink = Watch(world, asker);
        world.Run(0.5);
        Assert.False(sink.HasEnded);
        SerfHost added = world.Add("new", _ours);
        added.Runs = new Book();
        added.Join([world.Hosts[1]]);
        world.Run(5);
        Assert.Equal("n0=Ended n1=Ended new=Ended", sink.ToString());
    }

    [Fact]
    public void A_member_whose_gossip_the_asker_has_missed_is_asked()
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 1, _ours);
        SerfHost asker = world.Hosts[0];
        world.Net.PacketPasses = (_, to) => to != asker;
        world.Add("new", _ours).Join([world.Hosts[1]]);
        world.Run(0.9);
        Assert.DoesNotContain(asker.Serf.Members(), member => member.Name.ToString() == "new");

        Sink sink = Watch(world, asker);
        world.Run(0.05);
        world.Net.PacketPasses = (_, _) => true;
        world.Run(5);

        Assert.Equal("n0=Ended n1=Ended new=Ended", sink.ToString());
    }

    [Fact]
    public void The_end_of_a_run_is_reported_without_a_further_question()
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 1, _ours);
        Book slow = new() { State = RunState.Waiting };
        world.Hosts[1].Runs = slow;
        Sink sink = Watch(world, world.Hosts[0]);

        // The next question is due after 3.5 s.
        world.Run(2.6);
        slow.State = RunState.Ended;
        world.Hosts[1].Serf.Results.Responder.OnResultsChanged(new EventId(1, 2), world.Now);
        world.Run(0.4);

        Assert.Equal("n0=Ended n1=Ended", sink.ToString());
    }

    [Fact]
    public void A_distant_member_is_asked_once_and_without_relays()
    {
        ClusterWorld world = Distant(4, roundTrip: 800);
        Book book = new();
        (world.Hosts[0].Runs, world.Hosts[1].Runs) = (new Book { Command = new RemoteCommand(300) }, book);

        Assert.Equal("n0=Ended n1=Ended n2=Ended n3=Ended", Ask(world, world.Hosts[0]));
        Assert.Equal(1, book.AskedCount);
    }

    [Fact]
    public void A_member_that_only_a_distant_peer_knows_is_not_overlooked()
    {
        // Here a connection takes only half a round trip, so this exchange lasts as one does at 800 ms.
        ClusterWorld world = Distant(2, roundTrip: 1070);
        SerfHost asker = world.Hosts[0];
        asker.Runs = new Book { Command = new RemoteCommand(300) };
        SerfHost added = world.Add("new", _ours);
        added.Join([world.Hosts[1]]);
        world.Run(0.05);
        Sink sink = Watch(world, asker);
        world.Run(0.9);
        world.Net.PacketPasses = (_, to) => to != asker;
        world.Run(1);
        world.Net.PacketPasses = (_, _) => true;
        world.Run(10);

        Assert.Equal("n0=Ended n1=Ended new=Ended", sink.ToString());
    }

    [Fact]
    public void Only_the_nodes_of_a_target_are_asked()
    {
        ClusterWorld world = ClusterWorld.Joined(3, seed: 1, _ours);
        Book other = new();
        world.Hosts[0].Runs = new Book { Target = new EventTarget([ByteString.FromText("n2")], Tags.Empty) };
        world.Hosts[1].Runs = other;

        Assert.Equal("n2=Ended", Ask(world, world.Hosts[0]));
        Assert.Equal(0, other.AskedCount);
    }

    [Theory]
    [InlineData(100, false, true)]
    [InlineData(100, true, true)]
    [InlineData(400, false, false)]
    [Trait("Category", "Long")]
    public void A_stop_is_repeated_to_a_node_that_is_cut_off_until_the_timeout(int seconds, bool exits, bool arrives)
    {
        ClusterWorld world = ClusterWorld.Joined(3, seed: 1, _ours);
        Book cut = new();
        world.Hosts[2].Runs = cut;
        world.Net.PacketPasses = world.Net.StreamPasses = (_, to) => to != world.Hosts[2];
        Sink sink = Stop(world);
        world.Run(1);
        if (exits)
        {
            world.Hosts[0].Serf.AbandonRunWatch(sink);
        }

        world.Run(seconds);
        Assert.Equal((!exits, 0), (sink.HasEnded, cut.StopCount));
        world.Net.PacketPasses = world.Net.StreamPasses = (_, _) => true;
        world.Run(60);

        // One request arrives directly, and perhaps through the relay and over TCP. After the response, none is sent.
        Assert.InRange(cut.StopCount, arrives ? 1 : 0, arrives ? 3 : 0);
    }

    [Fact]
    public void A_stop_reaches_a_node_that_no_packet_reaches()
    {
        ClusterWorld world = ClusterWorld.Joined(3, seed: 1, _ours);
        Book cut = new();
        world.Hosts[2].Runs = cut;
        world.Net.PacketPasses = (_, to) => to != world.Hosts[2];
        _ = Stop(world);
        world.Run(5);

        Assert.Equal(1, cut.StopCount);
    }

    [Fact]
    public void A_stop_waits_while_confirmations_arrive()
    {
        ClusterWorld world = ClusterWorld.Joined(4, seed: 1, _ours);
        List<Book> books = [.. world.Hosts.Skip(1).Select(host => (Book)(host.Runs = new Book { State = RunState.Waiting }))];
        Sink sink = Stop(world);
        foreach (Book book in books)
        {
            world.Run(7);
            book.State = RunState.Ended;
        }

        world.Run(3);
        Assert.Equal("n0=Ended n1=Ended n2=Ended n3=Ended", sink.ToString());
    }

    [Theory]
    [InlineData("1.24.0", "n0=Ended old=Foreign", false)]
    [InlineData("2.0.0", "n0=Ended old=Ended", true)]
    public void Only_a_supported_release_is_asked_and_answered(string release, string states, bool isAnswered)
    {
        ClusterWorld world = ClusterWorld.Joined(1, seed: 1, _ours);
        world.Add("old", _ours with { AnnouncedRelease = ProgramRelease.Parse(release) }).Join([world.Hosts[0]]);
        world.Run(5);

        Assert.Equal(states, Ask(world, world.Hosts[0]));
        Assert.Equal(isAnswered, Ask(world, world.Hosts[1]).Contains("n0=Ended", StringComparison.Ordinal));
    }

    private static ClusterWorld Distant(int count, int roundTrip)
    {
        ClusterWorld world = ClusterWorld.Joined(count, seed: 1, _ours);
        world.Net.Latency = TimeSpan.FromMilliseconds(roundTrip / 2);
        world.Run(120);
        return world;
    }

    private static Sink Stop(ClusterWorld world)
    {
        world.Hosts[0].Runs = new Book { Command = new RemoteCommand(300) };
        world.Hosts.ForEach(host => host.Runs ??= new Book());
        EventId id = new(1, 2);
        Signature stop = Signature.Make(SignatureGate.StopOf(id), 1000, TimeSpan.FromMinutes(1), new byte[32], _ => new byte[64]);
        Sink sink = new();
        Assert.Null(world.Hosts[0].Serf.BeginRunWatch(
            id, true, new(0, stop), 0, TimeSpan.FromSeconds(10), sink, world.Now, unknownLimit: TimeSpan.FromSeconds(5)));
        return sink;
    }

    private static void Restart(ClusterWorld world, int index)
    {
        SerfHost old = world.Hosts[index];
        world.Kill(old);
        world.Add(old.Serf.Name.ToString(), _ours, address: old.Address).Join([world.Hosts[0]]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_asker_knows_best_whether_the_order_of_an_event_matters(bool isCoalesced)
    {
        ClusterWorld world = ClusterWorld.Joined(2, seed: 1, _ours);
        world.Hosts[0].Runs = new Book { IsCoalesced = isCoalesced };
        world.Hosts[1].Runs = new Book { InAnyOrderWith = new EventId(1, 1) };

        Sink sink = Watch(world, world.Hosts[0]);
        world.Run(10);

        Assert.True(sink.HasEnded);
        Assert.Equal(isCoalesced, sink.IsOutOfOrder);
    }

    private static string Ask(ClusterWorld world, SerfHost asker)
    {
        Sink sink = Watch(world, asker);
        world.Run(10);
        return sink.ToString();
    }

    private static Sink Watch(ClusterWorld world, SerfHost asker)
    {
        world.Hosts.ForEach(host => host.Runs ??= new Book());
        Sink sink = new();
        Assert.Null(asker.Serf.BeginRunWatch(
            new EventId(1, 2), true, default, 0, TimeSpan.FromMinutes(1), sink, world.Now));
        return sink;
    }

    private sealed class Book : IHandlerResultStore
    {
        public RunState State { get; set; } = RunState.Ended;

        public EventTarget? Target { get; init; }

        public RemoteCommand? Command { get; init; }

        public bool IsCoalesced { get; init; }

        public EventId? InAnyOrderWith { get; init; }

        public ulong Retry { get; private set; }

        public int AskedCount { get; private set; }

        public int StopCount { get; private set; }

        public void Report(EventId id, Action<EventReport> found)
        {
            AskedCount++;
            Retry = 0;
            found(new EventReport(State, [])
            {
                Target = Target,
                Rules = Command is null ? null : new CommandWatch(Command, startsUntil: 0),
                IsCoalesced = IsCoalesced,
                OutOfOrderWith = InAnyOrderWith,
                AllowsAnyOrder = InAnyOrderWith is not null,
            });
        }

        public void Probe(EventId probe, Action<EventReport> found) => Report(probe, found);

        public void Stop(EventId id, Signature signature) => StopCount++;

        void IHandlerResultStore.Retry(EventId id, RetryRequest retry, Action<EventReport> found)
        {
            Report(id, found);
            Retry = retry.Number;
        }
    }

    private sealed class Sink : IResultSink
    {
        private readonly SortedDictionary<string, RunState> _states = new(StringComparer.Ordinal);

        public bool HasEnded { get; private set; }

        public bool IsOutOfOrder { get; private set; }

        public void Reported(ByteString node, EventReport report)
        {
            _states[node.ToString()] = report.State;
            IsOutOfOrder |= report.IsOutOfOrder;
        }

        public void Ended() => HasEnded = true;

        public override string ToString() =>
            HasEnded ? string.Join(' ', _states.Select(one => $"{one.Key}={one.Value}")) : "not ended";
    }
}
