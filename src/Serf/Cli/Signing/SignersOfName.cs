using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cli.Signing;

/// <summary>The keys that the agent and the selected members list for one name, as far as they have said.</summary>
internal sealed class SignersOfName
{
    private readonly List<Signer>? _own;
    private readonly List<KeyValuePair<string, List<Signer>>> _members = [];

    // A member has signers, and has not said which.
    private readonly bool _hasUnknown;

    /// <param name="name">Null for any name.</param>
    public SignersOfName(ByteString? name, SignatureNeed need, List<RpcMember> selected)
    {
        _own = need.OwnSignersOf(name);
        foreach (RpcMember member in selected)
        {
            List<Signer>? listed = null;
            if (member.Name == need.OwnName)
            {
                listed = _own;
            }
            else if (KeyHints.EntriesIn(member.NeedsSignatures) is { } entries)
            {
                listed = name is { } known
                    ? Signers.OfMember(entries).Of(known)
                    : [.. entries.SelectMany(static entry => entry.Value ?? [])];
            }
            else if (!string.IsNullOrEmpty(member.NeedsSignatures))
            {
                _hasUnknown = true;
            }

            if (listed is not null)
            {
                _members.Add(new(member.Name.ToString(), listed));
            }
        }
    }

    public bool MayNeedSignature => _own is not null || _members.Count > 0 || _hasUnknown;

    /// <summary>The agent's own signers, if it has any, stand for those that are unknown.</summary>
    public bool MayList(byte[] key) => RankOf(key) > 0 || (_hasUnknown && _own is null);

    /// <returns>The keys that most selected members list; null if no node is known to list any.</returns>
    public List<byte[]>? BestOf(List<byte[]> keys)
    {
        int best = keys.Max(RankOf);
        return best > 0 ? keys.FindAll(key => RankOf(key) == best) : null;
    }

    /// <returns>The names of the selected members that are known to refuse the key.</returns>
    public List<string> Refusing(byte[] key) =>
        _members.FindAll(member => !Has(member.Value, key)).ConvertAll(static member => member.Key);

    // Only the first bytes of a member's keys are known.
    private static bool Has(List<Signer> listed, byte[] key) =>
        listed.Exists(signer => key.AsSpan().StartsWith(signer.Key.Span));

    // The agent's own signers break a tie.
    private int RankOf(byte[] key) => (2 * (_members.Count - Refusing(key).Count)) + (Has(_own ?? [], key) ? 1 : 0);
}
