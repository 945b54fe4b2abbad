using System;
using Xunit;

namespace Serf.Tests.Cli.Watch;

public sealed class WatchCommandTests
{
    [Theory]
    [InlineData("-keep=50", "-keep must be a percentage from 0% to 100%, such as 50%.")]
    [InlineData("-keep=101%", "-keep must be a percentage")]
    [InlineData("-keep=-1%", "-keep must be a percentage")]
    [InlineData("-keep=", "-keep must be a percentage")]
    [InlineData("-settle=-1s", "-settle must be 0 or more.")]
    [InlineData("-keep-time=0", "-keep-time must be more than 0.")]
    [InlineData("-keep-time=5s", "-keep-time needs -keep.")]
    [InlineData("-timeout=-1s", "-timeout must be 0 or more.")]
    [InlineData("-timeout=5s", "-timeout needs a command.")]
    [InlineData("-status=alvie", "Error: there is no status \"alvie\": members are alive, ")]
    [InlineData("-status=(", "missing closing )")]
    public void A_wrong_flag_ends_it_before_it_looks_for_an_agent(string flag, string expected)
    {
        CliRun run = CliRun.Of(null, "watch", "-rpc-addr=127.0.0.1:1", flag);
        Assert.Equal(1, run.Status);
        Assert.Contains(expected, run.Output + run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-format=json")]
    [InlineData("cat")]
    public void Programs_get_no_changes(string word) => Assert.EndsWith(
        "-changes cannot be used with a command or with JSON.\n",
        CliRun.Of(null, "watch", "-rpc-addr=127.0.0.1:1", "-changes", word).Error, StringComparison.Ordinal);
}
