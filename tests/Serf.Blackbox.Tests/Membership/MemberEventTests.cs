using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Membership;

/// <summary>
/// Handlers and streams that apply every member event must have the members that <c>serf members</c> lists, whatever
/// program the members run.
/// </summary>
public sealed class MemberEventTests : BlackboxTest
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_restart_with_a_new_role_is_a_leave_and_a_join_with_that_role(bool isOurs)
    {
        Require.Peer();
        Agent hub = Hub();
        Agent web = Begin(isOurs, "web", NextAddress(), hub, "-tag", "role=web");
        AwaitTold(hub, "role=web");
        web.Run("leave");
        web.Process.WaitForExit();

        Begin(isOurs, "web", web.Address, hub, "-tag", "role=db");

        AwaitTold(hub, "role=db");
        Assert.Equal(
            ["member-join role=web", "member-leave role=web", "member-join role=db"],
            Lines("all").Where(line => line[1] == "web").Select(line => $"{line[0]} {line[4]}"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_member_that_dies_and_returns_elsewhere_fails_at_the_old_address_and_joins_at_the_new_one(bool isOurs)
    {
        Require.Peer();
        Agent hub = Hub();
        Agent other = Begin(isOurs: true, "other", NextAddress(), hub);
        Agent web = Begin(isOurs, "web", NextAddress(), hub);
        AwaitTold(hub, web.Address);
        web.Process.Send(Signal.Kill);
        web.Process.WaitForExit();
        if (!isOurs)
        {
            // A member of the original cannot return before its old address has failed.
            hub.AwaitStatuses("hub=alive other=alive web=failed", Patience);
        }

        Agent moved = Begin(isOurs, "web", NextAddress(), other);

        AwaitTold(hub, moved.Address);
        Assert.Equal(
            [$"member-join {web.Address}", $"member-failed {web.Address}", $"member-join {moved.Address}"],
            Lines("all").Where(line => line[1] == "web").Select(line => $"{line[0]} {line[2]}"));
    }

    [Fact]
    public void Tags_that_are_set_at_once_come_with_the_join()
    {
        Require.Peer();
        Agent hub = Hub();
        foreach (bool isOurs in new[] { true, false })
        {
            string name = isOurs ? "ours" : "theirs";

            // On a busy machine the tags may arrive after the join was delivered, and are an update then.
            Eventually.InTime(TimeSpan.FromSeconds(0.9), watch =>
            {
                string each = name + watch.GetHashCode() + Lines("all").Length;
                watch.Start();
                Begin(isOurs, each, NextAddress(), hub).Run("tags", "-set", "role=" + each);
                watch.Stop();
                AwaitTold(hub, "role=" + each);
                string[] told = Assert.Single(Lines("all"), line => line[1] == each);
                Assert.Equal(("member-join", "role=" + each), (told[0], told[4]));
            });
        }
    }

    [Fact]
    public void Member_events_of_a_restless_cluster_add_up_to_the_list_of_members()
    {
        Require.Peer();
        Agent hub = Hub();
        using RpcConnection stream = hub.Connect();
        ulong events = stream.Send("stream", new() { ["Type"] = "*" });
        stream.Receive(hasBody: false);
        Agent[] nodes = [.. Enumerable.Range(0, 4).Select(number =>
            Begin(number % 2 == 0, $"n{number}", NextAddress(), hub, "-tag", "life=0"))];
        MemberFollower client = new();
        for (int life = 1; life <= 4; life++)
        {
            // Each node ends in another way in each of its lives.
            for (int number = 0; number < nodes.Length; number++)
            {
                Agent node = nodes[number];
                bool isOurs = number % 2 == 0;
                bool leaves = (life + number) % 4 < 2;

                // A killed original would lose its name at another address.
                bool moves = (life + number) % 2 == 0 && (isOurs || leaves);
                if (leaves)
                {
                    node.Run("leave");
                }
                else
                {
                    node.Process.Send(Signal.Kill);
                }

                node.Process.WaitForExit();
                nodes[number] = Begin(
                    isOurs, node.Name, moves ? NextAddress() : node.Address, hub, "-tag", $"life={life}");
                hub.Run("force-leave", nodes[(number + 1) % nodes.Length].Name);
            }

            if (life == 2)
            {
                List(stream, client, events);
            }
        }

        nodes[3].Process.Send(Signal.Kill);
        Eventually.True(
            "n3 is gone, and all others are there",
            Patience,
            () => hub.Statuses() is "hub=alive n0=alive n1=alive n2=alive n3=failed"
                or "hub=alive n0=alive n1=alive n2=alive n3=left",
            DescribeAll);
        hub.Run("force-leave", "-prune", "n3");
        AwaitTold(hub, "life=4");
        Eventually.True(
            "the client has the members of the list",
            Patience,
            () =>
            {
                hub.Run("event", "-coalesce=false", "mark");
                Follow(stream, client, reply => "user".Equals(reply.Body!["Event"]));
                return client.Members == MemberFollower.Listed(hub).Members;
            },
            () => $"It has {client.Members}\nnot {MemberFollower.Listed(hub).Members}\n{DescribeAll()}");
    }

    /// <summary>
    /// An agent of ours with a handler that records everything, one of a load balancer, and a slow one.
    /// </summary>
    private Agent Hub() => Start(
        "hub",
        "-broadcast-timeout=30s",
        $"-event-handler={Handler("all")}",
        $"-event-handler=member-join,member-leave,member-failed={Handler("balancer")}",
        $"-event-handler={Handler("slow", "sleep 0.5")}");

    private string Handler(string name, string first = ":") =>
        MemberFollower.Handler(PathOf(name + ".sh"), PathOf(name), first);

    private Agent Begin(bool isOurs, string name, string address, Agent seed, params string[] flags) =>
        Keep(new Agent(
            isOurs ? Binaries.Ours : Binaries.Peer,
            name,
            address,
            ["-broadcast-timeout=30s", $"-retry-join={seed.Gossip}", "-retry-interval=1s", .. flags])).Started();

    private string[][] Lines(string handler) => File.Exists(PathOf(handler))
        ? [.. File.ReadAllLines(PathOf(handler)).Select(line => line.Split('\t'))]
        : [];

    /// <summary>Waits until the list shows the change and each handler has the members of the list.</summary>
    private void AwaitTold(Agent hub, string what)
    {
        string listed = string.Empty;
        Eventually.True(
            $"all handlers have the members of the list, with {what}",
            Patience,
            () =>
            {
                MemberFollower list = MemberFollower.Listed(hub);
                listed = list.Members;
                return listed.Contains(what, StringComparison.Ordinal)
                    && MemberFollower.Of(PathOf("all")).Members == listed
                    && MemberFollower.Of(PathOf("slow")).Members == listed
                    && MemberFollower.Of(PathOf("balancer")).Backends == list.Backends;
            },
            () => $"The list shows {listed}\nthey have {MemberFollower.Of(PathOf("all")).Members}\n"
                + $"{MemberFollower.Of(PathOf("slow")).Members}\n{MemberFollower.Of(PathOf("balancer")).Backends}\n"
                + DescribeAll(),
            TimeSpan.FromMilliseconds(100));
    }

    /// <summary>A client that connects in the middle: it reads the list and then follows the events.</summary>
    private static void List(RpcConnection stream, MemberFollower client, ulong events)
    {
        ulong list = stream.Send("members");
        RpcReply reply = stream.Receive(hasBody: true);
        while (reply.Seq != list)
        {
            Assert.Equal(events, reply.Seq);
            reply = stream.Receive(hasBody: true);
        }

        foreach (object? member in (List<object?>)reply.Body!["Members"]!)
        {
            Dictionary<string, object?> record = (Dictionary<string, object?>)member!;
            string kind = record["Status"] switch
            {
                "left" => "member-leave",
                "failed" => "member-failed",
                _ => "member-join",
            };
            client.Apply(kind, record);
        }
    }

    private static void Follow(RpcConnection stream, MemberFollower client, Func<RpcReply, bool> isLast)
    {
        stream.ReceiveUntil(reply =>
        {
            if (reply.Body!.TryGetValue("Members", out object? members))
            {
                foreach (object? member in (List<object?>)members!)
                {
                    client.Apply((string)reply.Body["Event"]!, (Dictionary<string, object?>)member!);
                }
            }

            return isLast(reply);
        });
    }
}
