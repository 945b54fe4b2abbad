using System;
using Serf.Primitives;

namespace Serf.Cluster.Signing;

/// <summary>
/// For each name, the time before which <see cref="UsedSignatures"/> may have forgotten a signature. Names are hashed
/// to a fixed number of groups, and those of one group share their floor.
/// </summary>
/// <param name="initial">The floor of all names.</param>
internal sealed class NameFloors(long initial)
{
    /// <summary>The group of a signature whose name is not known. It stands for every name.</summary>
    public const int AnyName = 0;

    private const int GroupCount = 1 << 14;

    // Null until a signature is forgotten.
    private long[]? _floors;

    public long Highest { get => Math.Max(field, initial); private set; }

    /// <param name="name">Empty if it is not known.</param>
    public static int GroupOf(ByteString name) =>
        name.IsEmpty ? AnyName : 1 + (int)(EventOrigin.HashOf(name.Span) % (GroupCount - 1));

    /// <inheritdoc cref="GroupOf"/>
    public long Of(ByteString name) => _floors is null || name.IsEmpty
        ? Highest
        : Math.Max(initial, Math.Max(_floors[AnyName], _floors[GroupOf(name)]));

    public void Raise(int group, long floor)
    {
        _floors ??= new long[GroupCount];
        _floors[group] = Math.Max(_floors[group], floor);
        Highest = Math.Max(Highest, floor);
    }
}
