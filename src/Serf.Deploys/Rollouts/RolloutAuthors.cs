using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Deploys.Rollouts;

/// <summary>
/// Remembers who has sent the rollouts in one reader's history, so that nobody else's closing event passes as their
/// verdict (<c>docs/protocol/rollouts.md#the-closing-event</c>).
/// </summary>
internal sealed class RolloutAuthors(SignatureGate? gate)
{
    private readonly Dictionary<EventId, Author> _authors = [];
    private readonly Queue<EventId> _order = new();
    private readonly RecentSet<EventId> _closed = new(Limits.HistoryKeyCountMax);

    /// <param name="entry">Its signer has been looked up.</param>
    /// <returns>False for a closing event that the reader must not get.</returns>
    public bool Admits(HistoryEntry entry)
    {
        if (entry.Kind == HistoryEntry.RolloutEnd)
        {
            return entry.Verdict is not null && IsFromAuthor(entry) && _closed.Add(entry.Rollout);
        }

        if (entry.Rollout != default)
        {
            Remember(entry);
        }

        return true;
    }

    private static Author AuthorOf(HistoryEntry entry) => new(
        entry.Name,
        entry.IsCommand,
        entry.Signer,
        entry.Unchecked?.Signature is { } signature ? Convert.ToHexString(signature.KeyHint) : "");

    private bool IsFromAuthor(HistoryEntry closing)
    {
        if (_authors.TryGetValue(closing.Rollout, out Author author))
        {
            return author == AuthorOf(closing);
        }

        // The reader has seen no batch, so the closing event must be as good as a batch would have to be.
        return closing.Signer.Length > 0
            || gate?.SignersOf(ByteString.FromText(closing.Name), closing.IsCommand) is null;
    }

    // Anybody can copy the mark of a rollout. The first batch decides, unless only a later one has a known signer.
    private void Remember(HistoryEntry batch)
    {
        if (!_authors.TryGetValue(batch.Rollout, out Author known))
        {
            _authors.Add(batch.Rollout, AuthorOf(batch));
            _order.Enqueue(batch.Rollout);
        }
        else if (known.Signer.Length == 0 && batch.Signer.Length > 0)
        {
            _authors[batch.Rollout] = AuthorOf(batch);
        }

        if (_order.Count > Limits.HistoryKeyCountMax)
        {
            _authors.Remove(_order.Dequeue());
        }
    }

    /// <param name="KeyHint">Empty without a signature.</param>
    private readonly record struct Author(string Name, bool IsCommand, string Signer, string KeyHint);
}
