using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>A person or a program that may sign, with an Ed25519 public key.</summary>
public sealed record Signer(string Name, ByteString Key)
{
    private const int KeySize = 32;
    private const int NameSizeMax = 64;

    // An OpenSSH public key is prefixed with its type and two lengths.
    private static ReadOnlySpan<byte> SshPrefix => "\0\0\0\vssh-ed25519\0\0\0 "u8;

    /// <summary>Parses <c>NAME:BASE64</c> or <c>NAME:ssh-ed25519 BASE64 [COMMENT]</c>.</summary>
    /// <returns>Null if the text is neither.</returns>
    public static Signer? Parse(string text)
    {
        int colon = text.IndexOf(':', StringComparison.Ordinal);
        if (colon is < 1 or > NameSizeMax || text.AsSpan(0, colon).ContainsAnyExceptInRange('!', '~'))
        {
            return null;
        }

        string[] words =
            text[(colon + 1)..].Trim().Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        bool isSsh = words is ["ssh-ed25519", _, ..];
        Span<byte> key = stackalloc byte[2 * KeySize];
        int start = isSsh ? SshPrefix.Length : 0;
        return (isSsh || words.Length == 1)
            && Convert.TryFromBase64String(words[isSsh ? 1 : 0], key, out int size) && size == start + KeySize
            && (!isSsh || key.StartsWith(SshPrefix))
            ? new(text[..colon], ByteString.Copy(key[start..size]))
            : null;
    }
}

/// <summary>
/// The setting <c>signers</c>: who may run the handlers of each name (<c>docs/signing.md</c>). It never
/// changes, so any thread may use it.
/// </summary>
public sealed class Signers
{
    private readonly Dictionary<ByteString, List<Signer>> _names = new(ByteString.Comparer);

    // Entries that end with a star, without it. The longest comes first.
    private readonly List<(ByteString Prefix, List<Signer> Signers)> _prefixes = [];

    /// <param name="entries">Names, each with strings for <see cref="Signer.Parse"/>.</param>
    public Signers(IEnumerable<KeyValuePair<string, List<string>>> entries)
    {
        foreach ((string name, List<string> texts) in entries)
        {
            List<Signer> signers = texts.ConvertAll(static text =>
                Signer.Parse(text) ?? throw new SerfException($"Invalid signer: '{text}'"));
            if (name.EndsWith('*'))
            {
                _prefixes.Add((ByteString.FromText(name[..^1]), signers));
            }
            else
            {
                _names[ByteString.FromText(name)] = signers;
            }
        }

        _prefixes.Sort(static (one, other) => other.Prefix.Length.CompareTo(one.Prefix.Length));
    }

    public static Signers None { get; } = new([]);

    public bool IsEmpty => _names.Count + _prefixes.Count == 0;

    /// <summary>There is an entry <c>*</c>.</summary>
    public bool CoversAll => _prefixes is [.., { Prefix.IsEmpty: true }];

    /// <summary>Finds the entry for the exact name, or else the entry for its longest prefix.</summary>
    /// <returns>Null if the name needs no signature.</returns>
    public List<Signer>? Of(ByteString name)
    {
        if (_names.TryGetValue(name, out List<Signer>? signers))
        {
            return signers;
        }

        // A shell drops this byte, so a worker could mistake the name for one that needs a signature.
        if (!IsEmpty && name.Span.Contains((byte)0))
        {
            return [];
        }

        foreach ((ByteString prefix, List<Signer> listed) in _prefixes)
        {
            if (name.Span.StartsWith(prefix.Span))
            {
                return listed;
            }
        }

        return null;
    }
}
