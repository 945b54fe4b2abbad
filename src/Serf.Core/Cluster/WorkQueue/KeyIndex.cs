using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Finds the jobs of a <see cref="JobTable"/> that have a <see cref="KeyMark"/>, without their Lamport times
/// (<c>docs/protocol/queue.md#keys</c>). It is built from the table, so no file holds it.
/// </summary>
internal sealed class KeyIndex
{
    /// <summary>
    /// The ended jobs that are found, those with the latest Lamport times. A tombstone has only 54 bits of its hash,
    /// so more would raise the chance that another job is mistaken for one of them.
    /// </summary>
    public const int EndedCountMax = 128_000;

    // Two agents can send the same job before they hear of each other. The earliest is the answer on all nodes.
    private readonly Dictionary<ulong, Job> _open = [];
    private readonly Dictionary<ulong, (ulong First, ulong Last)> _ended = [];
    private readonly PriorityQueue<ulong, ulong> _endedByTime = new();

    // The hash of an ID covers the delay, and the digest does not. A tombstone has no digest, so of the ended jobs,
    // only those are here that this index has seen open.
    private readonly Dictionary<ulong, ulong> _delayedHashes = [];
    private readonly Queue<ulong> _closedDigests = new();

    public KeyIndex(IEnumerable<Job> jobs, CompletionIndex completions)
    {
        foreach (Job job in jobs)
        {
            AddOpen(job);
        }

        foreach (ulong block in completions.Blocks.OrderDescending())
        {
            if (_endedByTime.Count >= EndedCountMax)
            {
                break;
            }

            AddEnded(block, completions.KeysOf(block));
        }
    }

    /// <param name="wireName">With its <see cref="KeyMark"/>.</param>
    /// <returns>The ID of the first such job, or of a delayed one with its mark; null if there is none.</returns>
    public EventId? Find(ByteString wireName, byte[]? payload)
    {
        ulong digest = KeyMark.DigestIn(wireName.Span);
        EventId? equal = Find(EventId.Of(0, wireName.Span, payload).Hash, digest);
        EventId? delayed = FindDelayed(digest);
        return equal is null || delayed?.Time < equal.Value.Time ? delayed : equal;
    }

    public void AddOpen(Job job)
    {
        if (!KeyMark.IsIn(job.Packed.WireName))
        {
            return;
        }

        if (!_open.TryGetValue(job.Id.Hash, out Job? known) || job.Id.Time < known.Id.Time)
        {
            _open[job.Id.Hash] = job;
        }

        if (job.HasDelay)
        {
            ulong digest = KeyMark.DigestIn(job.Packed.WireName);
            if (FindDelayed(digest) is not { } first || EventId.Compare(job.Id, first) < 0)
            {
                _delayedHashes[digest] = job.Id.Hash;
            }
        }
    }

    public void RemoveOpen(Job job)
    {
        if (_open.GetValueOrDefault(job.Id.Hash) != job)
        {
            return;
        }

        _open.Remove(job.Id.Hash);
        _open.TrimIfSparse();
        if (job.HasDelay)
        {
            _closedDigests.Enqueue(KeyMark.DigestIn(job.Packed.WireName));
        }

        if (_closedDigests.Count > EndedCountMax)
        {
            ForgetDelayed(_closedDigests.Dequeue());
        }
    }

    /// <param name="job">Null if the tombstone has come first, and nothing says whether the job has a key.</param>
    public void AddEnded(EventId id, Job? job)
    {
        if (job is null || KeyMark.IsIn(job.Packed.WireName))
        {
            AddEnded(CompletionIndex.HashBitsOf(id), id.Time);
        }
    }

    public void AddEnded(ulong block, ulong[] tombstones)
    {
        foreach (ulong tombstone in tombstones)
        {
            (ulong time, ulong hashBits) = CompletionIndex.PartsOf(block, tombstone);
            AddEnded(hashBits, time);
        }
    }

    /// <summary>An ended job has another Lamport time now.</summary>
    public void RetimeEnded(EventId stored, ulong time)
    {
        ulong hashBits = CompletionIndex.HashBitsOf(stored);
        if (_ended.TryGetValue(hashBits, out (ulong First, ulong Last) known) && known.First == stored.Time)
        {
            _ended.Remove(hashBits);
            AddEnded(hashBits, time);
        }
    }

    private EventId? Find(ulong hash, ulong digest)
    {
        EventId wanted = new(0, hash);
        ulong? time = null;
        if (_ended.TryGetValue(CompletionIndex.HashBitsOf(wanted), out (ulong First, ulong Last) ended))
        {
            time = ended.First;
        }

        if (_open.TryGetValue(hash, out Job? job) && KeyMark.DigestIn(job.Packed.WireName) == digest)
        {
            time = Math.Min(time ?? ulong.MaxValue, job.Id.Time);
        }

        return time is null ? null : wanted with { Time = time.Value };
    }

    private EventId? FindDelayed(ulong digest) =>
        _delayedHashes.TryGetValue(digest, out ulong hash) ? Find(hash, digest) : null;

    // A job that has got another Lamport time is open again.
    private void ForgetDelayed(ulong digest)
    {
        if (_delayedHashes.TryGetValue(digest, out ulong hash) && !_open.ContainsKey(hash))
        {
            _delayedHashes.Remove(digest);
        }
    }

    private void AddEnded(ulong hashBits, ulong time)
    {
        if (!_ended.TryGetValue(hashBits, out (ulong First, ulong Last) known))
        {
            known = (time, time);
        }

        _ended[hashBits] = (Math.Min(known.First, time), Math.Max(known.Last, time));
        _endedByTime.Enqueue(hashBits, time);
        if (_endedByTime.Count > EndedCountMax && _endedByTime.TryDequeue(out ulong oldest, out ulong oldestTime))
        {
            Forget(oldest, oldestTime);
        }
    }

    // A later job with the same hash must still be found.
    private void Forget(ulong hashBits, ulong time)
    {
        if (_ended.TryGetValue(hashBits, out (ulong First, ulong Last) known) && known.Last == time)
        {
            _ended.Remove(hashBits);
        }
    }
}
