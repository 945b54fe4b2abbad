using System;
using System.IO;
using System.IO.Pipes;
using System.Text;
using Serf.Cli;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Xunit;

namespace Serf.Tests.Cli.Commands;

public sealed class EventCommandTests : IDisposable
{
    private readonly CliServer _server = new();

    public void Dispose() => _server.Dispose();

    [Fact]
    public void An_event_whose_results_are_wanted_is_sent_by_an_agent_that_knows_its_cluster()
    {
        _server.NotReadyReason = "no route to host";
        Assert.Equal(
            (1, "Error sending event: the agent has not joined its cluster yet: no route to host\n"),
            CliRun.Of(_server, "event", "-wait=1ms", "deploy").Result);
        Assert.Empty(_server.Calls);

        _server.NotReadyReason = null;
        _server.Reports.Add(("n1", new EventReport(RunState.Ended, [])));
        CliRun run = CliRun.Of(_server, "event", "-wait", "deploy");
        Assert.Equal((0, ""), (run.Status, run.Error));
        Assert.Equal("publish deploy", _server.Calls[0]);
    }

    [Theory]
    [InlineData(true, "Hint: to see the results, run: serf history -id=5-0000000000000006\n")]
    [InlineData(false, "")]
    public void A_terminal_gets_the_id_beside_the_output_that_scripts_parse(bool isTerminal, string hint)
    {
        Assert.Equal(
            new CliRun(0, "Event 'job' dispatched! Coalescing enabled: true\n", hint),
            CliRun.Of(_server, [], "", isTerminal, ["event", "job", "7"]));
        Assert.Single(_server.Calls);
    }

    [Theory]
    [InlineData("1\n2\n", "event q", true)]
    [InlineData("1\n2\n", "event q payload", false)]
    public void Input_without_the_flag_stays_unread_and_a_person_gets_a_hint(string input, string words, bool hasHint)
    {
        using AnonymousPipeServerStream writer = new(PipeDirection.Out);
        using AnonymousPipeClientStream reader = new(PipeDirection.In, writer.ClientSafePipeHandle);
        using StringWriter output = new();
        using StringWriter error = new();
        CliContext context = new()
        {
            Input = reader,
            InputDescriptor = (int)reader.SafePipeHandle.DangerousGetHandle(),
            Output = output,
            Error = error,
            IsErrorTerminal = true,
            Environment = name => name == "SERF_RPC_ADDR" ? _server.Address : null,
        };
        writer.Write(Encoding.UTF8.GetBytes(input));

        Assert.Equal(0, CommandTable.Run(words.Split(' '), context, Program.Commands));

        Assert.Equal("Event 'q' dispatched! Coalescing enabled: true\n", output.ToString());
        Assert.Equal(hasHint, error.ToString().Contains("add -stdin", StringComparison.Ordinal));
        writer.Write("."u8);
        byte[] rest = new byte[16];
        Assert.Equal(input + ".", Encoding.UTF8.GetString(rest, 0, reader.Read(rest)));
    }

    [Fact]
    public void The_history_names_the_job_that_is_done()
    {
        _server.AddMember("w1", 1, MemberStatus.Alive);
        uint worker = EventOrigin.HashOf("w1"u8);
        _server.Entries.AddRange(
        [
            new(1, HistoryEntry.Event, "compress", new(5, 6), "a\nb"u8.ToArray()),
            new(2, HistoryEntry.Done, "", new(5, 6), Sender: worker, Detail: "ok"),
            new(3, HistoryEntry.Done, "", new(1, 2), Sender: worker, Detail: "ok"),
        ]);

        Assert.Equal(
            "1970-01-01 00:00:00Z  done           compress a\\nb, by w1: ok (5-0000000000000006)\n"
            + "1970-01-01 00:00:00Z  done           by w1: ok (1-0000000000000002)\n",
            CliRun.Of(_server, "history", "-node=w1").Output);
    }
}
