using Serf.Deploys.Cli.Run;
using Xunit;

namespace Serf.Tests.Deploys;

public sealed class CommandWordsTests
{
    [Theory]
    [InlineData("bash", true)]
    [InlineData("/bin/sh -l", true)]
    [InlineData("sudo -i", true)]
    [InlineData("sudo su -", true)]
    [InlineData("bash script.sh", false)]
    [InlineData("sh -c true", false)]
    [InlineData("bash --version", false)]
    [InlineData("sudo -i whoami", false)]
    [InlineData("sudo", false)]
    [InlineData("ls -l", false)]
    public void Only_a_shell_without_a_script_is_interactive(string command, bool isInteractive) =>
        Assert.Equal(isInteractive, CommandWords.IsInteractiveShell(command));
}
