using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility.Differential;

/// <summary>The complete console output of an agent, from its start to its end.</summary>
public sealed class CrossConsoleTests : CrossTest
{
    private static int _portCount;

    // An agent may end before it reports its own leave, or between that line and its newline. The original may get a ping
    // after it has closed its port.
    private static readonly Regex _race = new(
        @" *\d{4}/\d\d/\d\d [\d:]{8} \[(INFO|WARN|ERR)\] (agent: (Received event: member-leave|Serf shutdown detected.*)"
        + @"|memberlist: Failed to send ack: .* use of closed network connection.*)(\n|\z)");

    [Fact]
    public void Both_agents_print_the_same_from_start_to_end()
    {
        Require.Peer();
        Corner[] corners = [Corners()[0], Corners()[3]];
        StartEverywhere(corners, "other");
        CrossCase[] script =
        [
            Life("plain", [], corner => Signals(corner, Signal.Interrupt)),
            Life("terminated", ["-profile=local"], corner => Signals(corner, Signal.Terminate)),
            Life("with an event and a query", ["-event-handler=query:load=cat > /dev/null; echo hi"], corner =>
            {
                corner.Agents[1].Run("event", "hello-there", "payload");
                corner.Agents[1].Process.WaitForOutput("Received event: user-event: hello-there");
                corner.Agents[1].Run("query", "-timeout=3s", "load");
                corner.Agents[1].Process.WaitForOutput("Received event: query: load");
                corner.Agents[1].Run("leave");
            }),
            Life("named banner", ["-advertise=127.0.0.9:1234", "-profile=wan", "-disable-compression"],
                corner => Signals(corner, Signal.Terminate)),
            Life("sealed", [$"-encrypt={Keys.First}"], corner => Signals(corner, Signal.Terminate)),
            Life("public", ["-advertise=8.8.8.8"], corner => Signals(corner, Signal.Terminate)),
            Life("debug", ["-log-level=debug", "-role=web"], corner => Signals(corner, Signal.Terminate)),
            new("errors only", ErrorsOnly),
            Life("rejoin without a snapshot", ["-rejoin", "-retry-interval=1ms"],
                corner => Signals(corner, Signal.Terminate)),
            new("a snapshot", corner => Live(
                corner, () => [$"-snapshot={Missing(corner, "snap")}"],
                corner => Signals(corner, Signal.Interrupt))),
            new("a tags file", corner => Live(
                corner, () => [$"-tags-file={Write(corner, "tags", "{\"a\": \"b\"}")}"],
                corner => Signals(corner, Signal.Terminate))),
            new("a keyring", corner => Live(
                corner,
                () => [$"-keyring-file={Write(corner, "keys", $"[\"{Keys.Second}\", \"{Keys.First}\"]")}"],
                corner => Signals(corner, Signal.Terminate))),
            new("a start join", corner => Live(
                corner, () => [$"-join={corner.First.Gossip}"], corner => Signals(corner, Signal.Terminate))),
            new("a start join with replay", corner => Live(
                corner, () => ["-replay", $"-join={corner.First.Gossip}", $"-join={corner.First.Address}:1"],
                corner => Signals(corner, Signal.Terminate))),
            new("a retried join", corner => WithMeetingLast(Live(
                corner, () => [$"-retry-join={corner.First.Gossip}"], corner =>
            {
                corner.Agents[1].Process.WaitForOutput("Join completed.");
                Signals(corner, Signal.Terminate);
            }))),
            new("IPv6", SixthVersion),
        ];
        RunMatrix(corners, script, new DifferenceTable(AllowedDifference.QueryLines));
    }

    [Fact]
    public void Both_agents_print_the_same_about_signals_and_reloads()
    {
        Require.Peer();
        Corner[] corners = [Corners()[0], Corners()[3]];
        StartEverywhere(corners, "other");
        CrossCase[] script =
        [
            Reload("leave on terminate", "{\"leave_on_terminate\": true}", null, Signal.Terminate),
            Reload("no leave on interrupt", "{\"skip_leave_on_interrupt\": true}", null, Signal.Interrupt),
            Reload("nothing new", "{}", "{}", Signal.Terminate),
            Reload("leave turned on", "{}", "{\"leave_on_terminate\": true}", Signal.Terminate),
            Reload("another level", "{}", "{\"log_level\": \"warn\"}", Signal.Interrupt),
            Reload("a wrong level", "{}", "{\"log_level\": \"loud\"}", Signal.Interrupt),
            Reload("broken", "{}", "{", Signal.Terminate),
            Reload("unknown key", "{}", "{\"bogus\": 1}", Signal.Terminate),
            Reload("a wrong handler", "{}", "{\"event_handlers\": [\"bogus=x\"]}", Signal.Terminate),
            Reload("a role", "{}", "{\"role\": \"web\"}", Signal.Terminate,
                "Received event: member-update"),
            Reload("a wrong profile", "{}", "{\"profile\": \"moon\"}", Signal.Terminate),
            Reload("tags too long", "{}", $"{{\"tags\": {{\"a\": \"{new string('x', 512)}\"}}}}",
                Signal.Terminate, "Failed to update tags"),
            Reload("no interval", "{}", "{\"retry_interval\": \"1ms\"}", Signal.Terminate),
        ];
        RunMatrix(corners, script, new DifferenceTable(
        [
            AllowedDifference.Places("reload: .*"),
            new("reload: .*", Side.Agent, @"(?m)^    TIME \[\w+\] agent: Reload (complete|incomplete|failed).*\n",
                string.Empty, "the original does not log the result"),
            new("reload: unknown key", Side.Agent,
                @"(1 error\(s\) decoding|decoding failed .*):\n\n(\* ''|'agent.Config')",
                "ERRORS", "words of 0.10.2-dev"),
            new("reload: (a wrong profile|no interval)", Side.Agent,
                @"(?m)^    TIME \[WARN\] agent: Changed settings that take effect at the next start only: .*\n",
                string.Empty, "the original ignores them without a word"),
        ]));
    }

