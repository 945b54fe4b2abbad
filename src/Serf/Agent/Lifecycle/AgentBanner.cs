using System.Collections.Generic;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;

namespace Serf.Agent.Lifecycle;

/// <summary>The information block of a running agent (docs/protocol/agent.md#console-output).</summary>
internal static class AgentBanner
{
    /// <returns>Lines without the four-space indent that the console adds.</returns>
    public static List<string> Lines(AgentOptions options, AgentNetwork network, bool isEncrypted) =>
    [
        $"                  Node name: '{options.Get(Settings.NodeName)}'",
        $"                  Bind addr: '{network.Bind}'",

        // The original does not align this line either.
        .. LineIf(!network.Advertise.IsNone, $"Advertise addr: '{network.Advertise}'"),
        $"                   RPC addr: '{options.Get(Settings.RpcAddress)}'",
        "                  Encrypted: "
            + (isEncrypted && options.AllowsPlaintext ? "partial" : Text(isEncrypted)),
        "                   Snapshot: " + Text(options.Config.Has(Settings.SnapshotPath)),
        "                    Profile: " + options.Get(Settings.Profile),
        "Message Compression Enabled: " + Text(options.Get(Settings.EnableCompression)),
        .. LineIf(
            options.Config.Has(Settings.HttpAddress),
            $"                  HTTP addr: '{options.Get(Settings.HttpAddress)}'"),
        .. LineIf(options.Mdns.IsOn, "               mDNS cluster: " + options.Mdns.Cluster),
    ];

    private static string[] LineIf(bool isShown, string line) => isShown ? [line] : [];

    private static string Text(bool value) => value ? "true" : "false";
}
