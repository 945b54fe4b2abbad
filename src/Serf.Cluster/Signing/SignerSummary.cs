using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cluster.Signing;

/// <summary>
/// What a node tells the members about its <see cref="Signers"/>, in a reserved tag that the member list does not show
/// (<c>docs/protocol/signatures.md#what-senders-know</c>). A sender so knows without asking, also of a member that is
/// down. The default stands for a node that has no signers, or does not say.
/// </summary>
/// <param name="Digest">Equal for nodes that list the same keys for the same names.</param>
/// <param name="HasWidest">Every name needs a signature, unless the hints show it as open.</param>
/// <param name="Hints">The text of <see cref="KeyHints"/>; null if the tag has no room for it.</param>
internal readonly record struct SignerSummary(uint Digest, bool HasWidest, string? Hints = null)
{
    private const int DigitCount = 8;

    private static ReadOnlySpan<byte> Key => "serf.signers"u8;

    /// <summary>Removes the tag, unless its value is unknown.</summary>
    public static SignerSummary TakeFrom(ref Tags tags)
    {
        ReadOnlySpan<byte> whole = tags[Key].Span;
        ReadOnlySpan<byte> value = whole.IndexOf((byte)';') is >= 0 and int end ? whole[..end] : whole;
        bool hasWidest = value.StartsWith("*"u8);
        ReadOnlySpan<byte> digits = hasWidest ? value[1..] : value;
        if (digits.Length != DigitCount
            || !uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out uint digest))
        {
            return default;
        }

        List<KeyValuePair<ByteString, ByteString>> entries = [.. tags.Entries];
        entries.RemoveAll(static entry => entry.Key.Equals(Key));
        tags = Tags.From(entries);
        return new(digest, hasWidest, whole.Length > value.Length ? ByteText.FromBytes(whole[value.Length..]) : null);
    }

    /// <summary>The entries that may need a signature: all, if the node does not say. None contains a space.</summary>
    public List<string> Names()
    {
        if (this == default)
        {
            return [];
        }

        return !HasWidest && KeyHints.EntriesIn(Hints) is { } entries
            ? entries.FindAll(static entry => entry.Value is not null).ConvertAll(static entry => entry.Key)
            : [Signers.Widest];
    }

    /// <summary>For tags that have no room for the hints.</summary>
    public SignerSummary WithoutHints() => new(Digest, KeyHints.Read(Hints)?.CoversAll ?? HasWidest);

    /// <returns>The hints, or <c>*</c> if the node has signers and does not say which.</returns>
    public string TextForClients() => this == default ? "" : Hints ?? Signers.Widest;

    public Tags AddTo(Tags tags)
    {
        if (this == default)
        {
            return tags;
        }

        string value = (HasWidest ? "*" : "") + Digest.ToString("x8", CultureInfo.InvariantCulture) + Hints;
        List<KeyValuePair<ByteString, ByteString>> entries =
            [.. tags.Entries, new(ByteString.Copy(Key), ByteString.FromText(value))];
        return Tags.From(entries);
    }
}
