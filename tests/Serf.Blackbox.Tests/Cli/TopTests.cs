using System;
using System.Globalization;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary><c>serf top</c> on a terminal, which <c>script</c> makes.</summary>
public sealed class TopTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    [Fact]
    public void It_shows_results_and_gives_the_terminal_back_after_a_signal()
    {
        Require.Tool("script");
        Agent agent = Start("alpha", "-event-handler=user=exit 3");
        agent.Run("event", "-coalesce=false", "deploy");
        string session = Write("session", $"""
            stty -g > '{PathOf("before")}'
            NO_COLOR=1 sh -c 'echo $$ > "$0"; exec "$@"' '{PathOf("id")}' '{Binaries.Ours}' top -rpc-addr={agent.Rpc}
            stty -g > '{PathOf("after")}'
            """);
        foreach (Signal signal in (Signal[])[Signal.Terminate, Signal.Quit, Signal.Interrupt, Signal.Hangup])
        {
            using SerfProcess terminal = new("/usr/bin/script", ["-qefc", $"sh '{session}'", "/dev/null"]);
            terminal.WaitForOutput("1 failed; alpha: exit status 3", _patience);
            SerfProcess.Send(int.Parse(File.ReadAllText(PathOf("id")), CultureInfo.InvariantCulture), signal);

            Assert.Equal(0, terminal.WaitForExit());
            Assert.EndsWith(
                "\e[?1l\e>\e[?7h\e[?25h\e[?1049l", terminal.Output.TrimEnd(), StringComparison.Ordinal);
            Assert.DoesNotContain("\e[m", terminal.Output, StringComparison.Ordinal);
            Assert.Equal(File.ReadAllText(PathOf("before")), File.ReadAllText(PathOf("after")));
        }
    }
}
