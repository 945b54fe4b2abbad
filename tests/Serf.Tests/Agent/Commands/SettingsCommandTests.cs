using System;
using System.IO;
using Serf.Tests.Cli;
using Xunit;

namespace Serf.Tests.Agent.Commands;

public sealed class SettingsCommandTests
{
    [Fact]
    public void The_reference_page_is_the_output_of_the_command()
    {
        string folder = AppContext.BaseDirectory;
        while (!File.Exists(Path.Combine(folder, "Serf.Native.sln")))
        {
            folder = Path.GetDirectoryName(folder)!;
        }

        CliRun run = CliRun.Of(null, "settings");

        Assert.Equal((0, ""), (run.Status, run.Error));
        Assert.True(
            File.ReadAllText(Path.Combine(folder, "docs", "configuration.md")) == run.Output,
            "docs/configuration.md is not current: serf settings >docs/configuration.md");
    }

    [Fact]
    public void A_word_selects_settings_by_key_or_flag()
    {
        CliRun run = CliRun.Of(null, "settings", "iface");

        Assert.Equal(
            """
            ## Addresses

            - `interface`, `-iface=NAME` (string)
              Network interface to bind to.

            ## Joining

            - `mdns.interface`, `-mdns-iface=NAME` (string, default: same as -iface)
              Interface for mDNS. If neither this setting nor `interface` is set, the system
              chooses one.

            """,
            run.Output);
        Assert.Equal(
            new CliRun(1, "No setting matches \"no\\nname\".\n", ""), CliRun.Of(null, "settings", "no\nname"));
    }
}
