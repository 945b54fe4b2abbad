using System;
using System.Collections.Generic;
using System.Linq;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility.Differential;

/// <summary>The log of either agent at every level, while the same happens to both.</summary>
public sealed class CrossLogTests : CrossTest
{
    // The number of these lines is random: waiting clients, probes, and the own leave.
    private static readonly Regex _chance = new(
        "Accepted client|Failed (UDP )?ping|memberlist: (Suspect|Stream connection)|Received event: member-leave");

    // Lines that may come late or never: exchanges of states (after 15 seconds or more), the own end, and clients that
    // leave before the last answer to their query.
    private static readonly Regex _late = new(
        "push/pull sync with: beta |Push/Pull with |Serf shutdown detected"
        + "|Failed to stream |failed to decode request header: read tcp ");

    // The original writes a line and its newline separately, so another line may come between them.
    private static readonly Regex _seam = new(@"(?<!\n) {4}(?=TIME \[)");

    private static readonly AllowedDifference[] _both =
    [
        AllowedDifference.AuditLines,
        new("the log.*", Side.Agent, @"TIME \[DEBUG\] serf: message\w+Type: .*\n", string.Empty,
            "names of the original's insides, a line for every packet"),
    ];

    private static readonly AllowedDifference[] _plain =
    [
        .. _both,
        new("the log", Side.Agent, @"TIME \[WARN\] agent: Failed to respond to query 'query: long': .* exceeds limit .*\n",
            string.Empty, "long answers go over streams"),
        new("the log", Side.Agent, @"\0|\\x00", "0", "a byte that is no text is shown as an escape"),
        new("the log", Side.Agent, "Failed (UDP )?ping", "Failed ping", "words of later versions"),
        new("the log", Side.Agent, "[Ff]ailed to join @alpha(:1)?:", "failed to join @alpha:",
            "words of 0.10.2-dev, which names the port too"),
        new("the log", Side.Agent, @"TIME .*Initiating push/pull sync with:  @alpha:1\n", string.Empty,
            "told before the connection is made, so that one that fails is seen too"),
        new("the log", Side.Agent, "(?<=failed to decode request header: ).*", "REASON",
            "every decoder has its own words"),
        new("the log", Side.Agent, @"(TIME \[INFO\] agent: Received event: member-update\n)+", "UPDATE\n",
            "the original repeats the last update of a member with every other event of members"),
    ];

    private static readonly AllowedDifference[] _sealed =
    [
        .. _both,
        new("the log of keys", Side.Agent, @"TIME \[WARN\] serf: No keyring file is set: .*\n", string.Empty,
            "the next start would lock the node out"),
        new("the log of keys", Side.Agent,
            @"[Uu](?=nsupported encryption version)|(?<=encryption version) \d+", string.Empty,
            "words of 0.10.2-dev; the number is only told of streams"),
        new("the log of keys", Side.Agent, "[Ee](?=ncryption is configured)|[Rr](?=equested key|emoving the)",
            string.Empty,
            "words of 0.10.2-dev"),
    ];

    [Fact]
    public void Both_agents_log_the_same_lines()
    {
        Require.Peer();
        Corner[] corners = [Corners()[0], Corners()[3]];
        string smallEvents = SmallEvents();
        StartEverywhere(corners, "alpha", _ =>
        [
            "-profile=local", "-log-level=trace", "-tag", "role=web", smallEvents,
            "-event-handler=query:load=cat > /dev/null; echo hi",
            "-event-handler=query:load=cat > /dev/null; echo too",
            "-event-handler=user:bad=cat > /dev/null; echo out; exit 3",
            "-event-handler=user:slow=cat > /dev/null; sleep 1.2",
            "-event-handler=query:long=cat > /dev/null; head -c 2000 /dev/zero",
        ]);
        StartEverywhere(corners, "beta", _ => ["-profile=local"]);
        CrossCase[] script =
        [
            CrossCase.Prepare("all", corner =>
            {
                Await(corner, "Received event: member-join");
                Everything(corner);
            }),
            new("the log", Log, IsUnordered: true),
        ];
        AllowedDifference lostTags = new(
            "the log", Side.Agent, @"(?m)^.*\[WARN\] agent: No tags_file is set.*\n", string.Empty,
            "the original loses changed tags silently");
        RunMatrix(corners, script, new DifferenceTable([AllowedDifference.QueryLines, lostTags, .. _plain]));
    }

    [Fact]
    public void Both_agents_log_the_same_lines_about_keys()
    {
        Require.Peer();
        Corner[] corners = [Corners()[0], Corners()[3]];
        foreach (string name in new[] { "alpha", "beta" })
        {
            StartEverywhere(corners, name,
                _ => ["-profile=local", "-log-level=trace", $"-encrypt={Keys.First}"]);
        }

        CrossCase[] script =
        [
            CrossCase.Prepare("all", corner =>
            {
                Await(corner, "Received event: member-join");
                corner.First.Run("join", corner.Agents[1].Gossip);
                corner.First.AwaitStatuses("alpha=alive beta=alive", Patience);
                foreach (string[] words in new string[][]
                {
                    ["-list"], ["-install", Keys.Second], ["-use", Keys.Second], ["-remove", Keys.Second],
                    ["-use", "ICEiIyQlJicoKSorLC0uLzAxMjM0NTY3"], ["-remove", Keys.First],
                    ["-install", "AAAA"],
                    ["-install", "*"],
                })
                {
                    corner.First.Cli(["keys", .. words]);
                }

                byte[] plain = "hello, this is not encrypted at all, and long enough to be looked at"u8.ToArray();
                Datagram(corner.First, plain);
                Stream(corner.First, Agent.GossipPort, plain);
                Eventually.True("both are refused", Patience, () => Count(corner, "[ERR] memberlist: ") >= 2,
                    corner.First.Process.Describe);
                corner.First.Run("leave");
            }),
            // No other member fails or leaves here, so these lines may be missing.
            new("the log of keys",
                corner => Without(Log(corner),
                    "Failed (UDP )?ping|memberlist: Suspect|Received event: member-leave"),
                IsUnordered: true),
        ];
        RunMatrix(corners, script, new DifferenceTable(_sealed));
    }

