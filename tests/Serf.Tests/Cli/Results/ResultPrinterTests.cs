using System;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Xunit;

namespace Serf.Tests.Cli.Results;

public sealed class ResultPrinterTests
{
    [Fact]
    public void A_terminal_folds_the_successes_of_many_nodes() => Assert.Equal(
        [
            "Event 5-0000000000000006",
            "n12: failed: exit status 3 after 12s (./d)",
            "n10, n11, n13 and 15 more: ok after 10s to 28s",
            "n29, n30: no handler for it",
            "18 of 19 nodes succeeded",
        ],
        Lines(21, isTerminal: true));

    [Theory]
    [InlineData(20, true)]
    [InlineData(21, false)]
    public void Few_nodes_and_a_pipe_have_a_line_for_each(int count, bool isTerminal) =>
        Assert.Equal(count + 2, Lines(count, isTerminal).Length);

    [Theory]
    [InlineData("event", "-wait", "job")]
    [InlineData("history", "-id=5-0000000000000006")]
    public void Json_does_not_count_a_foreign_node_for_an_item(params string[] command)
    {
        using CliServer server = new();
        server.AddMember("a", 7946, MemberStatus.Alive);
        server.Reports.Add(("a", new(RunState.Foreign, [])));
        server.Reports.Add(("b", new(RunState.Elsewhere, [])));

        CliRun run = CliRun.Of(server, [], "", false, [command[0], "-format=json", .. command[1..]]);

        Assert.Contains("""{"node":"a","state":"foreign","success":false,"counted":false,""", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void The_end_of_an_output_is_readable_in_results()
    {
        using CliServer server = new();
        byte[] output = [.. "one\r\n1%\r\e[31mfull\e[0m\r\n\e[0m"u8];
        server.Reports.Add(("a", new(RunState.Ended, [new("./d", 1, "", TimeSpan.FromSeconds(1), 0, output, IsOver: true)])));

        Assert.Equal("a: ok after 1s (./d): full\n    one\n    full\n", CliRun.Of(server, "history", "-id=5-0000000000000006").Output);
    }

    [Fact]
    public void The_history_of_a_job_denies_no_run_and_quotes_the_message_of_an_exception()
    {
        using CliServer server = new();
        byte[] output = [.. "Error: full\n    at save (w.js:1)\n"u8];
        server.Reports.Add(("a", new(RunState.Elsewhere, [new("./w", 1, "exit status 1", TimeSpan.FromSeconds(1), 0, output, false)])));
        server.Reports.Add(("b", new(RunState.Elsewhere, [])));

        Assert.Equal(
            "a: failed: exit status 1 after 1s (./w): Error: full\n    Error: full\n        at save (w.js:1)\nb: no run of the job is known\n",
            CliRun.Of(server, "history", "-id=5-0000000000000006").Output);
    }

    [Fact]
    public void A_holder_of_the_output_that_the_agent_cannot_see_is_still_mentioned()
    {
        using CliServer server = new();
        server.AddMember("a", 7946, MemberStatus.Alive);
        server.Reports.Add(("a", new(RunState.Waiting, []) { Holder = new(0, "") }));

        CliRun run = CliRun.Of(server, "event", "-wait", "-format=json", "deploy");

        Assert.Contains("\"held_by\":{},", run.Output, StringComparison.Ordinal);
        Assert.StartsWith("a: waiting: the shell has ended, but a process that it has started", run.Error, StringComparison.Ordinal);
    }

    // As they stay on a screen.
    private static string[] Lines(int count, bool isTerminal)
    {
        using CliServer server = new();
        foreach (int number in Enumerable.Range(10, count))
        {
            HandlerResult result = new("./d", 1, number == 12 ? "exit status 3" : "", TimeSpan.FromSeconds(number), 0, [], IsOver: true);
            server.AddMember($"n{number}", 7946, MemberStatus.Alive);
            server.Reports.Add(($"n{number}", number < 29 ? new(RunState.Ended, [result]) : new(RunState.NoHandler, [])));
        }

        CliRun run = CliRun.Of(server, [], "", isTerminal, ["event", "-wait", "deploy"]);
        Assert.Equal(1, run.Status);
        return [.. run.Output.TrimEnd('\n').Split('\n').Select(line => line.Split("\r\e[K")[^1])];
    }
}
