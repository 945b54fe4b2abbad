using System;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Results;

/// <summary>Members that crashed before the restart of the only agent that knew them.</summary>
public sealed class FailedMemberTests : MixedTest
{
    private static readonly string[] _web = ["-tag=role=web", "-event-handler=user:deploy=true"];

    [Theory]
    [InlineData("-snapshot")]
    [InlineData("-event-store")]
    public void They_count_until_they_are_forced_to_leave(string memory)
    {
        string[] flags = [$"{memory}={PathOf("state")}", .. _web];
        Agent first = Restarted(Survivor(flags), flags);
        Agent runner = Start("ci", $"-join={first.Gossip}");
        first.AwaitStatuses(memory == "-snapshot" ? "ci=alive db=failed web1=alive web2=failed" : "ci=alive web1=alive", Patience);

        Assert.All([first, runner], agent =>
        {
            Assert.EndsWith("\nweb2: down\n1 of 2 nodes succeeded\n", Deploy(agent).Output, StringComparison.Ordinal);
            Assert.Equal(1, agent.Cli("event", "-tag=role=web", "-batch=1", "deploy").ExitCode);
        });

        Assert.Equal("", runner.Cli("force-leave", "web2").Error);
        Eventually.True("it is removed", Patience, () => Deploy(first).ExitCode == 0);
        runner.Run("leave");
        Assert.Equal(0, Deploy(Restarted(first, flags)).ExitCode);
    }

    [Theory]
    [InlineData("-snapshot")]
    [InlineData("-event-store")]
    public void A_member_counts_that_nobody_saw_fail(string memory)
    {
        string[] flags = [$"{memory}={PathOf("state")}", .. _web];
        Agent first = Acquainted(flags, out Agent[] others);
        first.Process.Send(Signal.Kill);
        Array.ForEach(others, agent => agent.Process.Send(Signal.Kill));
        first = Restarted(Started(first, flags), flags);

        Assert.EndsWith("\nweb2: down\n1 of 2 nodes succeeded\n", Deploy(first).Output, StringComparison.Ordinal);
    }

    [Fact]
    public void An_agent_that_leaves_forgets_the_live_members()
    {
        string[] flags = [$"-event-store={PathOf("state")}", .. _web];
        Agent first = Acquainted(flags, out Agent[] others);
        first.Run("leave");
        Array.ForEach(others, agent => agent.Process.Send(Signal.Kill));

        Assert.Equal(0, Deploy(Started(first, flags)).ExitCode);
    }

    [Fact]
    public void A_node_that_returns_with_other_tags_knows_that_it_skipped_the_event()
    {
        Agent first = Start("web1", [$"-event-store={PathOf("one")}", .. _web]);
        string[] flags = [$"-event-store={PathOf("two")}", $"-join={first.Gossip}", _web[1]];
        Agent second = Start("web2", [.. flags, "-tag=role=web"]);
        Assert.Equal(0, Deploy(first).ExitCode);
        second.Process.Send(Signal.Kill);
        first.AwaitStatuses("web1=alive web2=failed", Patience);
        string retry = "-retry=" + Deploy(first).Output.Split('\n')[0]["Event ".Length..];
        second = Started(second, [.. flags, "-tag=role=db"]);

        Eventually.True(
            "it counts itself",
            Patience,
            () => second.Cli("event", retry).Output.Contains("web2: no handler has run for it", StringComparison.Ordinal));
        Assert.Equal(1, Restarted(second, [.. flags, "-tag=role=db"]).Cli("event", retry).ExitCode);
        Assert.Equal(0, Deploy(first).ExitCode);
    }

    [Fact]
    public void A_member_that_is_excused_is_not_counted_in_json()
    {
        Agent first = Survivor([$"-snapshot={PathOf("state")}", .. _web]);

        Assert.All(["-wait", "-batch=1"], flag => Assert.Contains(
            """{"node":"web2","state":"down","success":false,"counted":false,""",
            first.Cli("event", flag, "-expect=alive", "-format=json", "deploy").Output,
            StringComparison.Ordinal));
    }

    [Fact]
    public void A_restart_does_not_extend_the_reconnect_timeout()
    {
        string[] flags = [$"-snapshot={PathOf("state")}", .. _web];
        Agent first = Survivor(flags);
        Write("brief.json", """{"reconnect_timeout": "2s"}""");
        Thread.Sleep(TimeSpan.FromSeconds(2));

        Assert.Equal(0, Deploy(Restarted(first, [.. flags, $"-config-file={PathOf("brief.json")}"])).ExitCode);
    }

    private static CliResult Deploy(Agent agent) => agent.Cli("event", "-wait", "-coalesce=false", "-tag=role=web", "deploy");

    private string Saved() => string.Concat(Directory.GetFiles(Folder, "*members", SearchOption.AllDirectories).Select(File.ReadAllText));

    private Agent Acquainted(string[] flags, out Agent[] others)
    {
        Agent first = Start("web1", flags);
        others = [Start("web2", [.. _web, $"-join={first.Gossip}"]), Start("db", "-tag=role=db", $"-join={first.Gossip}")];
        Eventually.True(
            "both members are saved",
            Patience,
            () => Saved() is string saved && saved.Contains("web2", StringComparison.Ordinal) && saved.Contains("db", StringComparison.Ordinal));
        return first;
    }

    private Agent Survivor(string[] flags)
    {
        Agent first = Acquainted(flags, out Agent[] others);
        Array.ForEach(others, agent => agent.Process.Send(Signal.Kill));
        first.AwaitStatuses("db=failed web1=alive web2=failed", Patience);
        return first;
    }

    private Agent Restarted(Agent agent, string[] flags)
    {
        agent.Process.Send(Signal.Terminate);
        return Started(agent, flags);
    }

    private Agent Started(Agent ending, string[] flags)
    {
        ending.Process.WaitForExit();
        return Keep(new Agent(Binaries.Ours, ending.Name, ending.Gossip.Split(':')[0], flags)).Started();
    }
}
