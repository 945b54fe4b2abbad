using System;
using System.IO;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Security;

/// <summary>Changes of the key while a member cannot save them. Its next start would lock it out.</summary>
public sealed class UnsavedKeyTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    [Fact]
    public void A_rotation_changes_nothing_while_a_member_cannot_save_its_keyring()
    {
        Agent first = Start("first", Keyring("first"));
        Agent second = Start("second", Keyring("second"), $"-join={first.Gossip}");
        first.AwaitStatuses("first=alive second=alive", _patience);

        Directory.Move(PathOf("second.d"), PathOf("away"));
        CliResult refused = first.Cli("keys", "-rotate");
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("second (Failed to write keyring file: ", refused.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("first (", refused.Output, StringComparison.Ordinal);
        Assert.Equal($"{{\"{Keys.First}\":2}}", Listed(first));
        Assert.Equal([Keys.First], Stored("first.d"));

        Directory.Move(PathOf("away"), PathOf("second.d"));
        CliResult done = first.Cli("keys", "-rotate");
        Assert.True(done.ExitCode == 0, done.Output + done.Error);
        Assert.NotEqual([Keys.First], Stored("first.d"));
        Assert.Equal(Stored("first.d"), Stored("second.d"));
    }

    [Fact]
    public void A_member_without_a_keyring_file_is_named_before_it_is_locked_out()
    {
        Agent first = Start("first", Keyring("first"));
        Agent second = Start("second", $"-encrypt={Keys.First}", $"-join={first.Gossip}");
        first.AwaitStatuses("first=alive second=alive", _patience);

        CliResult refused = first.Cli("keys", "-rotate");
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("second (No keyring file is set", refused.Output, StringComparison.Ordinal);
        Assert.Equal($"{{\"{Keys.First}\":2}}", Listed(second));

        // As with the original, the step alone succeeds.
        CliResult installed = first.Cli("keys", $"-install={Keys.Second}");
        Assert.Equal(
            (0, "==> Installing key on all members...\n==> Successfully installed key!\n"),
            (installed.ExitCode, installed.Output));
        Assert.Contains("second: No keyring file is set", installed.Error, StringComparison.Ordinal);

        CliResult forced = first.Cli("keys", "-rotate", "-force");
        Assert.True(forced.ExitCode == 0, forced.Output + forced.Error);
        Assert.Contains("need it before their next start: second", forced.Output, StringComparison.Ordinal);
        Assert.Equal($"{{\"{Assert.Single(Stored("first.d"))}\":2}}", Listed(second));
    }

    [Fact]
    public void An_agent_that_is_stopped_saves_a_key_change_on_a_slow_disk()
    {
        Require.Tool("strace");
        // Longer than the agent waits for its other files at a stop.
        string slow = WriteProgram("slow", $"""
            #!/bin/sh
            exec strace -D -f -o /dev/null -e trace=fsync -e inject=fsync:delay_enter=6000000:when=1 '{Binaries.Ours}' "$@"
            """);
        Agent agent = StartOf(slow, "slow", Keyring("slow"));
        using SerfProcess install = new(Binaries.Ours, ["keys", $"-rpc-addr={agent.Rpc}", $"-install={Keys.Second}"]);
        agent.Process.WaitForOutput("Received install-key query", _patience);

        agent.Process.Send(Signal.Terminate);
        _ = agent.Process.WaitForExit(_patience);

        Assert.Equal([Keys.First, Keys.Second], Stored("slow.d"));
    }

    [Fact]
    public void A_key_change_whose_agent_exits_says_that_it_may_have_happened()
    {
        Agent agent = Start("first", Keyring("first"));
        Agent silent = Start("second", Keyring("second"), $"-join={agent.Gossip}");
        agent.AwaitStatuses("first=alive second=alive", _patience);
        silent.Process.Send(Signal.Stop);
        using SerfProcess install = new(Binaries.Ours, ["keys", $"-rpc-addr={agent.Rpc}", $"-install={Keys.Second}"]);
        agent.Process.WaitForOutput("Received install-key query", _patience);

        agent.Process.Send(Signal.Terminate);

        Assert.Equal(1, install.WaitForExit(_patience));
        Assert.Contains("the keys may have changed", install.Error, StringComparison.Ordinal);
    }

    private static string Listed(Agent agent) =>
        JsonNode.Parse(agent.Run("keys", "-list", "-format=json"))!["keys"]!.ToJsonString(new()
        {
            Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        });

    private string Keyring(string name)
    {
        Directory.CreateDirectory(PathOf(name + ".d"));
        return $"-keyring-file={Write(name + ".d/keys", $"[\"{Keys.First}\"]")}";
    }

    private string[] Stored(string folder) => Array.ConvertAll(
        [.. JsonNode.Parse(File.ReadAllText(PathOf(folder + "/keys")))!.AsArray()], key => (string)key!);
}
