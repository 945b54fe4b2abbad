using System;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox;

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

        runner.Run("force-leave", "web2");
        Eventually.True("it is removed", Patience, () => !Saved().Contains("web2", StringComparison.Ordinal));
        Assert.Equal(0, Deploy(first).ExitCode);
        runner.Run("leave");
        Assert.Equal(0, Deploy(Restarted(first, flags)).ExitCode);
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

    private string Saved() => string.Concat(Directory.GetFiles(Folder, "*failed-members", SearchOption.AllDirectories).Select(File.ReadAllText));

    private Agent Survivor(string[] flags)
    {
        Agent first = Start("web1", flags);
        Agent[] others = [Start("web2", [.. _web, $"-join={first.Gossip}"]), Start("db", "-tag=role=db", $"-join={first.Gossip}")];
        first.AwaitStatuses("db=alive web1=alive web2=alive", Patience);
        Array.ForEach(others, agent => agent.Process.Send(Signal.Kill));
        Eventually.True(
            "both failures are saved",
            Patience,
            () => Saved() is string saved && saved.Contains("web2", StringComparison.Ordinal) && saved.Contains("db", StringComparison.Ordinal));
        return first;
    }

    private Agent Restarted(Agent agent, string[] flags)
    {
        agent.Process.Send(Signal.Terminate);
        agent.Process.WaitForExit();
        return Keep(new Agent(Binaries.Ours, agent.Name, agent.Gossip.Split(':')[0], flags)).Started();
    }
}
