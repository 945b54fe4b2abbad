using System;
using Serf.Primitives;

namespace Serf.Cluster.Store.Format;

/// <summary>
/// Bytes of the history in a file without events, by subject. Decides how much of it such a file drops
/// (<c>docs/protocol/event-store.md#what-is-dropped</c>).
/// </summary>
internal readonly record struct NoteSizes(long Queries = 0, long Runs = 0, long Changes = 0, long Completions = 0)
{
    // The work queue reads completions at a start, and a long queue can be drained without any new event arriving.
    private const long CompletionsMax = Limits.StoreFileSizeMax / 2;

    /// <summary>Counts a record, unless it is no part of the history.</summary>
    /// <param name="size">Negative to subtract it. No size falls below zero.</param>
    public NoteSizes Add(byte kind, int size) => kind switch
    {
        StoreRecord.QueryKind => this with { Queries = Math.Max(Queries + size, 0) },
        StoreRecord.ResultKind or StoreRecord.HiddenResultKind or StoreRecord.SignerKind =>
            this with { Runs = Math.Max(Runs + size, 0) },
        StoreRecord.MemberKind or StoreRecord.ClosingKind => this with { Changes = Math.Max(Changes + size, 0) },
        StoreRecord.DoneKind => this with { Completions = Math.Max(Completions + size, 0) },
        _ => this,
    };

    /// <returns>The bytes to drop next; all zero if the file has room.</returns>
    public NoteSizes Excess(long fileSize)
    {
        if (Completions >= CompletionsMax)
        {
            return new NoteSizes(Completions: Completions / 2);
        }

        if (Queries + Runs + Changes < fileSize)
        {
            return default;
        }

        // Only the largest subject shrinks, so that frequent queries do not displace a rare failure.
        if (Queries >= Math.Max(Runs, Changes))
        {
            return new NoteSizes(Queries: Queries / 2);
        }

        return Runs >= Changes ? new NoteSizes(Runs: Runs / 2) : new NoteSizes(Changes: Changes / 2);
    }
}
