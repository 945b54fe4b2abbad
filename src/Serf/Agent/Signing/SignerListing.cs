using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Agent.Signing;

/// <summary>One key under one protected name in one configuration file.</summary>
/// <param name="Text"><c>NAME:KEY</c> as in the file, without the comment of an SSH key.</param>
/// <param name="Place">See <see cref="AgentConfig.PlaceOf"/>.</param>
internal sealed record SignerListing(string Name, Signer Signer, string Text, string Place)
{
    /// <summary>A key that a file repeats under the same name is listed once.</summary>
    public static List<SignerListing> In(AgentConfig file)
    {
        List<SignerListing> listings = [];
        foreach ((string name, List<string> texts) in file.Get(Settings.Signers))
        {
            HashSet<ByteString> keys = new(ByteString.Comparer);
            string place = file.PlaceOf(Settings.Signers, name);
            foreach (string text in texts)
            {
                if (Signer.Parse(text, out _, out string bare) is { } signer && keys.Add(signer.Key))
                {
                    listings.Add(new(name, signer, bare, place));
                }
            }
        }

        return listings;
    }
}
