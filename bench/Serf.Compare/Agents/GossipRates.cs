using System.IO;

namespace Serf.Compare.Agents;

/// <summary>The limits on gossip. By default they allow about 110,000 events a second, which is all a rate would show.</summary>
internal static class GossipRates
{
    /// <returns>The flags for eight times the default limits; none for HashiCorp Serf, which lacks the settings.</returns>
    public static string[] Lifted(Binary binary)
    {
        if (!binary.IsNative)
        {
            return [];
        }

        string path = Path.Combine(Node.OutputFolder, "rates.json");
        if (!File.Exists(path))
        {
            File.WriteAllText(path, $$"""{"gossip_peer_rate": {{96 << 20}}, "gossip_rate": {{384 << 20}}}""");
        }

        return [$"-config-file={path}"];
    }
}
