using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Signing;
using Serf.Primitives.Text;

namespace Serf.Setup.Agent;

/// <summary>The open names that an inviter passes on (<c>docs/protocol/invites.md#signers</c>).</summary>
/// <param name="Exceptions">The protected entries under an open prefix, which would otherwise open them.</param>
internal sealed record InheritedNames(List<string> Open, List<string> Exceptions)
{
    // An admission has room for this, with the length of each name.
    public const int SizeMax = SignerTable.SizeMax;

    public static InheritedNames None { get; } = new([], []);

    /// <summary>How many open names the inviter has, if they are too many to pass on; otherwise 0.</summary>
    public int OmittedCount { get; init; }

    public bool IsEmpty => Open.Count == 0 && OmittedCount == 0;

    public bool IsValid => Open.TrueForAll(Signers.IsName) && Exceptions.TrueForAll(Signers.IsName);

    /// <param name="entries">The inviter's signers.</param>
    public static InheritedNames Of(List<KeyValuePair<string, List<string>>> entries)
    {
        List<string> open = [.. entries.Where(entry => Signers.IsOpen(entry.Value)).Select(entry => entry.Key)];
        List<string> exceptions = [.. entries.Select(entry => entry.Key).Except(open)];
        exceptions.RemoveAll(name => !open.Exists(wider => Signers.Matches(wider, name)));
        int size = open.Concat(exceptions).Sum(static name => ByteText.ToBytes(name).Length);
        return size <= SizeMax ? new(open, exceptions) : None with { OmittedCount = open.Count };
    }
}