    private CrossCase Life(string name, string[] flags, Action<Corner> act) =>
        new(name, corner => Live(corner, () => flags, act));

    /// <param name="name">The name of the case.</param>
    /// <param name="before">The configuration at the start.</param>
    /// <param name="after">The configuration to reload; null for no reload.</param>
    /// <param name="end">The signal that ends the agent.</param>
    /// <param name="last">The last text that the reload prints, if it is not its first line.</param>
    private CrossCase Reload(
        string name, string before, string? after, Signal end,
        string last = "==> Reloading configuration...") =>
        new($"reload: {name}", corner =>
    {
        return Live(corner, () => [$"-config-file={Write(corner, "config.json", before)}"], corner =>
        {
            if (after is not null)
            {
                Write(corner, "config.json", after);
                corner.Agents[1].Process.Send(Signal.Hangup);
                corner.Agents[1].Process.WaitForOutput(last);
            }

            Signals(corner, end);
        });
    });

    /// <summary>
    /// Runs an agent until it has reported its own join, acts on it, and waits for its end. A leave takes a second, and
    /// an attempt that takes three is repeated.
    /// </summary>
    private CliResult Live(Corner corner, Func<string[]> flags, Action<Corner> act)
    {
        CliResult? life = null;
        Eventually.InTime(TimeSpan.FromSeconds(2.9), watch =>
        {
            life = LiveOnce(corner, flags(), act, watch);
            Assert.False(IsLeave(life) && life.ExitCode != 0, corner.Agents[1].Process.Describe());
        });
        return life!;
    }

    private static bool IsLeave(CliResult life) =>
        life.Output.Contains("Gracefully shutting down agent...", StringComparison.Ordinal);

    /// <param name="corner">The corner of the agent.</param>
    /// <param name="flags">The flags of the agent.</param>
    /// <param name="act">Acts on the agent.</param>
    /// <param name="watch">Starts before the action.</param>
    private CliResult LiveOnce(Corner corner, string[] flags, Action<Corner> act, Stopwatch watch)
    {
        if (corner.Agents.Count < 2)
        {
            StartEverywhere([corner], "n1", _ => flags);
        }
        else
        {
            StartAgain(corner, 1, flags);
        }

        SerfProcess process = corner.Agents[1].Process;
        if (!flags.Contains("-log-level=err"))
        {
            process.WaitForOutput("agent: Received event: member-join");
        }

        watch.Start();
        act(corner);
        int status = process.WaitForExit(Patience);
        return new CliResult(WithoutChance(process.Output), process.Error, status);
    }

    // The other agent remembers this one from its last life, and may reach it before its first join.
    private static CliResult WithMeetingLast(CliResult life) => life with
    {
        Output = string.Join('\n', life.Output.Split('\n')
            .OrderBy(static line => line.Contains("EventMemberJoin: other", StringComparison.Ordinal))),
    };

    private static string WithoutChance(string output) =>
        Masks.WithoutRecordsOfNobody(_race.Replace(output, string.Empty));

    /// <summary>At this log level the agent does not report its own join, but a handler sees it.</summary>
    private CliResult ErrorsOnly(Corner corner)
    {
        string seen = Path.Combine(corner.Folder, "seen");
        string[] Flags() =>
            ["-log-level=err", $"-event-handler=member-join=touch '{Missing(corner, "seen")}'"];
        return Live(corner, Flags, corner =>
        {
            Eventually.True("it has seen itself", Patience, () => File.Exists(seen), DescribeAll);
            Signals(corner, Signal.Interrupt);
        });
    }

    private static void Signals(Corner corner, Signal signal) => corner.Agents[1].Process.Send(signal);

    private static string Write(Corner corner, string name, string text)
    {
        string file = Path.Combine(corner.Folder, name);
        File.WriteAllText(file, text);
        return file;
    }

    /// <summary>Returns the path of a file that does not exist.</summary>
    private static string Missing(Corner corner, string name)
    {
        string file = Path.Combine(corner.Folder, name);
        File.Delete(file);
        return file;
    }

    /// <summary>All corners share the address ::1, so their ports differ.</summary>
    private static CliResult SixthVersion(Corner corner)
    {
        int port = 28000 + (RunNumber * 4)
            + (2 * System.Threading.Interlocked.Increment(ref _portCount));
        using SerfProcess process = new(
            corner.AgentBinary,
            ["agent", "-node=six", $"-bind=[::1]:{port}", $"-rpc-addr=[::1]:{port + 1}",
                $"-advertise=[::1]:{port}"],
            StateOf(corner));
        process.WaitForOutput("agent: Received event: member-join");
        process.Send(Signal.Terminate);
        int status = process.WaitForExit(Patience);
        string output = Regex.Replace(WithoutChance(process.Output), @"\]:\d+", "]:PORT");
        return new CliResult(output, process.Error, status);
    }
}