    private static void Everything(Corner corner)
    {
        Agent alpha = corner.First;
        alpha.Cli("join", $"{alpha.Address}:1");
        alpha.Run("join", corner.Agents[1].Gossip);
        alpha.AwaitStatuses("alpha=alive beta=alive", Patience);
        Eventually.True("it has told of the join", Patience,
            () => Count(corner, "Received event: member-join") == 2);
        foreach (string[] words in new string[][]
        {
            ["event", "-coalesce=false", "deploy", "v1"], ["event", "-coalesce=false", "bad", "x"],
            ["event", new string('x', 600)],
            ["query", "-timeout=1s", "load", "x"], ["query", "-timeout=1s", "-node=alpha", "long"],
            ["query", "-node=beta", "-timeout=300ms", "nothing"], ["query", "_serf_x"],
            ["query", new string('x', 2000)],
            ["keys", "-list"], ["keys", "-install", "AAAA"], ["keys", "-use", Keys.First],
            ["keys", "-remove", Keys.First],
            ["tags", "-set", "a=b"], ["tags", "-set", $"a={new string('x', 600)}"], ["force-leave", "nobody"],
            ["force-leave", "-prune", "nobody"], ["members", "-name=["], ["info"], ["rtt", "beta"],
            ["reachability"],
            ["event", "-coalesce=false", "slow"],
        })
        {
            alpha.Cli(words);
        }

        Strangers(alpha);
        Await(corner, "Script 'cat > /dev/null; sleep 1.2' slow");
        Await(corner, "Received event: member-update");

        // A killed agent is another matter: ours notices that its host refuses packets.
        corner.Agents[1].Process.Send(Signal.Stop);
        alpha.AwaitStatuses("alpha=alive beta=failed", Patience);
        Await(corner, "Received event: member-failed");
        alpha.Run("force-leave", "beta");
        alpha.AwaitStatuses("alpha=alive beta=left", Patience);
        Await(corner, "Received event: member-leave");
        alpha.Run("force-leave", "-prune", "beta");
        Await(corner, "Received event: member-reap");
        alpha.Run("leave");
        alpha.Process.WaitForExit(Patience);
    }

    /// <summary>Sends text to both ports that belongs to neither protocol.</summary>
    private static void Strangers(Agent agent)
    {
        using (RpcConnection early = RpcConnection.Raw(agent.Address, Agent.RpcPort))
        {
            early.Call("members");
        }

        using (RpcConnection unknown = agent.Connect())
        {
            unknown.Call("bogus");
        }

        using (RpcConnection twice = agent.Connect())
        {
            twice.Call("handshake", new() { ["Version"] = 1 });
        }

        using (RpcConnection version = RpcConnection.Raw(agent.Address, Agent.RpcPort))
        {
            version.Call("handshake", new() { ["Version"] = 9 });
        }

        Stream(agent, Agent.RpcPort, "garbage"u8.ToArray());
        Stream(agent, Agent.RpcPort, [0x81, 0xa3]);
        Stream(agent, Agent.GossipPort, "garbage"u8.ToArray());
        Datagram(agent, [0]);
        Datagram(agent, [1]);
        Datagram(agent, [11]);
    }

    private static void Stream(Agent agent, int port, byte[] bytes)
    {
        using TcpClient client = new(agent.Address, port);
        NetworkStream stream = client.GetStream();
        stream.Write(bytes);
        client.Client.Shutdown(SocketShutdown.Send);
        client.ReceiveTimeout = 5000;
        try
        {
            while (stream.Read(new byte[1024]) > 0)
            {
            }
        }
        catch (System.IO.IOException)
        {
            // A reset also ends the connection.
        }
    }

    private static void Datagram(Agent agent, byte[] bytes)
    {
        using UdpClient client = new("127.0.0.1", 0);
        client.Client.SendTo(bytes,
            new System.Net.IPEndPoint(System.Net.IPAddress.Parse(agent.Address), Agent.GossipPort));
    }

    private static void Await(Corner corner, string text) =>
        corner.First.Process.WaitForOutput(text, Patience);

    private static int Count(Corner corner, string text) =>
        corner.First.Process.Lines.Count(line => line.Text.Contains(text, StringComparison.Ordinal));

    /// <summary>Everything after the banner, with lines that repeat at random reduced to one.</summary>
    private static CliResult Log(Corner corner)
    {
        int status = corner.First.Process.WaitForExit(Patience);
        string output = corner.Masked(corner.First.Process.Output);
        string log = output[output.IndexOf("    TIME", StringComparison.Ordinal)..];
        IEnumerable<string> lines = _seam.Replace(log, "\n")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => Regex.Replace(line.Trim(' '), @"(?<=ID: |LTime: )\d+", "N"))
            .Where(line => !_late.IsMatch(line) && !Masks.Delay().IsMatch(line));
        ILookup<bool, string> kinds = lines.ToLookup(line => _chance.IsMatch(line));
        return new CliResult(
            string.Concat(kinds[true].Distinct().Concat(kinds[false]).Select(line => line + "\n")),
            corner.First.Process.Error, status);
    }

    private static CliResult Without(CliResult log, string pattern) =>
        log with { Output = Regex.Replace(log.Output, $".*({pattern}).*\n", string.Empty) };
}
