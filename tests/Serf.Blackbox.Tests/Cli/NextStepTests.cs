using System;
using Serf.Blackbox.Deploys;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary>Empty screens and refusals say what to do next, on stderr.</summary>
public sealed class NextStepTests : DeployCluster
{
    [Fact]
    public void An_empty_list_says_how_to_fill_it()
    {
        Require.Tool("script");
        Machine web = Server("web");

        AssertHint(web.Cli("handlers"), 0, "", "-event-handler=");
        AssertHint(web.Cli("invite", "-list"), 0, "", "'serf invite' makes one");
        AssertHint(web.Cli("queue"), 0, "", "serf queue -create");
        Assert.Matches(
            @"\AHint: .*serf deploy ",
            CliResult.Of("script", "-qec", $"'{Binaries.Ours}' kept -rpc-addr=unix://{web.Socket} >/dev/null", "/dev/null").Output);
    }

    [Theory]
    [InlineData("queue -list", "Hint: there are no such jobs")]
    [InlineData("watch -tag=role=db", "Hint: no member")]
    [InlineData("watch -node=web,wbe", "Hint: no member is named \"wbe\"")]
    public void A_terminal_is_told_why_a_list_lacks_rows(string command, string hint)
    {
        Require.Tool("script");
        Machine web = Server("web");
        string line = $"exec '{Binaries.Ours}' {command} -rpc-addr=unix://{web.Socket}";

        Keep(new SerfProcess("script", ["-qec", line, "/dev/null"])).WaitForOutput(hint);
    }

    [Fact]
    public void An_unknown_name_leads_to_a_deploy_or_to_the_known_names()
    {
        const string Error = "Error: 'nope' is not kept\n";
        Machine web = Server("web", Web);
        AssertHint(web.Cli("kept", "nope"), 1, Error, "serf deploy ");

        Ship(web, "v1");

        AssertHint(web.Cli("kept", "nope"), 1, Error, "these names: app");
        AssertHint(web.Cli("rollback", "nope"), 1, Error, "these names: app");
    }

    [Fact]
    public void An_agent_without_an_event_store_leads_to_one()
    {
        Agent agent = Keep(new Agent(Binaries.Ours, "plain", NextAddress(), ["-event-store=off", "-event-handler=user=true"])).Started();
        string[][] commands =
        [
            ["event", "-keep", "hello", "v1"], ["event", "-expires=1d", "hello"], ["event", $"-file={Write("file", "x")}", "hello"],
        ];

        Assert.All(commands, words => Assert.Matches(@"with an event store\nHint: .* -event-store=DIR\n\z", agent.Cli(words).Error));
    }

    private static void AssertHint(CliResult result, int exitCode, string output, string advice)
    {
        Assert.Equal((exitCode, output), (result.ExitCode, result.Output));
        Assert.StartsWith(output + "Hint: ", result.Error, StringComparison.Ordinal);
        Assert.Contains(advice, result.Error, StringComparison.Ordinal);
    }
}
