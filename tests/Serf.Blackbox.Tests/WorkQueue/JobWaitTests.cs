using System;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>A node that is no worker tells why a persistent handler leaves the jobs waiting.</summary>
public sealed class JobWaitTests : QueueTest
{
    [Fact]
    public void Jobs_wait_for_a_handler_that_cannot_start_and_none_counts_as_running()
    {
        Agent asked = BesideWorker("echo no module named mail >&2; exit 3");

        AwaitOutput(asked, "handler restarts: n1", "queue");
        CliResult late = asked.Cli("event", "-wait=300ms", "queue", "late");

        Assert.Matches(@"It waits for the restart of the handler on n1 \(.*exit status 3: no module named mail\)", late.Error);
        Assert.DoesNotContain("free node", late.Error, StringComparison.Ordinal);
        AwaitOutput(asked, "\"running\": 0,\n      \"failed\"", "queue", "-format=json");
        JsonNode worker = JsonNode.Parse(asked.Run("queue", "-format=json"))!["queues"]![0]!["workers"]![0]!;
        Assert.Equal("restarting", (string?)worker["handler"]);
        Assert.Matches("no module named mail$", (string?)worker["failure"]);
    }

    [Fact]
    public void Jobs_wait_for_the_first_answer_of_a_handler()
    {
        Agent asked = BesideWorker("cat >/dev/null; true");

        AwaitOutput(asked, "no answer yet: n1", "queue");

        Assert.Matches("^Hint: the oldest job of 'queue' waits for the first answer .* n1, .* flush", asked.Cli("queue").Error);
        Assert.Matches("waiting .* waits for the first answer", asked.Run("queue", "-list"));
    }

    private Agent BesideWorker(string command)
    {
        Agent asked = Life("n0", null);
        AwaitWhole(asked, Life("n1", asked, $"-event-worker=one:queue,retries:10={command}"));
        AwaitOutput(asked, "\"node\": \"n1\"", "queue", "-format=json");
        Send(asked, "a", 2);
        return asked;
    }
}
