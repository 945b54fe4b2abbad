using System;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary>The control characters that HashiCorp Serf leaves in JSON.</summary>
public sealed class TerminalJsonTests : BlackboxTest
{
    [Fact]
    public void They_are_escaped_in_a_terminal_and_kept_in_a_pipe()
    {
        Require.Tool("script");
        Agent agent = Keep(new Agent(Binaries.Ours, "n1", NextAddress(), ["-tag=a=\u007f\u009b2J"])).Started();

        string command = $"'{Binaries.Ours}' members -format=json -rpc-addr={agent.Rpc}";
        Assert.Contains(
            "\"\\u007f\\u009b2J\"", CliResult.Of("/usr/bin/script", "-qefc", command, "/dev/null").Output, StringComparison.Ordinal);
        Assert.Contains("\"\u007f\u009b2J\"", agent.Run("members", "-format=json"), StringComparison.Ordinal);
    }
}
