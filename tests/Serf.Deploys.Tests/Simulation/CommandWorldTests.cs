using System.Collections.Generic;
using System.Linq;
using Serf.Simulation.Commands;
using Xunit;

namespace Serf.Deploys.Tests.Simulation;

/// <summary>A few worlds that run commands; <c>serf-sim -commands</c> runs as many as there is time for.</summary>
public sealed class CommandWorldTests
{
    [Fact]
    [Trait("Category", "Long")]
    public void The_first_worlds_keep_the_promises_through_all_kinds_of_trouble()
    {
        SortedDictionary<string, int> sights = [];

        Assert.Empty(Enumerable.Range(1, 32).Select(seed => new CommandWorld((ulong)seed, sights).Run()).OfType<string>().ToList());
        Assert.All(
            [
                "altered command", "client without room", "connections blocked", "faulty piece", "gap of known size", "gap of unknown size",
                "long piece", "refused: expired", "refused: it was signed before this agent started",
                "refused: stopped before its start", "refused: the signature was used before",
                "refused: this node was down when the command was signed", "stopped by anna", "the agent ended during the run",
                "stopped through a relay", "stop waits for a command",
            ],
            sight => Assert.True(sights.GetValueOrDefault(sight) > 0, $"{sight} was not seen"));
    }

    [Fact]
    public void A_seed_repeats_its_world()
    {
        (SortedDictionary<string, int> first, SortedDictionary<string, int> second) = ([], []);

        Assert.Equal(new CommandWorld(5, first).Run(), new CommandWorld(5, second).Run());
        Assert.Equal(first, second);
    }
}
