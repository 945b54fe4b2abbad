using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility.Differential;

/// <summary>Flags, arguments and help of both command lines, without a working agent.</summary>
public sealed class CrossArgumentTests : CrossTest
{
    private static readonly string[] _commands =
    [
        "event", "force-leave", "info", "join", "keys", "leave", "members", "monitor", "query",
        "reachability", "rtt", "tags",
    ];

    private static readonly string[][] _topLevel =
    [
        [], ["bogus"], [""], ["-version"], ["-x"], ["--", "members"], ["bogus", "-h"],
        ["-h", "bogus"],
        ["-h"], ["-help"], ["--help"], ["-v"], ["--version"], ["version"], ["version", "-h"], ["-h", "-v"],
        ["event", "-v"], ["event", "--", "-v"], ["-version", "version"],
        ["-x", "members"], ["-x", "version"], ["keygen", "-h"], ["agent", "-h"],
        ["agent", "-help", "-node=x"],
        ["members", "-format=json", "--help"],
    ];

    private static readonly string[][] _wrong =
    [
        ["event"], ["event", "a", "b", "c"], ["event", "-coalesce=maybe", "x"], ["event", "-coalesce=", "x"],
        ["event", "---x"], ["event", "-=x"], ["event", "-wrong"], ["event", "-rpc-addr"],
        ["force-leave"], ["force-leave", "-prune"],
        ["force-leave", "-prune=2", "a"],
        ["info", "-nope"], ["info", "-format"], ["join"], ["join", "-replay"], ["join", "-replay=yes", "x"],
        ["keys"], ["keys", "-list", "-use=x"], ["keys", "-install=x", "-remove=y"], ["keys", "-list=false"],
        ["keys", "-install="], ["keys", "-list=perhaps"], ["leave", "-nope"], ["members", "-bogus"],
        ["members", "-tag", "bad"], ["members", "-tag", "=bad"], ["members", "-tag="], ["members", "-tag"],
        ["members", "-detailed=3"], ["monitor", "-nope"], ["monitor", "-log-level"],
        ["query"], ["query", "a", "b", "c"], ["query", "-tag", "x", "q"], ["query", "-tag", "=x"],
        ["query", "-timeout=abc", "q"], ["query", "-timeout=10", "q"], ["query", "-timeout=1w", "q"],
        ["query", "-relay-factor=256", "q"], ["query", "-relay-factor=-1", "q"],
        ["query", "-relay-factor=abc", "q"],
        ["query", "-relay-factor=99999999999999999999", "q"], ["query", "-relay-factor=300"],
        ["query", "-no-ack=x", "q"],
        ["reachability", "-nope"], ["reachability", "-verbose=x"], ["rtt", "-nope"], ["tags"],
        ["tags", "-set"],
        ["tags", "-nope"],
    ];

    // No agent listens at these addresses, and some are no addresses.
    private static readonly string[][] _unreachable =
    [
        ["-rpc-addr=127.0.0.1:1"], ["--rpc-addr", "127.0.0.1:1"], ["-rpc-addr=127.0.0.131"], ["-rpc-addr="],
        ["-rpc-addr=:1"], ["-rpc-addr=127.0.0.1:99999"], ["-rpc-addr=[::1"], ["-rpc-addr=1:2:3"],
        ["-rpc-addr=[::1]:1"], ["-rpc-addr=127.0.0.1:x y"],
    ];

