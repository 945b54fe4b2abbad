using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Cluster.Handlers;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Signing;

/// <summary>
/// Finds signers that protect less than their author probably intends, for a check, a start and a reload.
/// </summary>
internal sealed class SignerReview(AgentOptions options)
{
    private readonly List<string> _warnings = [];
    private readonly Signers _signers = options.Signers;

    /// <param name="previous">The configuration that a reload replaces; null if this is no reload.</param>
    /// <returns>Warnings without a prefix. Those about lost protection come first.</returns>
    public static List<string> Of(AgentOptions options, AgentOptions? previous = null) =>
        Of(options, previous is null ? [] : ProtectedNamesOf(previous), previous);

    /// <param name="lastNames">The names that were protected when the agent last ran.</param>
    /// <returns>As <see cref="Of(AgentOptions, AgentOptions?)"/>.</returns>
    public static List<string> OfStart(AgentOptions options, IEnumerable<string> lastNames) =>
        Of(options, lastNames, previous: null);

    /// <summary>The entries that are not open.</summary>
    public static List<string> ProtectedNamesOf(AgentOptions options) =>
        [.. options.Get(Settings.Signers).Keys.Except(options.Signers.OpenNames)];

    private static List<string> Of(AgentOptions options, IEnumerable<string> names, AgentOptions? previous)
    {
        SignerReview review = new(options);
        review.ReviewRemovedNames(names);
        if (previous is not null)
        {
            review.ReviewRemovedKeys(previous);
        }

        review.ReviewNames();
        review.ReviewRepeatedKeys();
        review.ReviewHandlers();
        int more = review._warnings.Count - Limits.ConfigErrorCountMax;
        return more > 0
            ? [.. review._warnings[..Limits.ConfigErrorCountMax], $"and {more} more about signers"]
            : review._warnings;
    }

    // A name that ends in a star is found under the prefixes that cover all of its events.
    private void ReviewRemovedNames(IEnumerable<string> previous)
    {
        foreach (string name in previous)
        {
            string shown = GoText.Quote(name);
            if (_signers.OpenNames.Contains(name))
            {
                _warnings.Add($"{shown} was opened in signers: its handlers now run without a signature");
            }

            if (options.Get(Settings.Signers).ContainsKey(name))
            {
                continue;
            }

            _warnings.Add(_signers.Of(ByteString.FromText(name)) is null
                ? $"{shown} was removed from signers: its handlers now run without a signature"
                : $"{shown} was removed from signers: a wider entry now decides who may sign it");
        }
    }

    private void ReviewRemovedKeys(AgentOptions previous)
    {
        // The number of files that no longer list a key under a name.
        Dictionary<(string, ByteString), int> removed = [];
        previous.SignerListings.ForEach(listing => Count(listing, 1));
        options.SignerListings.ForEach(listing => Count(listing, -1));
        HashSet<ByteString> keys = new(ByteString.Comparer);
        foreach (SignerListing listing in previous.SignerListings)
        {
            if (removed[(listing.Name, listing.Signer.Key)] > 0)
            {
                keys.Add(listing.Signer.Key);
            }
        }

        foreach (SignerListing listing in options.SignerListings)
        {
            if (keys.Contains(listing.Signer.Key))
            {
                _warnings.Add(
                    $"The key of {listing.Signer.Name} was removed in one place, but can still sign "
                    + listing.Subject + listing.Place);
            }
        }

        void Count(SignerListing listing, int step)
        {
            (string, ByteString) key = (listing.Name, listing.Signer.Key);
            removed[key] = removed.GetValueOrDefault(key) + step;
        }
    }

    // "user:deploy" and "deploy " are valid names, but they do not protect "deploy".
    private void ReviewNames()
    {
        foreach (string name in options.Get(Settings.Signers).Keys)
        {
            string meant = name.Trim().Split(':', 2) is ["user" or "query" or "one", string rest]
                ? rest.Trim()
                : name.Trim();
            if (meant != name && !options.Get(Settings.Signers).ContainsKey(meant))
            {
                _warnings.Add(
                    $"The signers of {GoText.Quote(name)} do not apply to events named {GoText.Quote(meant)}"
                    + options.Config.PlaceOf(Settings.Signers, name));
            }
        }
    }

    private void ReviewRepeatedKeys()
    {
        Dictionary<(string, ByteString), SignerListing> first = [];
        foreach (SignerListing listing in options.SignerListings)
        {
            (string, ByteString) key = (listing.Name, listing.Signer.Key);
            if (!first.TryAdd(key, listing))
            {
                (string one, string other) = (first[key].Signer.Name, listing.Signer.Name);
                _warnings.Add((one == other
                    ? $"Two files list the key of {one} for {listing.Subject}; to revoke it, remove it from both"
                    : $"{one} and {other} have the same key for {listing.Subject}; to revoke it, remove both")
                    + first[key].Place + (listing.Place == first[key].Place ? "" : listing.Place));
            }
        }
    }

    private void ReviewHandlers()
    {
        if (_signers.IsEmpty || _signers.HasWidest)
        {
            return;
        }

        foreach (ListSetting setting in (ListSetting[])[Settings.EventHandlers, Settings.EventWorkers])
        {
            foreach (string specification in options.Get(setting))
            {
                if (HandlerRule.Parse(specification, setting == Settings.EventWorkers).Any(rule =>
                    !rule.Filter.Type.StartsWith("member-", StringComparison.Ordinal)
                    && _signers.Of(rule.Filter.Name) is null
                    && _signers.EntryThatOpens(rule.Filter.Name) is null))
                {
                    _warnings.Add(
                        $"The event handler {GoText.Quote(specification)} accepts unsigned events: "
                        + "signers does not cover its events"
                        + options.Config.PlaceOf(setting, specification));
                }
            }
        }
    }
}
