using System;
using System.Collections.Generic;
using System.IO.Hashing;
using System.Linq;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Signing;

/// <summary>A person or a program that may sign, with an Ed25519 public key.</summary>
internal sealed record Signer(string Name, ByteString Key)
{
    private const int KeySize = 32;
    private const int NameSizeMax = 64;
    private const string SshType = "ssh-ed25519";

    // An OpenSSH public key is prefixed with its type and two lengths.
    private static ReadOnlySpan<byte> SshPrefix => "\0\0\0\vssh-ed25519\0\0\0 "u8;

    /// <summary>Parses <c>NAME:BASE64</c> or <c>NAME:ssh-ed25519 BASE64 [COMMENT]</c>.</summary>
    /// <param name="error">What is wrong. It never quotes the key, which may be a private one.</param>
    /// <returns>Null if the text is neither.</returns>
    public static Signer? Parse(string text, out string error) => Parse(text, out error, out _);

    /// <inheritdoc cref="Parse(string, out string)"/>
    /// <param name="bare">The text without extra whitespace and without the comment of an SSH key.</param>
    public static Signer? Parse(string text, out string error, out string bare)
    {
        bare = "";
        int colon = text.IndexOf(':', StringComparison.Ordinal);
        string name = text[..Math.Max(colon, 0)];
        error = name.Length == 0 ? "expected \"NAME:KEY\""
            : ByteText.ToBytes(name).Length > NameSizeMax
                ? $"the name before the colon is longer than {NameSizeMax} bytes"
            : name.Trim() != name || VisibleText.Of(name) != name
                ? $"the name {GoText.Quote(name)} has surrounding whitespace or control characters"
            : "";
        if (error.Length > 0)
        {
            return null;
        }

        string[] words =
            text[(colon + 1)..].Trim().Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        bool isSsh = words is [SshType, _, ..];
        Span<byte> key = stackalloc byte[2 * KeySize];
        int start = isSsh ? SshPrefix.Length : 0;
        if ((isSsh || words.Length == 1)
            && Convert.TryFromBase64String(words[isSsh ? 1 : 0], key, out int size) && size == start + KeySize
            && (!isSsh || key.StartsWith(SshPrefix)))
        {
            bare = $"{name}:{string.Join(' ', words, 0, isSsh ? 2 : 1)}";
            return new(name, ByteString.Copy(key[start..size]));
        }

        string problem = Array.FindIndex(words, IsSshType) switch
        {
            0 when words[0] != SshType => $"has the unsupported type {GoText.Quote(words[0])}",
            > 0 => "has options before its type",
            _ => "is not valid",
        };
        error = $"the key of {name} {problem}: expected the public key from serf keygen -sign, or an "
            + $"{SshType} key";
        return null;
    }

    /// <exception cref="SerfException"><see cref="Parse(string, out string)"/> refuses the text.</exception>
    public static Signer Of(string text) =>
        Parse(text, out string error) ?? throw new SerfException("Invalid signer: " + error);

    public static bool IsSshType(string word) =>
        word.Length <= NameSizeMax && word.Split('-') is ["ssh" or "ecdsa" or "sk", _, ..];
}

/// <summary>
/// The setting <c>signers</c>: who may run the handlers of each name (<c>docs/security.md#signed-events</c>). It never
/// changes, so any thread may use it.
/// </summary>
internal sealed class Signers
{
    /// <summary>The entry for all other names. In the list of another entry, it stands for its signers.</summary>
    public const string Widest = "*";

    /// <summary>In the list of an entry, it opens the name, which then behaves as if it had no entry.</summary>
    public const string Unsigned = "unsigned";

    public const string NotListed = "the key is not among the signers of this name";

    // An open name has no list.
    private readonly Dictionary<ByteString, List<Signer>?> _names = new(ByteString.Comparer);

    // Entries that end with a star, without it. The longest comes first.
    private readonly List<(ByteString Prefix, List<Signer>? Signers)> _prefixes = [];

    // Most members have equal signers, and a sender asks about them for each event.
    private ReadHints? _lastRead;

    /// <param name="entries">Names, with texts for <see cref="Signer.Parse(string, out string)"/>.</param>
    public Signers(IEnumerable<KeyValuePair<string, List<string>>> entries)
    {
        List<KeyValuePair<string, List<Signer>?>> parsed = Expand(entries)
            .ConvertAll(static entry =>
                KeyValuePair.Create(entry.Key, IsOpen(entry.Value) ? null : entry.Value.ConvertAll(Signer.Of)));
        AddAll(parsed);
        using ByteBuffer table = new();
        foreach ((string name, List<Signer>? signers) in parsed)
        {
            WriteEntry(name, signers, table);
        }

        // Without the hints, nobody could tell the open names from the others.
        string? hints = KeyHints.Write(parsed);
        bool hasWidest = hints is null ? CoversAll : HasWidest;
        Summary = IsEmpty ? default : new((uint)XxHash3.HashToUInt64(table.Written), hasWidest, hints);
        Table = SignerTable.Of(Summary.Digest, parsed);
    }

    private Signers()
    {
    }

    public static Signers None { get; } = new([]);

