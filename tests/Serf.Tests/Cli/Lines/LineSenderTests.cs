using System;
using System.Collections.Generic;
using System.IO;
using System.IO.Pipes;
using System.Linq;
using System.Net.Sockets;
using System.Text;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Lines;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Cli.Lines;

public sealed class LineSenderTests : IDisposable
{
    private const string Full = "no room in work queue 'job'";

    private static readonly string[] _numbers = [.. Enumerable.Range(1, 1500).Select(static number => $"{number}")];

    private readonly CliServer _server = new();
    private readonly List<string> _accepted = [];

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("a\n b", "-0=false", "a| b")]
    [InlineData("\uFEFFa\r\n\r\n\n b\r\n\n", "-0=false", "a| b")]
    [InlineData("a\r\n\0\0 b\0", "-0", "a\r\n| b")]
    public void Line_ends_marks_and_empty_lines_are_no_payload(string input, string flag, string payloads)
    {
        Judge(static _ => null);
        Assert.Equal(new CliRun(0, "Event 'job': 2 confirmed\n", ""), Send(input, flag));
        Assert.Equal(payloads.Split('|'), _accepted);
    }

    [Theory]
    [InlineData("b\0", 2, "a NUL byte")]
    [InlineData("b\0", 100_000, "a NUL byte")]
    [InlineData("b\r", 2, "a carriage return")]
    public void A_list_with_other_separators_ends_the_command(string item, int count, string cause)
    {
        CliRun run = Send($"a\n\n{string.Concat(Enumerable.Repeat(item, count))}\nc\n");
        Assert.Equal((1, "Event 'job': 1 confirmed; ended early, nothing was sent from line 3 on\n"), run.Result);
        Assert.StartsWith($"Error: line 3 has {cause}", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Long_lines_are_named_and_the_others_are_sent()
    {
        Judge(static line => line.Length > 9 ? "user event exceeds configured limit of 9 bytes before encoding" : null);
        CliRun run = Send($"a\n0123456789\n{new string('x', 2_500_000)}\nb\n{new string('x', 70_000)}");
        Assert.Equal((1, "Event 'job': 2 confirmed, 3 too long\n"), run.Result);
        Assert.Equal(["a", "b"], _accepted);
        Assert.All([2, 3, 5], number => Assert.Contains($"line {number} is too", run.Error, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("-coalesce=false")]
    [InlineData("-node=n1")]
    public void A_full_agent_gets_every_line_once_and_in_order(string flag)
    {
        _server.AddMember("n1", 1, MemberStatus.Alive);
        int count = 0;
        Judge(_ => ++count % 700 == 0 ? Full : null);
        Assert.Equal(new CliRun(0, "Event 'job': 1500 confirmed\n", ""), Send(string.Join('\n', _numbers), flag));
        Assert.Equal(_numbers, _accepted);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void A_live_member_with_the_original_slows_a_burst_down(bool isAlive)
    {
        _server.AddMember("own", 1, MemberStatus.Alive);
        _server.AddMember("old", 2, isAlive ? MemberStatus.Alive : MemberStatus.Left);
        _server.MemberList[0] = _server.MemberList[0] with { Release = ProgramRelease.Current };
        _server.JoinCount = 1;
        Judge(static _ => null);
        CliRun run = Send(string.Join('\n', _numbers[..400]));
        Assert.True(run.Status == 0, run.Error);
        Assert.Equal(_numbers[..400], _accepted);
        Assert.Matches(isAlive ? @"\AHint: sending slowly.* on old\n\z" : @"\A\z", run.Error);
        Assert.Equal(isAlive ? 2 : 0, _server.Calls.Count(static call => call.StartsWith("join ", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_lost_connection_names_the_lines_in_doubt()
    {
        Judge(static line => line == "2" ? throw new SocketException() : null);
        Assert.Equal(
            new CliRun(
                1,
                """{"event":"job","confirmed":1,"too_long":0,"error":"client closed","unsent_from":4,"unknown_from":2"""
                + ",\"unknown_to\":3}\n",
                "Error: client closed\nError: the outcome of lines 2 to 3 is unknown\n"
                + "Error: nothing was sent from line 4 on\n"),
            Send("1\n2\n3\n4\n", "-format=json"));
    }

    [Fact]
    public void Any_other_refusal_ends_the_command()
    {
        _server.Refusal = "disk is broken";
        Assert.Equal(
            new CliRun(
                1,
                "Event 'job': 0 confirmed; ended early, nothing was sent from line 1 on\n",
                "Error: line 1 was refused: disk is broken\nError: nothing was sent from line 1 on\n"),
            Send("1\n2\n"));
    }

    [Fact]
    public void A_line_is_sent_while_the_pipe_stays_open()
    {
        using AnonymousPipeServerStream writer = new(PipeDirection.Out);
        using AnonymousPipeClientStream reader = new(PipeDirection.In, writer.ClientSafePipeHandle);
        CliContext context = new()
        {
            Input = reader,
            InputDescriptor = (int)reader.SafePipeHandle.DangerousGetHandle(),
            Output = TextWriter.Null,
            Error = TextWriter.Null,
            Environment = static _ => null,
        };
        using RpcClient client = RpcClient.Connect(_server.Address, "");
        writer.Write("1\n2"u8);

        // Only an event lets the input go on.
        Judge(line =>
        {
            if (line == "1")
            {
                writer.Write("3\n"u8);
            }
            else
            {
                writer.Dispose();
            }

            return null;
        });
        LineReader lines = new(context, endsWithNul: false);
        new LineSender(context, client, lines, new(ByteString.FromText("job"), null, false), new(new FlagSet())).Run();
        Assert.Equal(["1", "23"], _accepted);
    }

    [Theory]
    [InlineData("-stdin job payload")]
    [InlineData("job -stdin")]
    [InlineData("-stdin -coalesce=true job")]
    [InlineData("-stdin -wait -expect=1 job")]
    [InlineData("-stdin -follow job")]
    [InlineData("-stdin -batch=1 job")]
    [InlineData("-stdin -file=a job")]
    [InlineData("-stdin -dry-run job")]
    [InlineData("-stdin -print-id job")]
    [InlineData("-stdin -retry=1")]
    [InlineData("-stdin -sign=fd:0 job")]
    public void Conflicting_arguments_are_refused(string arguments)
    {
        CliRun run = CliRun.Of(_server, [], "a\n", ["event", .. arguments.Split(' ')]);
        Assert.Equal(1, run.Status);
        Assert.Matches("-stdin (cannot be used|follows)", run.Output + run.Error);
        Assert.Empty(_server.Calls);
    }

    private CliRun Send(string input, params string[] flags) =>
        CliRun.Of(_server, [], input, ["event", "-stdin", .. flags, "job"]);

    private void Judge(Func<string, string?> errorOf) => _server.Judge = request =>
    {
        string line = Encoding.UTF8.GetString(request.Payload ?? []);
        string? error = errorOf(line);
        _accepted.AddRange(error is null ? [line] : []);
        return error;
    };
}
