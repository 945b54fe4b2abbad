using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Agent.Signing;

/// <summary>Who may sign names and commands, as the log, statistics and metrics show it.</summary>
internal sealed class Protection
{
    public Protection(AgentOptions options)
    {
        SortedDictionary<string, List<string>> names = new(StringComparer.Ordinal);
        foreach ((string name, List<string> texts) in options.Get(Settings.Signers))
        {
            names[name] = texts.FindAll(static text => text is Signers.Widest or Signers.Unsigned);
        }

        HashSet<(string, string)> seen = [];
        foreach (SignerListing listing in options.SignerListings)
        {
            if (seen.Add((listing.Name, listing.Text)))
            {
                (listing.IsForCommands ? Commands : names[listing.Name]).Add(listing.Text);
            }
        }

        // The keys of an open name have no effect.
        Names = Signers.Expand(names)
            .ConvertAll(static entry => Signers.IsOpen(entry.Value) ? new(entry.Key, [Signers.Unsigned]) : entry);
        Section = AgentOptions.ToTags(
            Names.ConvertAll(static entry => KeyValuePair.Create(entry.Key, TextOf(entry.Value))));
        SortedDictionary<string, string> people = new(StringComparer.Ordinal);
        foreach (string text in Commands)
        {
            string[] parts = text.Split(':', 2);
            people[parts[0]] = people.TryGetValue(parts[0], out string? keys) ? $"{keys}, {parts[1]}" : parts[1];
        }

        CommandSection = AgentOptions.ToTags(people);
        Removed = options.RemovedSigners;
    }

    /// <summary>What this node passes on to those that it admits.</summary>
    public RemovedSigners Removed { get; }

    /// <inheritdoc cref="Rpc.Server.IClientAgent.CommandSigners"/>
    public List<string> Commands { get; } = [];

    /// <summary>The section <c>run_signers</c> of the statistics.</summary>
    public Tags CommandSection { get; }

    /// <inheritdoc cref="Rpc.Server.IClientAgent.ProtectedNames"/>
    public List<KeyValuePair<string, List<string>>> Names { get; }

    /// <summary>The section <c>signers</c> of the statistics.</summary>
    public Tags Section { get; }

    /// <param name="previous">What a reload replaces; null at the start.</param>
    public void WriteTo(ILog log, Protection? previous = null)
    {
        if (Removed.Flaw is { } flaw)
        {
            log.Write(LogLevel.Err, "agent: " + flaw);
        }

        if (Commands.Count > 0 || previous?.Commands.Count > 0)
        {
            int more = Commands.Count - Limits.ShownSignerCountMax;
            string list = more > 0
                ? $"{TextOf(Commands[..Limits.ShownSignerCountMax])} and {more} more: see serf info"
                : TextOf(Commands);
            log.Write(LogLevel.Info, "agent: Signers of commands: " + list);
        }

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
