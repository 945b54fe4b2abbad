using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility;

/// <summary>Names, removals and tags in mixed clusters.</summary>
public sealed class MixedMembershipTests : MixedTest
{
    // With this profile a vote lasts 8 seconds. The usual 3.2 are not enough on a busy machine.
    private const string LongVote = "-profile=wan";

    // The owner of the name and the second node run either program. The second one ends, and the owner learns that it
    // is right.
    [Theory]
    [InlineData(0, true)]
    [InlineData(0, false)]
    [InlineData(1, true)]
    [InlineData(1, false)]
    public void A_node_that_takes_a_known_name_ends_and_all_others_stay(int taken, bool isOurs)
    {
        Require.Peer();
        Agent[] agents = Three("c");
        Agent second = Keep(new Agent(
            isOurs ? Binaries.Ours : Binaries.Peer,
            agents[taken].Name,
            NextAddress(),
            [LongVote, $"-join={agents[taken].Gossip}", $"-join={agents[2].Gossip}"]));

        Assert.Equal(0, second.Process.WaitForExit(TimeSpan.FromSeconds(30)));
        string output = second.Process.Output;
        Assert.Matches(@"\[WARN\] serf: minority in name conflict resolution, quitting \[0 / [12]\]\n", output);
        Assert.Contains("[WARN] serf: Shutdown without a Leave\n", output, StringComparison.Ordinal);
        Assert.Contains("[WARN] agent: Serf shutdown detected, quitting\n", output, StringComparison.Ordinal);
        Assert.Contains("[INFO] agent: shutdown complete\n", output, StringComparison.Ordinal);
        if (isOurs)
        {
            // The original may notice the conflict twice and print its second result after this line.
            Assert.EndsWith("[INFO] agent: shutdown complete\n", output, StringComparison.Ordinal);
        }

        agents[taken].Process.WaitForOutput("[INFO] serf: majority in name conflict resolution [", Patience);
        string address = agents[taken].Gossip;
        foreach (Agent agent in agents)
        {
            agent.AwaitStatuses("c0=alive c1=alive c2=alive", Patience);
            JsonArray members = JsonNode.Parse(agent.Members(agent.Binary))!.AsArray();
            Assert.Equal(address, members[taken]!["addr"]!.GetValue<string>());
        }
    }

    [Fact]
    public void Our_agent_stays_in_a_cluster_of_two_with_an_original_of_the_same_name()
    {
        Require.Peer();
        Agent ours = Start("same");
        Agent second = Keep(new Agent(Binaries.Peer, "same", NextAddress(), [$"-join={ours.Gossip}"]));

        Assert.Equal(0, second.Process.WaitForExit(TimeSpan.FromSeconds(30)));
        ours.Process.WaitForOutput("[WARN] serf: no majority in name conflict resolution, staying [0 / 0]", Patience);
        ours.AwaitStatuses("same=alive");
    }

    [Fact]
    public void Without_name_conflict_resolution_our_agent_stays_in_any_case()
    {
        Require.Peer();
        Agent[] agents = Three("d");
        string config = Write("quiet.json", "{\"disable_name_resolution\": true}");
        Agent second = Keep(new Agent(
            Binaries.Ours, "d1", NextAddress(), [$"-join={agents[1].Gossip}", $"-config-file={config}"])).Started();

        second.Process.WaitForOutput("Names must be unique! (Resolution enabled: false)");
        agents[1].Process.WaitForOutput("serf: majority in name conflict resolution [", Patience);
        Assert.False(second.Process.HasExited);
    }

    [Fact]
    public void Either_kind_removes_the_dead_of_the_other_with_and_without_prune()
    {
        Require.Peer();
        Agent[] agents = Cluster("f");
        (Agent ours, Agent peer) = (agents[0], agents[2]);

        // A living member refutes it.
        ours.Run("force-leave", "f2");
        peer.Run("force-leave", "f0");
        Await("f0=alive f1=alive f2=alive f3=alive");
        agents[1].Process.Send(Signal.Kill);
        agents[3].Process.Send(Signal.Kill);
        Await("f0=alive f1=failed f2=alive f3=failed");

        peer.Run("force-leave", "f1");
        Await("f0=alive f1=left f2=alive f3=failed");
        ours.Run("force-leave", "f3");
        Await("f0=alive f1=left f2=alive f3=left");

        // The original may send all copies of a prune to the two dead members, and no state exchange repairs that.
        Eventually.True(
            "the prune arrives",
            Patience,
            () =>
            {
                peer.Run("force-leave", "-prune", "f1");
                return !ours.Run("members").Contains("f1 ", StringComparison.Ordinal);
            });
        Await("f0=alive f2=alive f3=left");
        ours.Run("force-leave", "-prune", "f3");
        Await("f0=alive f2=alive");
        ours.Process.WaitForOutput($"serf: EventMemberReap (forced): f1 {agents[1].Address}");

        void Await(string expected)
        {
            ours.AwaitStatuses(expected, Patience);
            peer.AwaitStatuses(expected, Patience);
        }
    }

    [Fact]
    public void A_leave_of_either_kind_is_a_leave_and_no_failure_on_ours()
    {
        Require.Peer();
        Agent[] agents = Cluster("l");
        agents[3].Run("leave");
        agents[1].Run("leave");

        agents[0].AwaitStatuses("l0=alive l1=left l2=alive l3=left", Patience);
        agents[2].AwaitStatuses("l0=alive l1=left l2=alive l3=left", Patience);
        agents[0].Process.WaitForOutput("EventMemberLeave: l1 ");
        agents[0].Process.WaitForOutput("EventMemberLeave: l3 ");
        Assert.DoesNotContain("EventMemberFailed", agents[0].Process.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Tags_set_and_deleted_on_either_side_are_seen_on_the_other()
    {
        Require.Peer();
        Agent[] agents = Cluster("t");
        agents[0].Run("tags", "-set", "a=1", "-set", "b=2");
        agents[2].Run("tags", "-set", "a=3", "-set", "b=4");
        Await("t0 a=1,b=2; t1 ; t2 a=3,b=4; t3 ");

        agents[0].Run("tags", "-delete", "a");
        agents[2].Run("tags", "-delete", "b", "-set", "c=5");
        Await("t0 b=2; t1 ; t2 a=3,c=5; t3 ");

        void Await(string expected)
        {
            foreach (Agent agent in agents)
            {
                string last = string.Empty;
                Eventually.True(
                    $"{agent.Name} sees {expected}", Patience, () => (last = TagsAt(agent)) == expected, () => last);
            }
        }
    }

    private static string TagsAt(Agent agent) => string.Join(
        "; ",
        JsonNode.Parse(agent.Members(agent.Binary))!.AsArray().Select(member => member!["name"] + " " + string.Join(
            ',', member["tags"]!.AsObject().OrderBy(tag => tag.Key, StringComparer.Ordinal)
                .Select(tag => tag.Key + "=" + tag.Value))));

    /// <summary>Three agents; the second one runs the original.</summary>
    private Agent[] Three(string prefix)
    {
        List<Agent> agents = [];
        for (int number = 0; number < 3; number++)
        {
            string binary = number == 1 ? Binaries.Peer : Binaries.Ours;
            agents.Add(StartOf(binary, $"{prefix}{number}", LongVote));
        }

        agents[1].Run("join", agents[0].Gossip, agents[2].Gossip);
        string expected = string.Join(' ', agents.Select(agent => $"{agent.Name}=alive"));
        agents.ForEach(agent => agent.AwaitStatuses(expected, Patience));
        return [.. agents];
    }
}
