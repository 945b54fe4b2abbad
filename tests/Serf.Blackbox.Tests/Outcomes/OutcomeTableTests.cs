using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Outcomes;

/// <summary>All ways of waiting for handlers follow one rule, for every state of a node.</summary>
public sealed class OutcomeTableTests : MixedTest
{
    // The selected nodes, and whether they are a success: as they are, with -expect=alive, and with -expect=1.
    private static readonly (string Nodes, bool All, bool Alive, bool One)[] _table =
    [
        ("good", true, true, true),
        ("good|idle", true, true, true),
        ("good|left", true, true, true),
        ("good|wrong", false, false, true),
        ("good|slow", false, false, true),
        ("good|killed", false, true, true),
        ("idle", false, false, false),
        ("idle|killed", false, false, false),
        ("wrong", false, false, false),
    ];

    [Fact]
    public void Every_command_has_the_same_verdict()
    {
        string address = NextAddress();
        Agent caller = Keep(new Agent(Binaries.Ours, "caller", address, [HttpPort.Flag(address)])).Started();
        Agent Node(string name, string handler) =>
            Start(name, $"-tag=is={name}", $"-join={caller.Gossip}", $"-event-handler={handler}");
        Node("good", "user,query=echo done");
        Node("idle", "user:other=true");
        Node("wrong", "user,query=false");
        Node("slow", "user,query=sleep 600");
        Agent left = Node("left", "user,query=echo done");
        Agent killed = Node("killed", "user,query=echo done");
        caller.AwaitStatuses("caller=alive good=alive idle=alive killed=alive left=alive slow=alive wrong=alive", Patience);
        killed.Process.Send(Signal.Kill);
        left.Run("leave");
        caller.AwaitStatuses("caller=alive good=alive idle=alive killed=failed left=left slow=alive wrong=alive", Patience);
        using HttpPort port = new(address);

        List<string> wrong = [];
        foreach ((string nodes, bool all, bool alive, bool one) in _table)
        {
            foreach ((string expect, bool isSuccess) in new[] { ("100%", all), ("alive", alive), ("1", one) })
            {
                wrong.AddRange(Verdicts(caller, port, nodes, expect)
                    .Where(verdict => verdict.IsSuccess != isSuccess)
                    .Select(verdict => $"{verdict.Command} on {nodes} with -expect={expect}"));
            }
        }

        Assert.Empty(wrong);
    }

    private static IEnumerable<(string Command, bool IsSuccess)> Verdicts(Agent caller, HttpPort port, string nodes, string expect)
    {
        string time = nodes.Contains("slow", StringComparison.Ordinal) ? "1s" : "30s";
        string filter = $"is=^({nodes})$";
        string[] flags = [$"-tag={filter}", $"-expect={expect}", "work"];
        CliResult waited = caller.Cli(["event", $"-wait={time}", "-coalesce=false", .. flags]);
        yield return ("event -wait", waited.ExitCode == 0);

        string id = waited.Output.Split('\n', ' ')[1];
        yield return ("event -retry", caller.Cli("event", $"-wait={time}", $"-expect={expect}", $"-retry={id}").ExitCode == 0);
        yield return ("event -batch", caller.Cli(["event", $"-wait={time}", "-batch=2", .. flags]).ExitCode == 0);
        yield return ("query -batch", caller.Cli(["query", $"-timeout={time}", "-batch=2", .. flags]).ExitCode == 0);
        yield return ("query", caller.Cli(["query", $"-timeout={time}", .. flags]).ExitCode == 0);

        string parameters = $"coalesce=false&wait={time}&tag={Uri.EscapeDataString(filter)}&expect={Uri.EscapeDataString(expect)}";
        (int status, string body) = port.Post($"/v1/event/work?{parameters}", "");
        yield return ("HTTP", (bool)JsonNode.Parse(body.TrimEnd('\n').Split('\n')[^1])!["success"]!);
        yield return ("HTTP status", status == 200);
    }
}
