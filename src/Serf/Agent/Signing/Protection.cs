using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Agent.Signing;

/// <summary>The protected names and their signers, as the log, statistics and metrics show them.</summary>
internal sealed class Protection
{
    public Protection(AgentOptions options)
    {
        SortedDictionary<string, List<string>> names = new(StringComparer.Ordinal);
        foreach (string name in options.Get(Settings.Signers).Keys)
        {
            names[name] = [];
        }

        HashSet<(string, string)> seen = [];
        foreach (SignerListing listing in options.SignerListings)
        {
            if (seen.Add((listing.Name, listing.Text)))
            {
                names[listing.Name].Add(listing.Text);
            }
        }

        Names = [.. names];
        Section = AgentOptions.ToTags(
            Names.ConvertAll(static entry => KeyValuePair.Create(entry.Key, TextOf(entry.Value))));
    }

    /// <inheritdoc cref="Rpc.Server.IClientAgent.ProtectedNames"/>
    public List<KeyValuePair<string, List<string>>> Names { get; }

    /// <summary>The section <c>signers</c> of the statistics.</summary>
    public Tags Section { get; }

    public void WriteTo(ILog log)
    {
        int count = Math.Min(Names.Count, Limits.ShownSignerCountMax);
        foreach ((string name, List<string> signers) in Names[..count])
        {
            log.Write(LogLevel.Info, $"agent: Signers of {GoText.Quote(name)}: {TextOf(signers)}");
        }

        if (count < Names.Count)
        {
            log.Write(LogLevel.Info, $"agent: Signers of {Names.Count - count} more names: see serf info");
        }
    }

    private static string TextOf(List<string> signers) =>
        signers.Count == 0 ? "nobody" : string.Join(", ", signers);
}
