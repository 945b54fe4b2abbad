using System;
using System.Collections.Generic;
using System.IO;
using Serf.Hosts;
using Serf.Primitives;

namespace Serf.Net.Dns;

/// <summary>Looks up names in the file of <c>hosts(5)</c>.</summary>
internal static class HostsFile
{
    /// <summary>All addresses of a name, each once. A file that cannot be read has none.</summary>
    /// <param name="name">In any case, with or without a final dot.</param>
    /// <param name="port">The port to use for every address.</param>
    public static List<NodeAddress> Find(string path, string name, ushort port)
    {
        List<NodeAddress> found = [];
        string wanted = name.EndsWith('.') ? name[..^1] : name;
        try
        {
            foreach (string line in File.ReadLines(path))
            {
                // line = address name { name } [ "#" comment ]
                // Block lists have a million lines. The first test is much cheaper than the next steps.
                string[] words = line.Contains(wanted, StringComparison.OrdinalIgnoreCase)
                    ? line.Split('#')[0].Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
                    : [];
                if (Array.FindIndex(
                    words, word => word.Equals(wanted, StringComparison.OrdinalIgnoreCase)) > 0
                    && JoinAddress.TryParseLiteral(words[0], port, out NodeAddress address)
                    && found.Count < DnsMessage.AddressCountMax && !found.Contains(address))
                {
                    found.Add(address);
                }
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The name servers may know the name.
        }

        return found;
    }
}
