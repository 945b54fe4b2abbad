using System;
using System.Globalization;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary>How <c>serf watch</c> ends its command.</summary>
public sealed class WatchProgramTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData("")]
    [InlineData("trap '' TERM;")]
    public void A_command_that_hangs_is_ended_with_its_child_and_retried(string prelude)
    {
        using SerfProcess watch = Watch(prelude, "-timeout=2s");
        string child = AwaitRecorded("children", 1)[0];

        Assert.StartsWith("first ", AwaitRecorded("list", 1, _patience)[0], StringComparison.Ordinal);
        Assert.False(IsRunning(child));
        Eventually.True(
            "the timeout is reported",
            _patience,
            () => watch.Error.Contains("sh: not finished within 2s, retrying soon", StringComparison.Ordinal),
            watch.Describe);
    }

    [Theory]
    [InlineData(Signal.Terminate, "")]
    [InlineData(Signal.Terminate, "trap '' TERM;")]
    [InlineData(Signal.Interrupt, "")]
    [InlineData(Signal.Hangup, "")]
    [InlineData(Signal.User1, "")]
    [InlineData(Signal.Alarm, "")]
    [InlineData((Signal)13, "")]
    [InlineData((Signal)40, "")]
    public void A_signal_ends_the_command_before_the_watch(Signal signal, string prelude)
    {
        using SerfProcess watch = Watch(prelude, "-timeout=0");
        string child = AwaitRecorded("children", 1)[0];

        watch.Send(signal);

        Assert.Equal(128 + (int)signal, watch.WaitForExit());
        Assert.False(IsRunning(child));
        Assert.Empty(Recorded("list"));
    }

    private static bool IsRunning(string process)
    {
        try
        {
            string path = $"/proc/{int.Parse(process, CultureInfo.InvariantCulture)}/stat";
            return !File.ReadAllText(path).Contains(") Z ", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }

    // The first run hangs in a child process, and later runs save the list. The tests may have inherited
    // ignored signals.
    private SerfProcess Watch(string prelude, string flag) => new(
        "env",
        [
            "--default-signal", Binaries.Ours, "watch", $"-rpc-addr={Start("first").Rpc}", flag, "--", "sh", "-c",
            $"cd '{Folder}'; [ ! -e children ] || exec cat >list; ({prelude} exec sleep 100) & echo $! >children; wait",
        ]);
}
