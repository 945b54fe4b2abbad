using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>A node with its votes. A node that has lost them has another ID, and is another voter.</summary>
internal readonly record struct Voter(ByteString Name, ulong Id)
{
    internal static Voter Read(ref VarintReader parts) => new(Vote.Shorten(parts.Text()), parts.Number());

    internal void Write(ByteBuffer output)
    {
        Varint.WriteText(Name.Span, output);
        Varint.Write(Id, output);
    }
}

/// <summary>Names one <see cref="VoterSet"/>. A vote counts only in the set for which it was asked.</summary>
internal readonly record struct VoterStamp(ulong Lineage, ulong Epoch);

/// <summary>
/// The voters of one epoch (<c>docs/protocol/once.md#changing-the-voters</c>). Each set of a lineage follows
/// from the previous one by adding or removing one voter.
/// </summary>
/// <param name="Lineage">A random number that the first set has been given.</param>
/// <param name="Epoch">1 for the first set.</param>
/// <param name="Voters">Ordered by name.</param>
internal sealed record VoterSet(ulong Lineage, ulong Epoch, Voter[] Voters)
{
    /// <summary>How often an operator has started afresh before this lineage.</summary>
    public ulong Generation { get; init; }

    /// <summary>When the lineage began, in milliseconds since 1970.</summary>
    public ulong FoundedAt { get; init; }

    /// <summary>
    /// The members may have had votes before this lineage, which its first voters must fetch.
    /// </summary>
    public bool InheritsVotes { get; init; }

    /// <summary>The most voters that any set of the lineage has had, also before a reset.</summary>
    public int PeakCount { get; init; }

    /// <summary>The voter that this set has added or removed; the default in the first set.</summary>
    public Voter Change { get; init; }

    public VoterStamp Stamp => new(Lineage, Epoch);

    /// <summary>The voters of the epoch before; none for the first set.</summary>
    public Voter[] Previous => Epoch == 1 ? [] : Toggle(Change);

    /// <summary>This many of the previous voters include one of each of their majorities.</summary>
    public int SourceCount => (Previous.Length + 1) / 2;

    public static int MajorityOf(int count) => (count / 2) + 1;

    public bool Has(Voter voter) => Array.IndexOf(Voters, voter) >= 0;

    public bool Has(ByteString name) => Array.Exists(Voters, voter => voter.Name == name);

    /// <summary>Of two lineages, the later reset wins, and otherwise the older one.</summary>
    public bool Supersedes(VoterSet? other)
    {
        if (other is null)
        {
            return true;
        }

        if (Lineage == other.Lineage)
        {
            return Epoch > other.Epoch;
        }

        if (Generation != other.Generation)
        {
            return Generation > other.Generation;
        }

        if (FoundedAt != other.FoundedAt)
        {
            return FoundedAt < other.FoundedAt;
        }

        return Lineage < other.Lineage;
    }

    /// <summary>The set of the next epoch, with the voter if it is new, and without it otherwise.</summary>
    public VoterSet Next(Voter change)
    {
        Voter[] voters = Toggle(change);
        return this with
        {
            Epoch = Epoch + 1,
            Voters = voters,
            Change = change,
            PeakCount = Math.Max(PeakCount, voters.Length),
        };
    }

    public override string ToString() =>
        string.Join(", ", Array.ConvertAll(Voters, static one => $"{one.Name}"));

    /// <returns>Null if there is no set, or if it is not valid.</returns>
    internal static VoterSet? Read(ref VarintReader parts)
    {
        Voter[] voters = new Voter[parts.Number(Limits.VoterCountMax)];
        if (voters.Length == 0)
        {
            return null;
        }

        for (int index = 0; index < voters.Length; index++)
        {
            voters[index] = Voter.Read(ref parts);
        }

        // The limits leave room for later sets.
        VoterSet set = new(parts.Number(), parts.Number(uint.MaxValue), voters)
        {
            Generation = parts.Number(uint.MaxValue),
            FoundedAt = parts.Number(),
            InheritsVotes = parts.Number(1) == 1,
            PeakCount = (int)parts.Number(Limits.VoterCountMax),
            Change = Voter.Read(ref parts),
        };
        return parts.IsDamaged || set.Epoch == 0 ? null : set;
    }

    internal static void Write(VoterSet? set, ByteBuffer output)
    {
        Varint.Write((ulong)(set?.Voters.Length ?? 0), output);
        if (set is null)
        {
            return;
        }

        Array.ForEach(set.Voters, voter => voter.Write(output));
        foreach (ulong number in (ReadOnlySpan<ulong>)
            [set.Lineage, set.Epoch, set.Generation, set.FoundedAt, set.InheritsVotes ? 1UL : 0, (ulong)set.PeakCount])
        {
            Varint.Write(number, output);
        }

        set.Change.Write(output);
    }

    private Voter[] Toggle(Voter change)
    {
        List<Voter> voters = [.. Voters];
        if (!voters.Remove(change))
        {
            voters.Add(change);
            voters.Sort(static (left, right) => left.Name.CompareTo(right.Name));
        }

        return [.. voters];
    }
}
