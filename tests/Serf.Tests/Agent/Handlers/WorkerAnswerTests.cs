using System;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>Which lines of a persistent handler without prefetch are verdicts.</summary>
public sealed class WorkerAnswerTests : StoredHandlerFixture
{
    [Theory]
    // The greeting covers the first event.
    [InlineData("echo answer-ids; while next; do echo ok 200; sleep 0.2; echo $id error real; done", 1)]
    // A line from before the greeting, whether or not the agent sees it before the program reads.
    [InlineData("echo ok up; echo answer-ids; while next; do echo $id error real; done", 1)]
    [InlineData("echo ok up; sleep 0.3; while next; do echo error real; done", 1)]
    // Without a greeting: a line that is flushed with the first answer, and all after that.
    [InlineData("while next; do printf 'ok 200\\n%s error real\\n' $id; done", 1)]
    [InlineData("next; echo $id ok; while next; do echo ok 200; sleep 0.2; echo $id error real; done", 2)]
    // A stray line has passed for the first answer, and the real one comes during the second event.
    [InlineData("next; echo ok 200; old=$id; next; echo $old ok; echo ok 200; sleep 0.2; echo $id error real; cat >&2", 2)]
    [InlineData("next; echo ok 200; sleep 0.3; echo ok; sleep 0.3; while next; do echo error real; done", 2)]
    // A log line that begins with the ID is no answer, and so does not ask for IDs.
    [InlineData("while next; do echo $id errors=0; echo error real; done", 2)]
    // Plain answers: a line that comes with the real answer, and one that comes while the event is being read.
    [InlineData("while next; do printf 'ok 200\\nerror real\\n'; done", 1)]
    [InlineData("dd bs=1 count=1 2>/dev/null >&2; echo ok 200; sleep 0.3; while next; do echo error real; done", 1)]
    public void A_stray_line_is_no_verdict(string script, int count) => Assert.Equal("error real", Run(script, count));

    [Fact]
    public void A_program_that_is_offered_IDs_greets_without_a_warning()
    {
        Assert.Equal("ok", Run("[ $SERF_ANSWER_IDS = 1 ] && echo answer-ids && while next; do echo $id ok; done", 3));

        Assert.DoesNotContain(Observer.Lines, static line => line.Contains("skipping", StringComparison.Ordinal));
    }

    [Fact]
    public void A_log_line_does_not_close_the_input_of_a_slow_program_that_has_greeted()
    {
        Assert.Equal("ok", Run("echo answer-ids; while next; do echo exporting; sleep 0.6; echo $id ok; done", 1));

        Assert.Contains(Observer.Lines, static line => line.Contains("has not answered", StringComparison.Ordinal));
        Assert.DoesNotContain(Observer.Lines, static line => line.Contains("closing its input", StringComparison.Ordinal));
    }

    /// <returns>The outcome of the last event.</returns>
    private string Run(string script, int count)
    {
        string next = $$"""
            next() { read -r line || return; {{Record("worker", "echo")}}; id=${line#*'"id":"'}; id=${id%%'"'*}; }

            """;
        Configure([], $"user=sh {Write("worker.sh", next + script)}");
        Send(count);
        Await(count);
        Until(() => Runner.Ask() is [{ Waiting: 0, IsRunning: false }], "the worker is idle");
        return Runner.Ask()[0].LastStatus;
    }
}
