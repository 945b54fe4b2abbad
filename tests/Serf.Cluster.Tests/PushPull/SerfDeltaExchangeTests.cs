using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Checkers;
using Serf.Swim;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.PushPull;

/// <summary>
/// State exchanges by difference. No packet arrives in these clusters, so that everything comes by an
/// exchange.
/// </summary>
public sealed class SerfDeltaExchangeTests
{
    private static readonly SerfOptions Ours = ClusterWorld.Plain;
    private static readonly NodeAddress Stranger = NodeAddress.FromIPv4(0x0A0000FE, 7946);

    private static readonly SwimOptions Silent = SwimOptions.Lan with
    {
        Compression = false, ProbeInterval = TimeSpan.FromHours(1), PushPullInterval = TimeSpan.FromSeconds(4),
    };

    [Fact]
    public void Two_nodes_with_nothing_new_send_a_digest_and_an_empty_answer()
    {
        (ClusterWorld world, SerfHost first, SerfHost second) = Pair();
        first.HearEvent("deploy", 1, [1, 2, 3]);
        second.HearEvent("deploy", 1, [1, 2, 3]);

        List<byte[]> sent = Exchange(world);

        Assert.All(sent.Where((_, place) => place % 2 == 0), message => Assert.Equal(200, message[0]));
        Assert.All(sent.Where((_, place) => place % 2 != 0), message => Assert.Equal(201, message[0]));
        Assert.All(sent, message => Assert.InRange(message.Length, 1, 260));
        Assert.DoesNotContain(first.Lines.Concat(second.Lines), line => line.Contains("[ERR]", StringComparison.Ordinal));
    }

    [Fact]
    public void With_5000_members_and_nothing_new_an_exchange_takes_a_fiftieth_of_a_whole_one()
    {
        (ClusterWorld world, SerfHost first, SerfHost second) = Pair(swim: Silent with { Compression = true });
        for (int number = 0; number < 5000; number++)
        {
            byte[] claim = SwimMessage.Alive($"node-{number}", NodeAddress.FromIPv4(0x0A010000 + (uint)number, 7946));
            first.Node.Receive(Stranger, claim, world.Now);
            second.Node.Receive(Stranger, claim, world.Now);
        }

        long Measure(Action begin)
        {
            List<byte[]> sent = [];
            (first.Records, second.Records, first.SentOnStreams, second.SentOnStreams) = (true, true, sent, sent);
            begin();
            world.Run(0.5);
            Assert.Equal(2, sent.Count);
            return sent.Sum(message => (long)message.Length);
        }

        long whole = Measure(() => first.Node.PushPull(second.Address, join: false, world.Now));
        long compared = Measure(
            () => first.Node.BeginRegularExchange(first.Node.Find(second.Serf.Name.Span)!, world.Now));

        Assert.InRange(compared, 1, whole / 50);
    }

    [Fact]
    public void A_member_that_one_node_knows_comes_over_and_no_other()
    {
        (ClusterWorld world, SerfHost first, SerfHost second) = Pair();
        first.Node.Receive(Stranger, SwimMessage.Alive("x", Stranger), world.Now);

        List<byte[]> sent = Exchange(world);

        Assert.Equal(MemberStatus.Alive, second.StatusOf("x"));
        Assert.Equal([200, 201, 201], sent.Take(3).Select(message => (int)message[0]));
        Assert.Equal([200, 201], sent.TakeLast(2).Select(message => (int)message[0]));
        Assert.DoesNotContain(sent, message => message.AsSpan().IndexOf("Incarnation"u8) >= 0
            && message.AsSpan().IndexOf("x"u8) < 0);
    }

    [Fact]
    public void A_change_a_leave_and_a_suspicion_come_over()
    {
        (ClusterWorld world, SerfHost first, SerfHost second) = Pair();
        foreach (SerfHost host in world.Hosts)
        {
            host.Node.Receive(Stranger, SwimMessage.Alive("x", Stranger), world.Now);
            host.Node.Receive(Stranger, SwimMessage.Alive("y", Stranger), world.Now);
            host.Node.Receive(Stranger, SwimMessage.Alive("z", Stranger), world.Now);
        }

        first.Node.Receive(Stranger, SwimMessage.Alive("x", Stranger, 2), world.Now);
        second.Node.Receive(Stranger, SwimMessage.Dead("y", 1, "y"), world.Now);
        second.Node.Receive(Stranger, SwimMessage.Suspect("z", 1, "q"), world.Now);
        Exchange(world);

        Assert.Equal(2u, second.Node.Find("x"u8)!.Incarnation);
        Assert.Equal(MemberState.Left, first.Node.Find("y"u8)!.State);
        Assert.Equal(MemberState.Suspect, first.Node.Find("z"u8)!.State);
    }

