using System;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility;

/// <summary>Members that return after a leave, or after an end so short that no other member noticed it.</summary>
public sealed class MixedReturnTests : MixedTest
{
    private const int OurIndex = 1;
    private const int TheirIndex = 3;

    [Fact]
    public void A_node_that_left_can_rejoin_through_a_node_of_the_other_kind()
    {
        Require.Peer();
        Agent[] agents = Cluster("b");
        string alive = string.Join(' ', agents.Select(agent => $"{agent.Name}=alive"));
        foreach (int index in new[] { OurIndex, TheirIndex })
        {
            Agent gone = agents[index];
            if (index == OurIndex)
            {
                gone.Process.Send(Signal.Interrupt);
            }
            else
            {
                // After a signal the original aborts a leave that takes three seconds.
                gone.Run("leave");
            }

            Assert.Equal(0, gone.Process.WaitForExit());
            string left = alive.Replace($"{gone.Name}=alive", $"{gone.Name}=left", StringComparison.Ordinal);
            foreach (Agent other in agents.Where(agent => agent != gone))
            {
                other.AwaitStatuses(left, Patience);
            }

            agents[index] = Return(gone, $"-join={OfOtherKind(agents, index).Gossip}");
            foreach (Agent agent in agents)
            {
                agent.AwaitStatuses(alive, Patience);
            }

            IsHeardByAndHears(agents, index);
        }
    }

    [Fact]
    public void A_node_that_restarts_unnoticed_has_its_new_tags_and_never_failed()
    {
        Require.Peer();
        Agent[] agents = Cluster("r");
        string alive = string.Join(' ', agents.Select(agent => $"{agent.Name}=alive"));
        foreach (int index in new[] { OurIndex, TheirIndex })
        {
            Agent dead = agents[index];
            dead.Process.Send(Signal.Kill);
            dead.Process.WaitForExit();
            agents[index] = Return(dead, $"-join={OfOtherKind(agents, index).Gossip}", "-tag", $"life=second-{index}");
            foreach (Agent agent in agents)
            {
                Eventually.True(
                    $"{agent.Name} sees the second life of {dead.Name}",
                    Patience,
                    () => agent.Run("members", "-tag", $"life=second-{index}")
                        .StartsWith(dead.Name + " ", StringComparison.Ordinal),
                    DescribeAll);
                agent.AwaitStatuses(alive, Patience);
            }

            IsHeardByAndHears(agents, index);
        }

        Assert.All(agents, agent => Assert.DoesNotContain(
            "EventMemberFailed", agent.Process.Output, StringComparison.Ordinal));
    }

    [Fact]
    public void An_original_and_one_of_ours_that_restart_together_soon_see_each_other()
    {
        Require.Peer();
        // The regular exchange of states comes after half a minute. The agents must find each other earlier.
        TimeSpan soon = TimeSpan.FromSeconds(12);
        Agent[] agents = Cluster("t");
        string alive = string.Join(' ', agents.Select(agent => $"{agent.Name}=alive"));
        for (int round = 0; round < 4; round++)
        {
            foreach (int index in new[] { TheirIndex, OurIndex })
            {
                agents[index].Run("leave");
                Assert.Equal(0, agents[index].Process.WaitForExit());
            }

            agents[0].AwaitStatuses("t0=alive t1=left t2=alive t3=left", Patience);
            agents[2].AwaitStatuses("t0=alive t1=left t2=alive t3=left", Patience);

            // Both start at the same time.
            agents[TheirIndex] = Begin(agents[TheirIndex], $"-join={agents[0].Gossip}");
            agents[OurIndex] = Begin(agents[OurIndex], $"-join={agents[2].Gossip}");
            agents[TheirIndex].Started();
            agents[OurIndex].Started();
            foreach (Agent agent in agents)
            {
                agent.AwaitStatuses(alive, soon);
            }
        }
    }

    private static Agent OfOtherKind(Agent[] agents, int index) => agents[(index + 2) % agents.Length];

    private Agent Return(Agent gone, params string[] flags) => Begin(gone, flags).Started();

    private Agent Begin(Agent gone, params string[] flags)
    {
        string handler = $"-event-handler=user={Recorder(gone.Name)}";
        return Keep(new Agent(gone.Binary, gone.Name, gone.Address, [handler, .. flags]));
    }

    /// <summary>The returned member sends an event and receives one.</summary>
    private void IsHeardByAndHears(Agent[] agents, int index)
    {
        foreach (Agent sender in new[] { agents[index], OfOtherKind(agents, index) })
        {
            string name = $"{sender.Name}-with-{index}";
            sender.Run("event", "-coalesce=false", name);
            foreach (Agent agent in agents)
            {
                Eventually.True(
                    $"{name} reaches {agent.Name}",
                    Patience,
                    () => Recorded(agent.Name).Any(line => line.StartsWith($"user|{name}|", StringComparison.Ordinal)),
                    DescribeAll);
            }
        }
    }
}
