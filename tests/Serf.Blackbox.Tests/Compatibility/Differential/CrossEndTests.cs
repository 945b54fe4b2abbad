using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility.Differential;

/// <summary>Commands that are interrupted, or whose agent ends.</summary>
public sealed class CrossEndTests : CrossTest
{
    private static readonly string[] _chance =
    [
        "\tLTime: ", "\tEvent: \"member-leave\"", "\tMembers: ", "Serf shutdown detected, quitting",
        "\tEvent: \"member-join\"", "reply for non-running query",
    ];

    private static string[] Flags(Corner corner) =>
    [
        "-profile=local", "-tag=role=web", $"-event-handler=query:mark=touch '{Mark(corner)}'; sleep 5",

        // Without a handler the query would be over at once.
        "-event-handler=query:q=sleep 5",
    ];

    [Fact]
    public void Interruptions_and_ends_are_told_alike_in_all_four_corners()
    {
        Require.Peer();
        Corner[] corners = Corners();
        StartEverywhere(corners, "alpha", Flags);
        StartEverywhere(corners, "beta", _ => ["-profile=local"]);
        CrossCase[] script =
        [
            CrossCase.Prepare("it has joined itself", AwaitSelf),
            // The last line of the log is about the command's own connection.
            new("monitor is interrupted",
                corner => Ended(corner, Interrupt, "Accepted client: ", "monitor")),
            new("monitor sees an event, and the agent is killed", MonitorOfEvents, IsUnordered: true),
            Again("first"),
            new("monitor of errors is interrupted", MonitorOfErrors),
            new("query is interrupted",
                corner => Ended(corner, Interrupt, "Ack from", "query", "-timeout=60s", "q")),
            new("query for JSON is interrupted", corner => Marked(corner, Interrupt, "-format=json")),
            new("query's agent is killed", corner => Marked(corner, Kill)),
            Again("second"),
            new("JSON query's agent is killed", corner => Marked(corner, Kill, "-format=json")),
            Again("third"),
            CrossCase.Prepare("beta joins and falls silent", Silence),
            new("reachability is interrupted",
                corner => Ended(corner, Interrupt, "Starting reachability test", "reachability")),
            // The original reports answers only after its first line, so the agent is killed after an answer.
            new("reachability's agent is killed",
                corner => Ended(corner, Kill, "Ack from 'alpha'", "reachability", "-verbose")),
            Again("fourth"),
            new("monitor's agent leaves", MonitorOfLeave),
            CrossCase.Of("leave"),
            Again("fifth"),
            new("leave alone", corner => corner.Run("leave")),
            CrossCase.Prepare("it has ended", corner => corner.First.Process.WaitForExit()),
            new("leave twice", corner => corner.Run("leave")),
        ];
        RunMatrix(corners, script, new DifferenceTable(
        [
            AllowedDifference.QueryLines,
            new("monitor sees .*", Side.Agent, @"TIME \[DEBUG\] serf: messageQueryResponseType: alpha\n",
                string.Empty,
                "a name of the original's insides; the answer itself is in the query's records"),
            new("query for JSON is interrupted", Side.Cli, @"(?s)\{\n.*?\n\}\n", string.Empty,
                "what came until then is printed, as it is in text"),
            new("(JSON )?query's agent is killed", Side.Cli, @"\Astatus [01]\n", "status 1\n",
                "answers that may not be all are no success"),
            new("(JSON query|query|reachability)'s agent is killed", Side.Cli,
                @"(?m)^Error: the agent ended the connection before the query was over\. .*\n", string.Empty,
                "the reason of that status, on standard error"),
        ]));
    }

    private static string Mark(Corner corner) => Path.Combine(corner.Folder, "marked");

    private static void AwaitSelf(Corner corner) =>
        corner.First.Process.WaitForOutput("Received event: member-join");

    private CrossCase Again(string name) => CrossCase.Prepare($"{name} new life", corner =>
    {
        StartAgain(corner, 0, Flags(corner));
        AwaitSelf(corner);
    });

