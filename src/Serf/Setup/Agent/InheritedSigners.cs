using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Text;
using Entries = System.Collections.Generic.SortedDictionary<string, System.Collections.Generic.List<string>>;

namespace Serf.Setup.Agent;

/// <summary>
/// The inviter's setting <c>signers</c>, for an agent with <c>join_token</c> (<c>docs/protocol/invites.md#signers</c>).
/// </summary>
internal sealed record InheritedSigners(Entries Entries)
{
    // An admission has room for this beside its other lists.
    public const int SizeMax = 96 * 1024;

    /// <summary>The inviter's entries have not fitted. In their place, nobody may sign any name.</summary>
    public bool IsOmitted { get; private init; }

    private static InheritedSigners Omitted =>
        new(new Entries(StringComparer.Ordinal) { [Signers.Widest] = [] }) { IsOmitted = true };

    /// <param name="entries">The inviter's signers.</param>
    public static InheritedSigners Of(List<KeyValuePair<string, List<string>>> entries)
    {
        InheritedSigners all = new(new Entries(entries.ToDictionary(), StringComparer.Ordinal));
        using ByteBuffer output = new();
        all.Write(output);
        return output.Length <= SizeMax ? all : Omitted;
    }

    /// <summary>Leaves out keys of unknown types, which then cannot sign.</summary>
    /// <returns>Null if an entry is damaged.</returns>
    public static InheritedSigners? Read(ref VarintReader reader)
    {
        if (reader.Number(1) == 0)
        {
            return Omitted;
        }

        Entries entries = new(StringComparer.Ordinal);
        for (ulong count = reader.Number((ulong)reader.Rest.Length); count > 0 && !reader.IsDamaged; count--)
        {
            string name = ByteText.FromBytes(reader.Text());
            int size = (int)reader.Number(SizeMax);
            List<string> texts = reader.Items(static (ref fields) => ByteText.FromBytes(fields.Text()), size);
            if (texts.Count < size || !Signers.IsName(name) || !entries.TryAdd(name, texts.FindAll(IsUnderstood)))
            {
                return null;
            }
        }

        return new(entries);
    }

    /// <returns>The inherited entries whose names no entry of the node's own covers.</returns>
    public static Entries Besides(Entries inherited, Entries own) => new(
        inherited.Where(entry => !own.Keys.Any(name => Signers.Matches(name, entry.Key))).ToDictionary(),
        StringComparer.Ordinal);

    public void Write(ByteBuffer output)
    {
        Varint.Write(IsOmitted ? 0u : 1u, output);
        if (IsOmitted)
        {
            return;
        }

        Varint.Write((ulong)Entries.Count, output);
        foreach ((string name, List<string> texts) in Entries)
        {
            Varint.WriteText(ByteText.ToBytes(name), output);
            Varint.Write((ulong)texts.Count, output);
            texts.ForEach(text => Varint.WriteText(ByteText.ToBytes(text), output));
        }
    }

    private static bool IsUnderstood(string text) => text == Signers.Unsigned || Signer.Parse(text, out _) is not null;
}