    [Fact]
    public void Intents_come_over_also_about_members_that_have_failed()
    {
        (ClusterWorld world, SerfHost first, SerfHost second) = Pair();
        foreach (SerfHost host in world.Hosts)
        {
            host.Node.Receive(Stranger, SwimMessage.Alive("x", Stranger), world.Now);
            host.Node.Receive(Stranger, SwimMessage.Alive("y", Stranger), world.Now);
            host.Node.Receive(Stranger, SwimMessage.Dead("y", 1, "q"), world.Now);
            Assert.Equal(MemberStatus.Failed, host.StatusOf("y"));
        }

        first.HearJoin("x", 40);
        second.HearLeave("y", 50);
        Exchange(world);

        Assert.Equal(40ul, SentState.Times(second.Serf)["x"]);
        Assert.Equal(MemberStatus.Left, first.StatusOf("y"));
        Assert.Equal(second.Serf.ClockTimes, first.Serf.ClockTimes);
        Assert.Equal(RestChecker.StateSum(second.Serf), RestChecker.StateSum(first.Serf));
    }

    [Fact]
    public void A_leave_reaches_a_node_that_still_looks_for_the_peer()
    {
        SerfOptions hasty = Ours with { ReconnectTimeout = TimeSpan.Zero, ReapInterval = TimeSpan.FromSeconds(1) };
        (ClusterWorld world, SerfHost first, SerfHost second) = Pair(hasty);
        foreach (SerfHost host in world.Hosts)
        {
            host.Node.Receive(Stranger, SwimMessage.Alive("y", Stranger), world.Now);
            host.Node.Receive(Stranger, SwimMessage.Dead("y", 1, "q"), world.Now);
        }

        first.HearLeave("y", 50);
        world.Run(1.5);
        Assert.Equal("y", Assert.Single(second.Serf.LostPeers()).Name.ToString());
        Exchange(world);

        Assert.Empty(second.Serf.LostPeers());
    }

    [Fact]
    public void Only_the_events_that_a_node_lacks_come_over()
    {
        (ClusterWorld world, SerfHost first, SerfHost second) = Pair();
        for (ulong time = 1; time < 40; time++)
        {
            first.HearEvent($"old{time}", time);
            second.HearEvent($"old{time}", time);
        }

        first.HearEvent("one", 40);
        second.HearEvent("two", 38);
        first.HearEvent("three", 39);
        first.Forget();
        second.Forget();
        List<byte[]> sent = Exchange(world);

        Assert.Equal(["user two"], first.Events);
        Assert.Equal(["user three", "user one"], second.Events);
        Assert.DoesNotContain(sent, message => message.AsSpan().IndexOf("old37"u8) >= 0);
    }

    [Fact]
    public void Events_from_before_a_join_that_left_them_out_are_not_sent_again_and_again()
    {
        ClusterWorld world = new(5);
        SerfHost first = world.Add("n0", Ours, Silent);
        for (ulong time = 1; time < 40; time++)
        {
            first.HearEvent($"old{time}", time);
        }

        SerfHost newcomer = world.Add("n1", Ours, Silent);
        newcomer.Join([first], ignoreOld: true);
        world.Run(3);
        world.Net.PacketPasses = (_, _) => false;
        newcomer.Forget();

        List<byte[]> sent = Exchange(world);

        Assert.Empty(newcomer.Events);
        Assert.DoesNotContain(sent, message => message[0] == (byte)MessageType.PushPull);
        Assert.DoesNotContain(sent, message => message.AsSpan().IndexOf("old"u8) >= 0);
    }

    [Fact]
    public void Others_get_whole_states_as_ever()
    {
        // The second node has eager gossip, but shows no release.
        (ClusterWorld world, SerfHost first, _) = Pair(second: ClusterWorld.Plain with { AnnouncedRelease = default });
        List<byte[]> sent = [];
        (first.Records, first.SentOnStreams) = (true, sent);

        Assert.True(first.Node.ExchangeWith("n1"u8, world.Now, static _ => { }));
        world.Run(0.1);

        Assert.Equal((byte)MessageType.PushPull, Assert.Single(sent)[0]);
    }

    [Fact]
    public void A_node_that_has_just_started_anew_gets_a_whole_state()
    {
        (ClusterWorld world, SerfHost first, SerfHost second) = Pair();
        first.HearEvent("deploy", 1);
        world.Kill(second);
        SerfHost again = world.Add("n1", Ours, Silent, second.Address);
        again.Records = true;

        List<byte[]> sent = Exchange(world);

        Assert.Equal([200, 6, 6], sent.Take(3).Select(message => (int)message[0]));
        Assert.Equal(MemberStatus.Alive, again.StatusOf("n0"));
        Assert.Contains("user deploy", again.Events);
        Assert.Contains(first.Lines, line => line.Contains("did not compare states", StringComparison.Ordinal));
    }