    /// <summary>
    /// The setting <c>run_signers</c>: who may use <c>serf run</c>. It protects no name, and no entry for a name adds
    /// to it, so the other members ignore it.
    /// </summary>
    public List<Signer> OfCommands { get; init; } = [];

    /// <summary>No name needs a signature.</summary>
    public bool IsEmpty { get; private set; } = true;

    /// <summary>The entries that are open, in order.</summary>
    public List<string> OpenNames { get; } = [];

    /// <summary>The entry <c>*</c> protects the names that have no other.</summary>
    public bool HasWidest => _prefixes is [.., { Prefix.IsEmpty: true, Signers: not null }];

    /// <summary>Every name needs a signature.</summary>
    public bool CoversAll => HasWidest && OpenNames.Count == 0;

    public SignerSummary Summary { get; }

    public SignerTable Table { get; }

    /// <summary>Neither a tag nor the <see cref="Table"/> can tell members the entries.</summary>
    public bool IsTooLargeToTell => !IsEmpty && Table.Entries.IsEmpty;

    /// <summary>What another node has announced in its <see cref="KeyHints"/> or its table.</summary>
    public static Signers OfMember(List<KeyValuePair<string, List<Signer>?>> entries)
    {
        Signers signers = new();
        signers.AddAll(entries);
        return signers;
    }

    public static bool IsOpen(List<string> list) => list.Contains(Unsigned);

    /// <summary>Whether the text can name an entry.</summary>
    public static bool IsName(string text) => text.Length > 0 && !text.AsSpan(..^1).Contains('*');

    /// <summary>Whether an entry is the name itself, or one of its prefixes.</summary>
    public static bool Matches(string entry, string name) =>
        entry.EndsWith('*') ? name.StartsWith(entry[..^1], StringComparison.Ordinal) : name == entry;

    /// <summary>Replaces <see cref="Widest"/> in the lists, and orders the entries by name.</summary>
    public static List<KeyValuePair<string, List<string>>> Expand(
        IEnumerable<KeyValuePair<string, List<string>>> entries)
    {
        List<KeyValuePair<string, List<string>>> all = [.. entries];
        all.Sort(static (one, other) => string.CompareOrdinal(one.Key, other.Key));
        List<string> widest = all.Find(static entry => entry.Key == Widest).Value ?? [];
        return all.ConvertAll(entry => entry.Value.Contains(Widest)
            ? new(entry.Key, [.. entry.Value.Where(static text => text != Widest).Union(widest)])
            : entry);
    }

    /// <summary>What a node with these signers knows of a member's.</summary>
    /// <returns>Null if the member's tag does not tell.</returns>
    public Signers? KnownOf(SignerSummary member)
    {
        if (member.Digest == Summary.Digest)
        {
            return this;
        }

        if (member.Hints is null)
        {
            return null;
        }

        ReadHints? read = _lastRead;
        if (read is null || read.Text != member.Hints)
        {
            _lastRead = read = new(member.Hints, KeyHints.Read(member.Hints));
        }

        return read.Signers;
    }

    /// <returns>The entry that opens the name; null if it is protected, or has no entry.</returns>
    public string? EntryThatOpens(ByteString name) =>
        Of(name) is null ? OpenNames.FindLast(entry => Matches(entry, name.ToString())) : null;

    /// <summary>Tells what a node with these signers would say of a key. It does not verify the signature.</summary>
    /// <returns>Null if the name needs no signature, or the key is listed for it.</returns>
    public string? RejectionOfKey(ByteString name, Signature? signature)
    {
        if (Of(name) is not { } signers)
        {
            return null;
        }

        if (signature is null)
        {
            return FailureText.Unsigned;
        }

        return signers.Exists(signer => signer.Key.Span.StartsWith(signature.KeyHint)) ? null : NotListed;
    }

    /// <summary>Finds the entry for the exact name, or else the entry for its longest prefix.</summary>
    /// <returns>Null if the name needs no signature.</returns>
    public List<Signer>? Of(ByteString name)
    {
        if (_names.TryGetValue(name, out List<Signer>? signers))
        {
            return signers;
        }

        // A shell drops these bytes, so a worker could mistake the name for one that needs a signature.
        if (!IsEmpty && name.Span.ContainsAny((byte)0, (byte)'\n'))
        {
            return [];
        }

        foreach ((ByteString prefix, List<Signer>? listed) in _prefixes)
        {
            if (name.Span.StartsWith(prefix.Span))
            {
                return listed;
            }
        }

        return null;
    }

    private void AddAll(List<KeyValuePair<string, List<Signer>?>> entries)
    {
        foreach ((string name, List<Signer>? signers) in entries)
        {
            if (signers is null)
            {
                OpenNames.Add(name);
            }
            else
            {
                IsEmpty = false;
            }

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

    // Nodes may have the keys in another order, or for people of other names.
    private static void WriteEntry(string name, List<Signer>? signers, ByteBuffer output)
    {
        SortedSet<ByteString> keys = [.. signers?.ConvertAll(static signer => signer.Key) ?? []];
        Varint.WriteText(ByteText.ToBytes(name), output);
        Varint.Write(signers is null ? ulong.MaxValue : (ulong)keys.Count, output);
        foreach (ByteString key in keys)
        {
            output.Write(key.Span);
        }
    }

    private sealed record ReadHints(string Text, Signers? Signers);
}
