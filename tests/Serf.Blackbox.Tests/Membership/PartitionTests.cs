using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Membership;

/// <summary>
/// A network is cut through the middle of a cluster of six and heals. A class for each kind of cluster lets them run at
/// the same time.
/// </summary>
public abstract class Partition : BlackboxTest
{
    // Each node tries to reach one lost node every second. The first attempt begins within a second, times out within
    // another, and its result spreads in a third. The rest is for a busy machine.
    private static readonly TimeSpan _wholeAgain = TimeSpan.FromSeconds(3 + 12);

    // With half of the cluster gone a probe takes up to nine times as long, and an unconfirmed suspicion lasts 18
    // seconds.
    private static readonly TimeSpan _split = TimeSpan.FromSeconds((5 * 9) + 18 + 12);
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(40);

    protected void CutAndHeal(IReadOnlyList<string> binaries)
    {
        string config = Write("config.json", """{ "reconnect_interval": "1s" }""");
        SplitCluster cluster = Keep(new SplitCluster(binaries, _ => TimeSpan.Zero, number =>
        [
            "-profile=local", $"-config-file={config}", $"-event-handler=user={Recorder($"n{number}")}",
        ]));

        cluster.Cut();
        cluster.AwaitSplit(_split);
        Assert.All(cluster.Agents, agent => Assert.Equal(3, agent.Statuses().Split("=failed").Length - 1));

        // Joins across the cut time out without an answer.
        foreach (Agent agent in cluster.First)
        {
            CliResult join = agent.Cli("join", cluster.Second[0].Gossip);
            Assert.Equal(1, join.ExitCode);
            Assert.Contains("i/o timeout", join.Output + join.Error, StringComparison.Ordinal);
        }

        // Events reach only the half that sent them.
        SendAndAwait(cluster.First, "first");
        SendAndAwait(cluster.Second, "second");
        Assert.DoesNotContain(cluster.First, agent => Heard(agent, "second") > 0);
        Assert.DoesNotContain(cluster.Second, agent => Heard(agent, "first") > 0);

        cluster.Heal();
        cluster.AwaitWhole(_wholeAgain);

        SendAndAwait(cluster.Agents, "all");
        Assert.All(cluster.Agents, agent => Assert.Equal(1, Heard(agent, "all")));
    }

    private void SendAndAwait(IReadOnlyList<Agent> agents, string name)
    {
        agents[^1].Run("event", "-coalesce=false", name);
        foreach (Agent agent in agents)
        {
            Eventually.True(
                $"{name} reaches {agent.Name}", _patience, () => Heard(agent, name) > 0, agent.Process.Describe);
        }
    }

    private int Heard(Agent agent, string name)
    {
        return Recorded(agent.Name).Count(line => line.StartsWith($"user|{name}|", StringComparison.Ordinal));
    }
}

public sealed class PartitionTests : Partition
{
    [Fact]
    public void Six_of_ours_are_whole_again_soon_after_the_cut_heals()
    {
        Require.SplitNetwork();
        CutAndHeal([.. Enumerable.Repeat(Binaries.Ours, 6)]);
    }
}

public sealed class MixedPartitionTests : Partition
{
    [Fact]
    public void Three_of_ours_and_three_originals_are_whole_again_soon_after_the_cut_heals()
    {
        Require.Peer();
        Require.SplitNetwork();
        string ours = Binaries.Ours;
        string peer = Binaries.Peer;
        CutAndHeal([ours, ours, peer, ours, peer, peer]);
    }
}
