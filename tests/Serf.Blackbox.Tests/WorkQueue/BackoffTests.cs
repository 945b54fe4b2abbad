using System;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>The option <c>backoff</c> with real processes.</summary>
public sealed class BackoffTests : BlackboxTest
{
    [Theory]
    [InlineData("-event-handler", "test \"$(cat)\" = good")]
    [InlineData("-event-worker", "while read -r job; do case $job in *good*) echo ok;; *) echo error;; esac; done")]
    [InlineData("-event-worker", "while read -r job; do case $job in *good*) echo ok;; *) exit 1;; esac; done")]
    public void Failed_jobs_wait_for_hours_across_a_restart_and_pause_no_worker(string flag, string command)
    {
        string[] flags = [$"-event-store={PathOf("store")}", $"{flag}=one:hooks,retries:5,backoff:2h-6h={command}"];
        Agent agent = Start("a", flags);
        DateTimeOffset start = DateTimeOffset.UtcNow;
        for (int number = 0; number < 20; number++)
        {
            agent.Run("event", "hooks", $"dead{number}");
        }

        // The usual pauses of a worker would add up to minutes.
        agent.Run("event", "-wait=30s", "hooks", "good");
        agent.Run("leave");
        agent.Process.WaitForExit();
        agent = Start("a", flags);
        agent.Run("event", "-wait=30s", "hooks", "good");

        JsonArray jobs = JsonNode.Parse(agent.Run("queue", "-format=json", "-state=delayed", "hooks"))!["jobs"]!.AsArray();
        Assert.Equal(Enumerable.Repeat(1, 20), jobs.Select(job => (int)job!["attempts"]!));
        Assert.All(jobs, job => Assert.InRange((DateTimeOffset)job!["due"]!, start.AddHours(2), DateTimeOffset.UtcNow.AddHours(2)));
        Assert.Contains("20 (next in 1h59m)", agent.Run("queue").Replace("2h0m", "1h59m"), StringComparison.Ordinal);
    }
}
