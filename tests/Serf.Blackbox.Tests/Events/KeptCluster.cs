using System;
using System.Linq;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Files;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Events;

/// <summary>Web servers with the kept event deploy. It fails while the file fail-NODE-PAYLOAD exists.</summary>
public abstract class KeptCluster : FileCluster
{
    protected const string Webs = "-tag=role=^web$";

    protected KeptCluster() => Write("after.sh", """[ ! -e "fail-$SERF_SELF_NAME-$payload" ]""");

    protected Agent Web(string name, Agent? other, params string[] flags) =>
        Node(name, other, ["-tag=role=web", Handler(), .. flags]);

    /// <summary>Rolls out a version with its own file, VERSION.tar.</summary>
    protected CliResult Roll(Agent agent, string version, params string[] flags)
    {
        string file = Write(version + ".tar", version);
        return agent.Cli(["event", "-keep", Webs, $"-file={file}", .. flags, "deploy", version]);
    }

    protected void RollOut(Agent agent, string version, params string[] flags) =>
        AssertEnds(0, $"Kept deploy {version}\\. New nodes run it", Roll(agent, version, flags));

    /// <summary>The versions that a node has run. One that lacked its file has a question mark.</summary>
    protected string Runs(Agent agent) => string.Join(' ', Recorded("runs").Select(line => line.Split(' '))
        .Where(words => words[0] == agent.Name)
        .Select(words => words[1] + (words.Contains(words[1] + ".tar") ? "" : "?")));

    /// <returns>Null if the agent does not have this tag.</returns>
    protected static string? TagOf(Agent agent, string key = "kept.deploy") =>
        (string?)JsonNode.Parse(agent.Run("members", "-format=json", $"-name={agent.Name}"))!
            ["members"]![0]!["tags"]![key];

    protected void AwaitTag(Agent agent, string? value, string key = "kept.deploy") => Eventually.True(
        $"{agent.Name} has {key}={value}", Patience, () => TagOf(agent, key) == value, DescribeAll);

    /// <summary>Waits for a row of <c>serf kept</c>, with single spaces, and for its exit code.</summary>
    protected CliResult AwaitRow(Agent agent, int exitCode, string row)
    {
        CliResult last = new("", "", 0);
        Eventually.True(
            $"{agent.Name} lists '{row}' and exits with {exitCode}",
            Patience,
            () => (last = agent.Cli("kept")).ExitCode == exitCode
                && Regex.Replace(last.Output, " +", " ").Contains($"\n{row}\n", StringComparison.Ordinal),
            () => $"{last}\n{DescribeAll()}");
        return last;
    }
}
