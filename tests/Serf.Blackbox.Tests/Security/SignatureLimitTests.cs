using System;
using System.Collections.Generic;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Security;

/// <summary>The time limit that <c>serf event</c> signs, as the agent records it.</summary>
public sealed class SignatureLimitTests : MixedTest
{
    private const int Day = 24 * 60 * 60;

    [Theory]
    [InlineData("0s", "", 7 * Day)]
    [InlineData("700h", "", 30 * Day)]
    [InlineData("1h", "", Day)]
    [InlineData("365d", "", 194 * Day)]
    [InlineData("7d", "-sign=anna", Day)]
    [InlineData("7d", "-expires=10m", 600)]
    [InlineData("7d", "-sign=anna -expires=24h", Day - 1)]
    public void Only_an_unasked_signature_lasts_as_long_as_the_store_keeps_events(string age, string flags, int seconds)
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("anna")).Output.Trim();
        string config = Write("c.json", $$"""{"event_store_age": "{{age}}", "signers": {"*": ["anna:{{key}}"]} }""");
        Agent agent = Keep(new Agent(
            Binaries.Ours,
            "web",
            NextAddress(),
            [$"-config-file={config}", $"-event-store={PathOf("store")}", "-event-handler=user:deploy=true"])).Started();

        CliResult result = CliResult.Of(
            "/bin/sh",
            new Dictionary<string, string> { ["SERF_RPC_ADDR"] = agent.Rpc, ["SERF_SIGN"] = "anna" },
            ["-ec", $"cd '{Folder}'; '{Binaries.Ours}' event -wait {flags} deploy"],
            TimeSpan.FromMinutes(2));

        // The two times of the last record come before the check that ends the file.
        Assert.True(result.ExitCode == 0, result.Output + result.Error);
        byte[] times = File.ReadAllBytes(PathOf("store/signatures"))[^48..^32];
        Assert.Equal(seconds * 1000L, BitConverter.ToInt64(times, 8) - BitConverter.ToInt64(times, 0));
    }
}
