using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Signing;

/// <summary>
/// What this node knows of the signers of members: from their tags, or else from a <see cref="SignerTable"/>. Tables
/// are kept by their digest, so that of a live member also stands for an equal one that is down.
/// </summary>
internal sealed class MemberSigners(ISerfEffects effects)
{
    // A cluster has few different tables at a time, but each change makes a new one.
    private const int TableCountMax = 32;

    // The last one was used most recently.
    private readonly List<Table> _tables = [];

    public Signers Own => effects.Gate?.Signers ?? Signers.None;

    /// <returns>Null if this node does not know them.</returns>
    public Signers? Of(SignerSummary member) => Own.KnownOf(member) ?? Find(member.Digest)?.Signers;

    /// <summary>Whether this node knows that a member needs a signature for the name.</summary>
    public bool IsProtectedOn(SignerSummary member, ByteString name) =>
        Of(member) is { } signers ? signers.Of(name) is not null : member.HasWidest;

    /// <summary>The member has signers, and only its table can tell which.</summary>
    public bool LacksTableOf(SignerSummary member) =>
        member != default && Own.KnownOf(member) is null && Find(member.Digest) is null;

    /// <summary>An empty or damaged table is remembered too, or this node would ask for it again and again.</summary>
    public void Learn(SignerTable table)
    {
        if (table.Digest != 0 && Find(table.Digest) is null)
        {
            Add(new Table(table.Digest, table.ToSigners()));
        }
    }

    /// <summary>Members may still have this node's present signers after its next change.</summary>
    public void RememberOwn()
    {
        Signers own = Own;
        if (!own.IsEmpty)
        {
            _tables.RemoveAll(table => table.Digest == own.Summary.Digest);
            Add(new Table(own.Summary.Digest, own));
        }
    }

    private void Add(Table table)
    {
        if (_tables.Count == TableCountMax)
        {
            _tables.RemoveAt(0);
        }

        _tables.Add(table);
    }

    private Table? Find(uint digest)
    {
        for (int index = _tables.Count - 1; index >= 0; index--)
        {
            Table table = _tables[index];
            if (table.Digest == digest)
            {
                _tables.RemoveAt(index);
                _tables.Add(table);
                return table;
            }
        }

        return null;
    }

    private sealed record Table(uint Digest, Signers? Signers);
}
