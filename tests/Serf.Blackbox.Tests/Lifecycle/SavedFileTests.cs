using System;
using System.IO;
using System.Linq;
using System.Security.Cryptography;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Lifecycle;

/// <summary>Files with small mistakes: the output of a start and of a check.</summary>
public sealed class SavedFileTests : BlackboxTest
{
    [Fact]
    public void A_brace_that_cuts_off_the_key_is_an_error_of_a_check_and_of_a_start()
    {
        string config = Write(
            "c.json", $"{{\n  \"tags\": {{ \"role\": \"web\" }}}},\n  \"encrypt_key\": \"{Keys.First}\"\n}}\n");

        CliResult check = CliResult.Of(Binaries.Ours, "agent", "-check", "-bind=127.0.0.1", $"-config-file={config}");
        CliResult start = CliResult.Of(Binaries.Ours, "agent", "-bind=127.0.0.1", $"-config-file={config}");

        Assert.Equal(1, check.ExitCode);
        Assert.Contains(" after top-level value (line 2", check.Output, StringComparison.Ordinal);
        Assert.StartsWith(
            $"==> Warning: '{config}': the settings end on line 2: the rest is ignored, including encrypt_key\n",
            start.Output,
            StringComparison.Ordinal);
        Assert.Equal(1, start.ExitCode);
        Assert.Contains($"The key in '{config}' is skipped", start.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_value_that_is_refused_is_told_as_by_the_original_and_its_place_on_standard_error()
    {
        string config = Write("c.json", "{\n  \"profile\": \"LAN\"\n}");
        string[] words = ["agent", "-node=x", $"-bind={NextAddress()}:17946", $"-config-file={config}"];

        foreach (CliResult result in new[]
            { CliResult.Of(Binaries.Ours, words), CliResult.Of(Binaries.Ours, [.. words, "-check"]) })
        {
            Assert.Equal(("==> Unknown profile: LAN\n", 1), (result.Output, result.ExitCode));
            Assert.EndsWith(
                $" [ERR] agent: See 'profile' on line 2 of '{config}'. Did you mean \"lan\"?\n",
                result.Error,
                StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_hint_follows_its_error()
    {
        CliResult result = CliResult.Of("/bin/sh", "-c", "exec \"$0\" agent -check -profile=LAN 2>&1", Binaries.Ours);

        Assert.Matches("^==> Unknown profile: LAN\n.* agent: Did you mean \"lan\"\\?\n$", result.Output);
    }

    // All files take a second or two together. Comparing each pair would take minutes.
    [Fact]
    public void Long_files_take_time_by_their_size_alone()
    {
        const int Count = 100_000;
        string keys = string.Join(
            ',', Enumerable.Range(0, Count).Select(_ => $"\"{Convert.ToBase64String(RandomNumberGenerator.GetBytes(32))}\""));
        string ring = Write("ring", $"[{keys}]");
        string handlers = string.Join(',', Enumerable.Range(0, Count).Select(number => $"\"user:a{number}=true {number}\""));
        string config = Write("c.json", $"{{\"event_handlers\":[{handlers}]}}");
        File.SetUnixFileMode(ring, UnixFileMode.UserRead | UnixFileMode.UserWrite);

        Agent agent = Start("n1", $"-config-file={config}", $"-keyring-file={ring}");

        agent.Process.WaitForOutput($"Restored keyring with {Count} keys");
    }
}
