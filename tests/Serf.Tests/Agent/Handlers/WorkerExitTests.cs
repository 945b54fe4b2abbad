using System;
using System.Linq;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>What follows when the program of a persistent handler exits with an event that it has read.</summary>
public sealed class WorkerExitTests : StoredHandlerFixture
{
    [Fact]
    public void After_an_answer_an_exit_with_0_passes_the_event_to_the_next_program()
    {
        Run("user", $"read -r line; {Record("worker", "echo")}; echo ok; read -r line", count: 3);

        Assert.Equal(["worker 0 1", "worker 1 1", "worker 2 1"], Lines());
    }

    [Fact]
    public void A_child_that_holds_the_output_does_not_hide_the_exit()
    {
        // It outlives each program, and ends when the test's directory is removed.
        string child = "while [ -e \"$0\" ]; do sleep 0.1; done &";
        Run("user", $"read -r line; {Record("worker", "echo")}; echo ok; read -r line; {child}", count: 3);

        Assert.Equal(["worker 0 1", "worker 1 1", "worker 2 1"], Lines());
    }

    [Theory]
    [InlineData("user", 2)]
    [InlineData("user,no-repeat", 1)]
    public void An_event_that_makes_each_program_exit_with_0_fails(string filters, int runCount)
    {
        string status = Run(
            filters,
            $"while read -r line; do {Record("worker", "echo")}; case $line in *'\"payload\":\"1\"'*) exit; esac; echo ok; done",
            count: 2);

        Assert.Equal("exit status 0", status);
        Assert.Equal(["worker 0 1", .. Enumerable.Repeat("worker 1 1", runCount)], Lines());
    }

    // With a growing delay, they would take longer than the test waits.
    [Fact]
    public void Fatal_exits_cause_no_delay()
    {
        string status = Run("user,fatal:65", $"read -r line; {Record("worker", "echo")}; exit 65", count: 25);

        Assert.Equal("exit status 65", status);
        Assert.Equal(25, Lines().Length);
        Assert.DoesNotContain(Observer.Lines, static line => line.Contains("in a row", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Other_exits_cause_a_growing_delay_with_a_warning()
    {
        Run("user,fatal:65", $"read -r line; {Record("worker", "echo")}; exit 1", count: 5);

        Assert.EndsWith(
            "has failed 5 times in a row, not starting it again for 1.6s",
            Assert.Single(Observer.Lines, static line => line.Contains("in a row", StringComparison.Ordinal)),
            StringComparison.Ordinal);
    }

    /// <returns>The status of the last run.</returns>
    private string Run(string filters, string script, int count)
    {
        Configure([], $"{filters}=sh {Write("worker.sh", script)}");
        Send(count);
        Await(count);
        Until(() => Runner.Ask() is [{ Waiting: 0, IsRunning: false }], "the worker is idle");
        return Runner.Ask()[0].LastStatus;
    }
}
