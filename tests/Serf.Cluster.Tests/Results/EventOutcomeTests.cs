using System;
using System.Linq;
using Serf.Cluster.Results;
using Xunit;

namespace Serf.Cluster.Tests.Results;

public sealed class EventOutcomeTests
{
    [Fact]
    public void Only_a_successful_run_is_a_success_by_itself() => Assert.All(Enum.GetValues<RunState>(), state =>
    {
        EventOutcome outcome = new(Expectation.All);
        outcome.Add("a", new EventReport(state, []));
        outcome.Verify();
        Assert.Equal(state == RunState.Ended, outcome.Verdict == OutcomeVerdict.Success);
    });

    [Theory]
    [InlineData("", "100%", OutcomeVerdict.NoRun)]
    [InlineData("", "alive", OutcomeVerdict.NoRun)]
    [InlineData("Down", "alive", OutcomeVerdict.NoRun)]
    [InlineData("JoinedLater", "1%", OutcomeVerdict.NoRun)]
    [InlineData("NoHandler Down", "100%", OutcomeVerdict.NoHandler)]
    [InlineData("NoHandler", "0", OutcomeVerdict.Success)]
    [InlineData("Ended Ended Ended Silent", "75%", OutcomeVerdict.Success)]
    [InlineData("Ended Ended Ended Silent", "76%", OutcomeVerdict.TooFew)]
    [InlineData("Ended Ended", "3", OutcomeVerdict.TooFew)]
    [InlineData("item Elsewhere Foreign", "100%", OutcomeVerdict.Success)]
    [InlineData("Ended Queued", "1", OutcomeVerdict.JobQueued)]
    [InlineData("Ended Taken", "1", OutcomeVerdict.TooFew)]
    [InlineData("Ended Elsewhere", "100%", OutcomeVerdict.JobWithoutResult)]
    internal void The_verdict_follows_from_all_nodes(string states, string expect, OutcomeVerdict verdict)
    {
        Assert.True(Expectation.TryParse(expect, out Expectation expectation));
        EventOutcome outcome = new(expectation);
        foreach ((int index, string word) in states.Split(' ', StringSplitOptions.RemoveEmptyEntries).Index())
        {
            RunState state = word == "item" ? RunState.Ended : Enum.Parse<RunState>(word);
            outcome.Add($"n{index}", new EventReport(state, []) { IsJob = word is "item" or "Queued" or "Taken" or "Elsewhere" });
        }

        outcome.Verify();
        Assert.Equal(verdict, outcome.Verdict);
    }

    [Fact]
    public void A_node_that_goes_down_during_its_run_is_not_excused_as_absent()
    {
        EventOutcome outcome = new(Expectation.All with { IsOfLiving = true });
        outcome.Add("before", new EventReport(RunState.Down, []));
        outcome.Add("during", new EventReport(RunState.Waiting, []));
        outcome.Add("during", new EventReport(RunState.Down, []));

        Assert.Equal((NodeOutcome.Excused, NodeOutcome.Down), (outcome.Of("before"), outcome.Of("during")));
    }

    [Theory]
    [InlineData("")]
    [InlineData("-1")]
    [InlineData("101%")]
    [InlineData("alive%")]
    public void Other_expectations_are_refused(string text) => Assert.False(Expectation.TryParse(text, out _));
}