    [Fact]
    public void A_peer_that_does_not_know_the_digest_gets_a_whole_state_at_once()
    {
        (ClusterWorld world, SerfHost first, SerfHost second) = Pair();
        first.Node.Receive(Stranger, SwimMessage.Alive("x", Stranger), world.Now);
        first.Damage = message => message[0] = message[0] == 200 ? (byte)199 : message[0];
        second.Damage = first.Damage;

        List<byte[]> sent = Exchange(world);

        Assert.Equal([199, 6, 6], sent.Take(3).Select(message => (int)message[0]));
        Assert.Equal(MemberStatus.Alive, second.StatusOf("x"));
    }

    /// <param name="type">The message whose content is damaged.</param>
    /// <param name="place">In the content; from its end if below 0.</param>
    [Theory]
    [InlineData(MessageType.Digest, 0)]
    [InlineData(MessageType.Digest, 7)]
    [InlineData(MessageType.Digest, -1)]
    [InlineData(MessageType.Digest, -5)]
    [InlineData(MessageType.Difference, 0)]
    [InlineData(MessageType.Difference, 1)]
    internal void A_damaged_message_loses_nothing(MessageType type, int place)
    {
        (ClusterWorld world, SerfHost first, SerfHost second) = Pair();
        first.Node.Receive(Stranger, SwimMessage.Alive("x", Stranger), world.Now);
        first.HearEvent("start", 1);
        second.HearEvent("start", 1);
        second.HearEvent("deploy", 2);
        int count = 0;
        foreach (SerfHost host in world.Hosts)
        {
            host.Damage = message =>
            {
                if (message[0] == (byte)type)
                {
                    MsgpackReader reader = new(message[1..]);
                    Assert.Equal(ReadStatus.Ok, WireCodec.Read(ref reader, out UserStreamHeader header));
                    Span<byte> content = message[^(int)header.MessageSize..];
                    content[place < 0 ? content.Length + place : place] ^= 0xFF;
                    count++;
                }
            };
        }

        Exchange(world);

        Assert.NotEqual(0, count);
        Assert.Equal(MemberStatus.Alive, second.StatusOf("x"));
        Assert.Contains("user deploy", first.Events);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Label_and_keys_hold_for_all_messages(bool compresses)
    {
        ClusterWorld world = new(9);
        for (byte number = 0; number < 2; number++)
        {
            Keyring keys = new();
            keys.Add("0123456789abcdef"u8.ToArray());
            world.Add($"n{number}", Ours, Silent with
            {
                Compression = compresses,
                Label = ByteString.FromText("blue"),
                Encryption = new Encryption(keys, new CountingEntropy(number), 1),
            });
        }

        world.Hosts[1].Join([world.Hosts[0]]);
        world.Run(1);
        world.Net.PacketPasses = (_, _) => false;
        for (int number = 0; number < 50; number++)
        {
            world.Hosts[number % 2].HearEvent($"event{number}", (ulong)number + 1);
        }

        Exchange(world);

        Assert.All(world.Hosts, host => Assert.Equal(50, host.Delivered.OfType<UserEvent>().Count()));
        Assert.DoesNotContain(
            world.Hosts.SelectMany(host => host.Lines),
            line => line.Contains("compares no", StringComparison.Ordinal));
    }

    private static (ClusterWorld World, SerfHost First, SerfHost Second) Pair(
        SerfOptions? options = null, SerfOptions? second = null, SwimOptions? swim = null)
    {
        ClusterWorld world = new(3);
        world.Add("n0", options ?? Ours, swim ?? Silent);
        world.Add("n1", second ?? options ?? Ours, swim ?? Silent);
        world.Hosts[1].Join([world.Hosts[0]]);
        world.Run(2);
        world.Net.PacketPasses = (_, _) => false;
        return (world, world.Hosts[0], world.Hosts[1]);
    }

    /// <summary>Lets time pass for at least one exchange of each node.</summary>
    /// <returns>The messages of all streams, in their order.</returns>
    private static List<byte[]> Exchange(ClusterWorld world)
    {
        List<byte[]> sent = [];
        foreach (SerfHost host in world.Hosts)
        {
            host.Records = true;
            host.SentOnStreams = sent;
        }

        // A node may also draw a member that is not there.
        for (int round = 0; round < 5 && sent.Count == 0; round++)
        {
            world.Run(8.5);
        }

        Assert.NotEmpty(sent);
        return sent;
    }
}
