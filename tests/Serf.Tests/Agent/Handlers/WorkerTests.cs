using System;
using System.Threading;
using Serf.Cluster.Handlers;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>Events that are larger than a pipe, and the time limit of a worker.</summary>
public sealed class WorkerTests
{
    private const int EventSize = 1 << 20;

    [Fact]
    public void A_program_that_does_not_read_a_large_event_runs_into_the_limit() =>
        Assert.Equal("signal: killed", Run("sleep 20", TimeSpan.FromMilliseconds(200)));

    [Fact]
    public void A_program_that_writes_without_end_runs_into_the_limit() =>
        Assert.Equal("signal: killed", Run("yes", TimeSpan.FromMilliseconds(200)));

    [Theory]
    [InlineData(0)]
    [InlineData(60_000)]
    public void An_event_larger_than_a_pipe_arrives_whole(int timeout) => Assert.Equal(
        "ok",
        Run(
            $"sh -c 'sleep 0.2; size=$(head -n 1 | wc -c); [ $size -gt {EventSize} ] && echo ok'",
            TimeSpan.FromMilliseconds(timeout)));

    /// <returns>The outcome of the run.</returns>
    private static string Run(string command, TimeSpan timeout)
    {
        using HandlerFixture bed = new();
        bed.Runner.SetLimits(timeout);
        bed.Runner.Configure(HandlerRule.Parse("user=" + command, isWorker: true));
        bed.Runner.Invoke(HandlerFixture.User("e", new string('x', EventSize)));
        HandlerState state;
        do
        {
            Thread.Sleep(5);
            state = Assert.Single(bed.Runner.Ask());
        }
        while (state.LastStatus.Length == 0);
        return state.LastStatus;
    }
}
