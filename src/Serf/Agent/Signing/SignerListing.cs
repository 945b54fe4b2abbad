using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Cluster.Signing;
using Serf.Primitives.Text;

namespace Serf.Agent.Signing;

/// <summary>One key under one protected name, or in <c>run_signers</c>, in one configuration file.</summary>
/// <param name="Name">Empty for <c>run_signers</c>.</param>
/// <param name="Text"><c>NAME:KEY</c> as in the file, without the comment of an SSH key.</param>
/// <param name="Place">See <see cref="AgentConfig.PlaceOf"/>.</param>
internal sealed record SignerListing(string Name, Signer Signer, string Text, string Place)
{
    /// <summary>The comment of an SSH key; empty for none.</summary>
    public string Comment { get; init; } = "";

    public bool IsForCommands => Name.Length == 0;

    /// <summary>What the key may sign, for messages.</summary>
    public string Subject => IsForCommands ? "commands" : GoText.Quote(Name);

    /// <summary>The signers of names that a join token has added to the settings.</summary>
    /// <param name="own">Those of the node's files and variables.</param>
    public static List<SignerListing> InheritedIn(AgentConfig config, List<SignerListing> own)
    {
        HashSet<string> ownNames = [.. own.ConvertAll(static listing => listing.Name)];
        return In(config).FindAll(listing => !listing.IsForCommands && !ownNames.Contains(listing.Name));
    }

    /// <summary>What follows the key in a valid entry.</summary>
    public static string CommentOf(string entry) => string.Join(
        ' ', entry.Split(':', 2)[^1].Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries).Skip(2)).Trim();

    /// <summary>A signer that a file repeats under the same name is listed once.</summary>
    public static List<SignerListing> In(AgentConfig file)
    {
        List<SignerListing> listings = [];
        foreach ((string name, List<string> texts) in file.Get(Settings.Signers))
        {
            Add(name, texts, file.PlaceOf(Settings.Signers, name));
        }

        Add("", file.Get(Settings.RunSigners), file.PlaceOf(Settings.RunSigners));
        return listings;

        void Add(string name, IReadOnlyList<string> texts, string place)
        {
            HashSet<Signer> seen = [];
            foreach (string text in texts)
            {
                if (Signer.Parse(text, out _, out string bare) is { } signer && seen.Add(signer))
                {
                    listings.Add(new(name, signer, bare, place) { Comment = CommentOf(text) });
                }
            }
        }
    }
}
