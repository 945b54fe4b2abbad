using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>The output of handlers and commands, while they run.</summary>
public sealed class LiveOutputTests : CommandCluster
{
    [Fact]
    public void Lines_appear_before_the_handler_ends_whole_and_escaped()
    {
        string handler = $@"-event-handler=user:deploy=printf 'one\033[2J\nt'; {Await("go")}; echo wo; exit 1";
        Agent web = Node("web", null, handler);
        Joined(new Agent(Binaries.Ours, "bare", NextAddress(), [handler]), web);

        SerfProcess follow = Begin(web, "event", "-follow", "deploy");
        follow.WaitForOutput(@"web | one\x1b[2J");
        follow.WaitForOutput(@"bare | one\x1b[2J");
        Write("go", "");

        AssertEnds(1, @"(?s)bare \| two\n.*bare: failed.*0 of 2 nodes succeeded", ResultOf(follow));
        Assert.DoesNotContain('\u001b', follow.Output);

        // A retry shows its own output, and not that of the first run as well.
        string id = Regex.Match(follow.Output, @"Event (\S+)").Groups[1].Value;
        Assert.Equal(2, Regex.Count(web.Cli("event", "-follow", $"-retry={id}").Output, @"\| two\n"));
    }

    [Fact]
    public void Long_output_arrives_intact_and_again_later_from_another_node()
    {
        Agent[] webs = Webs(2, "-event-handler=user:deploy=seq 300000; head -c 1000000 /dev/zero | tr '\\0' x");
        string expected = string.Concat(Enumerable.Range(1, 300_000).Select(line => $"{line}\n")) + new string('x', 1_000_000) + "\n";

        string live = webs[0].Run("event", "-follow", "-coalesce=false", "deploy");
        string later = webs[1].Run("history", $"-id={Regex.Match(live, @"Event (\S+)").Groups[1].Value}", "-follow");

        foreach (string output in (string[])[live, later])
        {
            Assert.All(["web1 | ", "web2 | "], prefix => Assert.True(expected == string.Concat(output.Split('\n')
                .Where(line => line.StartsWith(prefix, StringComparison.Ordinal))
                .Select(line => line[prefix.Length..] + "\n"))));
        }
    }

    [Fact]
    public void A_stalled_reader_slows_no_command_and_is_told_what_it_has_missed()
    {
        const int LineSize = 1000;
        const int LineCount = 60_000;
        Agent[] webs = Webs(2);
        SerfProcess run = BeginAsAnna(
            webs[0], "-format=json", $"echo begun; {Await("go")}; yes $(printf %0{LineSize - 1}d 0) | head -n {LineCount}; {Mark}");
        Eventually.True("both have begun", Patience, () => Regex.Count(run.Output, "begun") == 2);

        run.Send(Signal.Stop);
        Write("go", "");
        AwaitRecorded("runs", 2, Patience);
        run.Send(Signal.Continue);

        Assert.Equal(1, run.WaitForExit(Patience));
        Assert.Contains("2 of 2 nodes succeeded, 2 with incomplete output", run.Error, StringComparison.Ordinal);
        JsonNode[] records = [.. run.Output.Split('\n')[..^1].Select(line => JsonNode.Parse(line)!).Where(one => $"{one["node"]}" == "web2")];
        long skipped = records.Sum(record => (long?)record["bytes"] ?? 0);
        string[] lines = [.. records.Select(record => (string?)record["line"]).OfType<string>().Skip(1)];
        Assert.InRange(skipped, 1, long.MaxValue);
        Assert.All(lines, line => Assert.Equal(LineSize - 1, line.Length));
        Assert.Equal((long)LineSize * LineCount, skipped + ((long)LineSize * lines.Length));
        Assert.InRange(new FileInfo(Directory.GetFiles(PathOf("web2.store/output")).Single()).Length, 1, (16 << 20) + 32);
    }

    [Fact]
    public void Following_an_unknown_event_fails()
    {
        AssertEnds(1, "web1: does not know the event", Webs(1)[0].Cli("history", "-id=9-0123456789abcdef", "-follow"));
    }
}
