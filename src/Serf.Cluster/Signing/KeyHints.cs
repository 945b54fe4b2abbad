using System;
using System.Buffers;
using System.Collections.Generic;
using Serf.Primitives;
using Entry = System.Collections.Generic.KeyValuePair<
    string, System.Collections.Generic.List<Serf.Cluster.Signing.Signer>?>;

namespace Serf.Cluster.Signing;

/// <summary>
/// The names of <see cref="Signers"/> with the <see cref="Signature.KeyHint"/> of each key, as in
/// <c>;*=01AB;app.*=01AB77F0</c>. That verifies nothing, but shows a sender that its key is not listed.
/// </summary>
internal static class KeyHints
{
    // The text travels with every claim and state exchange about the node.
    private const int SizeMax = 256;

    // Stands for the keys of an open name.
    private const string Open = "-";

    /// <returns>Null if the text would be too long, or a name does not suit it.</returns>
    public static string? Write(List<Entry> entries)
    {
        string text = "";
        foreach ((string name, List<Signer>? signers) in entries)
        {
            SortedSet<string> hints = new(signers?.ConvertAll(HintOf) ?? [Open], StringComparer.Ordinal);
            text += $";{name}={string.Concat(hints)}";
            if (text.Length > SizeMax || name.Contains(';') || name.AsSpan().ContainsAnyExceptInRange('!', '~'))
            {
                return null;
            }
        }

        return text;
    }

    /// <returns>Signers whose keys are only the hints; null if the text is missing or damaged.</returns>
    public static Signers? Read(string? text) => EntriesIn(text) is { } entries ? Signers.OfMember(entries) : null;

    /// <returns>Null if the text is missing or damaged.</returns>
    public static List<Entry>? EntriesIn(string? text)
    {
        if (text is not [';', ..])
        {
            return null;
        }

        List<Entry> entries = [];
        foreach (string entry in text[1..].Split(';'))
        {
            int equals = entry.LastIndexOf('=');
            ReadOnlySpan<char> digits = entry.AsSpan(equals + 1);
            if (equals >= 0 && digits is Open)
            {
                entries.Add(new Entry(entry[..equals], null));
                continue;
            }

            byte[] hints = new byte[digits.Length / 2];
            if (equals < 0 || hints.Length % Signature.HintSize != 0
                || Convert.FromHexString(digits, hints, out _, out _) != OperationStatus.Done)
            {
                return null;
            }

            List<Signer> signers = [];
            for (int start = 0; start < hints.Length; start += Signature.HintSize)
            {
                signers.Add(new Signer("", ByteString.Copy(hints.AsSpan(start, Signature.HintSize))));
            }

            entries.Add(new Entry(entry[..equals], signers));
        }

        return entries;
    }

    private static string HintOf(Signer signer) => Convert.ToHexString(signer.Key.Span[..Signature.HintSize]);
}