    [Fact]
    public void Both_command_lines_answer_wrong_and_right_arguments_alike()
    {
        Require.Peer();
        Corner[] corners = Corners()[..2];
        CrossCase[] script =
        [
            .. _topLevel.Concat(_wrong).Select(arguments => new CrossCase(
                $"serf {string.Join(' ', arguments.Select(argument => argument.Length == 0 ? "''" : argument))}",
                corner => corner.RunWith(Nowhere(), arguments))),
            .. _commands.Select(command => new CrossCase(
                $"{command} -h", corner => corner.RunWith(Nowhere(), command, "-h"))),
            .. _commands.Select(command => new CrossCase(
                $"{command} without an agent", corner => corner.RunWith(Nowhere(), Whole(command)))),
            .. _unreachable.Select(flags => new CrossCase(
                $"members {string.Join(' ', flags)}",
                corner => corner.RunWith(Nowhere(), ["members", .. flags]))),
            new("rtt without an agent and without a node", corner => corner.RunWith(Nowhere(), "rtt")),
            new("tags badly formed without an agent",
                corner => corner.RunWith(Nowhere(), "tags", "-set", "noeq")),
            new("query in an unknown format without an agent",
                corner => corner.RunWith(Nowhere(), "query", "-format=xml", "q")),
            new("members in an unknown format without an agent",
                corner => corner.RunWith(Nowhere(), "members", "-format=xml")),
            new("an empty address in the environment is none",
                corner => corner.RunWith(Environment(string.Empty), "info", "-format=xml")),
            new("the peer hangs up", corner => HungUp(corner, reply: [])),
            new("the peer answers with nonsense",
                corner => HungUp(corner, reply: "HTTP/1.1 400 Bad\r\n"u8.ToArray())),
        ];
        RunMatrix(corners, script, new DifferenceTable(
        [
            AllowedDifference.Release("serf .*(-v|-?-version|version).*"),
            new("serf event -- -v", Side.Cli,
                @"(?s)^status 0\n.*?\nAgent Protocol: .*?\n|^status 1\nError connecting .*?\n", "TAKEN\n",
                "the original takes -v for a flag wherever it stands, so that it cannot be sent"),
            new("serf .*(-v|-?-version|version).*", Side.Cli, @"0\.\d+\.\d+(-dev)?", "VERSION",
                "the transcripts are of 0.10.2-dev; Debian's package calls itself 0.8.2-dev"),
            new("the peer answers with nonsense", Side.Cli, "client closed|invalid response header",
                "NONSENSE",
                "the original does not say what it could not read"),
            new("serf query -timeout=.*", Side.Cli, @"; did you mean .*\?", string.Empty,
                "the original does not say what a duration looks like"),
            new("serf (version -h|-h -v|-x version)", Side.Cli, @"(?s)(?<=\Astatus \d\n).*", "HELP\n",
                "the original's version has no help text"),
            AllowedDifference.Hint("members -rpc-addr=[0-9.]+", "an address without a port may be meant for ssh"),
            .. AllowedDifference.Usage("serf .*|.* -h", Side.Cli),
            new("serf .*", Side.Cli,
                @"(?m)^(unknown (command|flag) |a command is missing|One of -install|At least one of -set).*$",
                string.Empty, "the original prints its usage and does not say why"),
        ]));
    }

    [Fact]
    public void Both_command_lines_make_keys_of_one_form()
    {
        Require.Peer();
        foreach (Corner corner in Corners()[..2])
        {
            CliResult result = corner.RunWith(Nowhere(), "keygen");
            Xunit.Assert.Matches("^[A-Za-z0-9+/]{43}=\n$", result.Output);
            Xunit.Assert.Equal((0, ""), (result.ExitCode, result.Error));
        }
    }

    /// <summary>A server accepts the connection, sends a reply and closes it.</summary>
    private static CliResult HungUp(Corner corner, byte[] reply)
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        Thread answer = new(() =>
        {
            using Socket socket = listener.AcceptSocket();
            socket.Receive(new byte[1024]);
            socket.Send(reply);
        });
        answer.Start();
        CliResult result = corner.RunWith(Environment(listener.LocalEndpoint.ToString()!), "members");
        answer.Join();
        return result;
    }

    private static string[] Whole(string command) => command switch
    {
        "event" or "force-leave" or "query" or "rtt" => [command, "x"],
        "join" => [command, "127.0.0.1"],
        "keys" => [command, "-list"],
        "tags" => [command, "-set", "a=b"],
        _ => [command],
    };

    private static Dictionary<string, string> Nowhere() => Environment("127.0.0.1:1");

    private static Dictionary<string, string> Environment(string address) =>
        new() { ["SERF_RPC_ADDR"] = address };
}
