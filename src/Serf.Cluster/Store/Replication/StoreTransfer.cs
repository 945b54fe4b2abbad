using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Store.Replication;

/// <summary>The events that <see cref="CatchUp"/> fetches from one peer.</summary>
internal sealed class StoreTransfer(StoreDigest peer)
{
    public StoreDigest Peer { get; } = peer;

    /// <summary>Earlier events are used only to repair damaged files.</summary>
    public required ulong TakenFrom { get; init; }

    /// <summary>Ranges of Lamport times whose events are still wanted.</summary>
    public List<(ulong From, ulong To)> Ranges { get; } = [];

    /// <summary>The blocks that differed at the beginning, with the peer's sums.</summary>
    public List<(ulong Block, ulong Sum)> Blocks { get; } = [];

    /// <summary>The events of the last request are not yet queued for the disk.</summary>
    public bool IsAsked { get; set; }

    /// <summary>From then on another peer may take its place, unless events are arriving.</summary>
    public Instant StalledAt { get; set; }

    /// <summary>Pieces whose events wait for the disk.</summary>
    public int UnwrittenCount { get; set; }

    /// <summary>Adds a range after the others. Adjacent ones are merged, so that a piece can span them.</summary>
    public void Add(ulong from, ulong to)
    {
        if (Ranges is [.., (ulong first, ulong end)] && end == from)
        {
            Ranges[^1] = (first, to);
        }
        else
        {
            Ranges.Add((from, to));
        }
    }

    /// <summary>Takes the times of a piece out of the first range.</summary>
    /// <param name="next">The first time that the piece does not cover.</param>
    /// <returns>False if it covers none.</returns>
    public bool TryAdvance(ulong next)
    {
        (ulong from, ulong to) = Ranges[0];
        if (next >= to)
        {
            Ranges.RemoveAt(0);
        }
        else if (next > from)
        {
            Ranges[0] = (next, to);
        }

        return next > from;
    }

    /// <summary>Asserts that the ranges are in order, and that each time is in one of them at most.</summary>
    public void Verify()
    {
        ulong end = 0;
        foreach ((ulong from, ulong to) in Ranges)
        {
            Invariant.Holds(end <= from && from < to);
            end = to;
        }
    }
}
