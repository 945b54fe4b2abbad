using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Text;
using Entry = System.Collections.Generic.KeyValuePair<
    string, System.Collections.Generic.List<Serf.Cluster.Signing.Signer>?>;

namespace Serf.Cluster.Signing;

/// <summary>
/// What <see cref="KeyHints"/> says, for signers that do not fit into a tag. A member asks for it in its hello
/// (<c>docs/protocol/signatures.md#what-senders-know</c>).
/// </summary>
/// <param name="Digest">See <see cref="SignerSummary.Digest"/>.</param>
/// <param name="Entries">Empty if they would take more than <see cref="SizeMax"/> bytes.</param>
internal readonly record struct SignerTable(uint Digest, ByteString Entries)
{
    public const int SizeMax = 32 * 1024;

    public static SignerTable Of(uint digest, List<Entry> entries)
    {
        using ByteBuffer output = new();
        foreach ((string name, List<Signer>? signers) in entries)
        {
            Varint.WriteText(ByteText.ToBytes(name), output);
            Varint.Write(signers is null ? 0u : 1u, output);
            if (signers is not null)
            {
                Varint.Write((ulong)(signers.Count * Signature.HintSize), output);
                signers.ForEach(signer => output.Write(signer.Key.Span[..Signature.HintSize]));
            }
        }

        return new(digest, output.Written.Length <= SizeMax ? ByteString.Copy(output.Written) : default);
    }

    public static SignerTable Read(ref VarintReader parts) =>
        new((uint)parts.Fixed(sizeof(uint)), ByteString.Copy(parts.Text()));

    public void Write(ByteBuffer output)
    {
        Varint.WriteFixed(Digest, sizeof(uint), output);
        Varint.WriteText(Entries.Span, output);
    }

    /// <returns>Signers whose keys are only the hints; null if the entries are missing, damaged or oversized.</returns>
    public Signers? ToSigners()
    {
        if (Entries.Length > SizeMax)
        {
            return null;
        }

        List<Entry> entries = [];
        VarintReader parts = new(Entries.Span);
        while (!parts.Rest.IsEmpty)
        {
            string name = ByteText.FromBytes(parts.Text());
            bool isOpen = parts.Number(1) == 0;
            entries.Add(new Entry(name, isOpen ? null : SignersIn(parts.Text())));
        }

        return parts.IsDamaged || entries.Count == 0 ? null : Signers.OfMember(entries);
    }

    private static List<Signer> SignersIn(ReadOnlySpan<byte> hints)
    {
        List<Signer> signers = [];
        for (; hints.Length >= Signature.HintSize; hints = hints[Signature.HintSize..])
        {
            signers.Add(new Signer("", ByteString.Copy(hints[..Signature.HintSize])));
        }

        return signers;
    }
}