    private static void Silence(Corner corner)
    {
        corner.First.Run("join", corner.Agents[1].Gossip);
        corner.Agents[1].AwaitStatuses("alpha=alive beta=alive", Patience);
        corner.Agents[1].Process.Send(Signal.Stop);
    }

    private static void Interrupt(Corner corner, SerfProcess command) => command.Send(Signal.Interrupt);

    private static void Kill(Corner corner, SerfProcess command) => corner.First.Process.Send(Signal.Kill);

    /// <summary>Starts a command, waits until it has printed a text, and then ends it or its agent.</summary>
    private static CliResult Ended(
        Corner corner, Action<Corner, SerfProcess> end, string text, params string[] arguments)
    {
        using SerfProcess command = corner.Open(arguments);
        command.WaitForOutput(text);
        end(corner, command);
        return Result(command);
    }

    /// <summary>
    /// Starts a query and ends the command or its agent after the handler has run, because JSON appears only at the
    /// end. A second query that completes meanwhile shows that the ack of the first has arrived, too.
    /// </summary>
    private static CliResult Marked(Corner corner, Action<Corner, SerfProcess> end, params string[] flags)
    {
        File.Delete(Mark(corner));
        using SerfProcess command = corner.Open(["query", "-timeout=60s", .. flags, "mark"]);
        Eventually.True("the handler has run", Patience, () => File.Exists(Mark(corner)), command.Describe);
        corner.First.Run("query", "-timeout=200ms", "later");
        end(corner, command);
        return Result(command);
    }

    private static CliResult MonitorOfErrors(Corner corner)
    {
        using SerfProcess command = corner.Open("monitor", "-log-level=err");
        AwaitEvents(corner, command);
        command.Send(Signal.Interrupt);
        return Distinct(Result(command));
    }

    private static CliResult MonitorOfEvents(Corner corner)
    {
        using SerfProcess command = corner.Open("monitor", "-log-level=debug");
        command.WaitForOutput("Received event: member-join");
        corner.First.Run("event", "-coalesce=false", "raw", "pay\u0001load");
        command.WaitForOutput("Name: \"raw\"");
        corner.First.Run("event", "-coalesce=false", "bare");
        command.WaitForOutput("Name: \"bare\"");
        corner.First.Run("query", "-timeout=100ms", "-node=alpha", "ask", "what");
        command.WaitForOutput("Name: \"ask\"");
        corner.First.Run("tags", "-set", "a=b");
        command.WaitForOutput("Event: \"member-update\"");
        command.WaitForOutput("Received event: member-update");
        corner.First.Process.Send(Signal.Kill);
        CliResult result = Result(command);
        string output = Masks.WithoutRecordsOfNobody(result.Output);
        return result with { Output = Masks.Delay().Replace(output, string.Empty) };
    }

    private static CliResult MonitorOfLeave(Corner corner)
    {
        using SerfProcess command = corner.Open("monitor", "-log-level=warn");
        AwaitEvents(corner, command);
        corner.First.Run("leave");
        return Distinct(Result(command));
    }

    /// <summary>Sends events until the monitor prints one, because it prints no line at its start.</summary>
    private static void AwaitEvents(Corner corner, SerfProcess command)
    {
        Eventually.True("an event is seen", Patience, () =>
        {
            corner.First.Run("event", "-coalesce=false", "seen");
            return command.Output.Contains("Name: \"seen\"", StringComparison.Ordinal);
        });
    }

    /// <summary>
    /// The number of events is random, an agent may end before it reports its own leave, and a member from an earlier
    /// case may rejoin it and answer an old query.
    /// </summary>
    private static CliResult Distinct(CliResult result) => result with
    {
        Output = string.Join('\n', result.Output
            .Split('\n')
            .Where(line => !Array.Exists(_chance, part => line.Contains(part, StringComparison.Ordinal)))
            .Distinct()
            .Order(StringComparer.Ordinal)),
    };

    private static CliResult Result(SerfProcess command)
    {
        int status = command.WaitForExit(Patience);
        return new CliResult(command.Output, command.Error, status);
    }
}
