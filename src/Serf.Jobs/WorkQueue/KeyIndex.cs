using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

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

    private readonly CompletionIndex _completions;

    // A hash has several jobs if its key was freed, or if two agents have sent it before they heard of each other.
    private readonly MultiMap<Job> _open = new();
    private readonly MultiMap<ulong> _endedTimes = new();
    private readonly PriorityQueue<ulong, ulong> _endedByTime = new();

    // The ended jobs that have freed their keys. The index may remember them for longer than the table.
    private readonly HashSet<(ulong HashBits, ulong Time)> _freed = [];

    // The hash of an ID covers the delay, and the digest does not. Of the ended jobs, those of EndedDelays are here.
    private readonly MultiMap<ulong> _delayedHashes = new();
    private readonly Queue<(ulong Digest, ulong Hash)> _closedDelayed = new();

    public KeyIndex(IEnumerable<Job> jobs, CompletionIndex completions, EndedDelays delays)
    {
        _completions = completions;
        foreach (Job job in jobs)
        {
            AddOpen(job);
        }

        delays.CopyTo(this);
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
    /// <param name="undelayed">The same for the job without its delay; empty if it has none.</param>
    /// <returns>
    /// The job that holds the key: of several the earliest, which is the same on all nodes. Without one, the last job
    /// that has freed it, or null.
    /// </returns>
    public EventId? Find(ByteString wireName, byte[]? payload, ByteString undelayed = default)
    {
        ulong digest = KeyMark.DigestIn(wireName.Span);
        List<EventId> jobs = [];
        Collect(EventId.Of(0, wireName.Span, payload).Hash, digest, jobs);
        if (!undelayed.IsEmpty)
        {
            Collect(EventId.Of(0, undelayed.Span, payload).Hash, digest, jobs);
        }

        foreach (ulong hash in _delayedHashes.ValuesOf(digest))
        {
            Collect(hash, digest, jobs);
        }

        if (jobs.Count == 0)
        {
            return null;
        }

        jobs.Sort(EventId.Compare);
        int holder = jobs.FindIndex(id => !HasFreedKey(id));
        EventId found = holder >= 0 ? jobs[holder] : jobs[^1];

        // Otherwise a reminder that is moved again and again would make each search longer.
        foreach (EventId superseded in jobs.FindAll(id => id != found && HasFreedKey(id)))
        {
            Forget(CompletionIndex.HashBitsOf(superseded), superseded.Time);
            ForgetDelayed(digest, superseded.Hash, unless: found.Hash);
        }

        return found;
    }

    /// <summary>Whether the job was cancelled or has expired, and no run is known to have succeeded anyway.</summary>
    public bool HasFreedKey(EventId id) => !_completions.HasSucceeded(id)
        && (_freed.Contains((CompletionIndex.HashBitsOf(id), id.Time)) || _completions.WasDropped(id));

    public void AddOpen(Job job)
    {
        if (!KeyMark.IsIn(job.Packed.WireName))
        {
            return;
        }

        _open.Add(job.Id.Hash, job);
        if (job.HasDelay)
        {
            _delayedHashes.Add(KeyMark.DigestIn(job.Packed.WireName), job.Id.Hash);
        }
    }

    public void RemoveOpen(Job job)
    {
        if (!_open.Remove(job.Id.Hash, job) || !job.HasDelay)
        {
            return;
        }

        AddEndedDelay(KeyMark.DigestIn(job.Packed.WireName), job.Id.Hash);
    }

    public void AddEndedDelay(ulong digest, ulong hash)
    {
        _delayedHashes.Add(digest, hash);
        _closedDelayed.Enqueue((digest, hash));
        if (_closedDelayed.Count > EndedCountMax)
        {
            (ulong oldestDigest, ulong oldestHash) = _closedDelayed.Dequeue();
            ForgetDelayed(oldestDigest, oldestHash, unless: null);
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

    /// <param name="tombstones">In ascending order, so that the mark of a freed key follows its job.</param>
    public void AddEnded(ulong block, ulong[] tombstones)
    {
        foreach (ulong tombstone in tombstones)
        {
            (ulong time, ulong hashBits) = CompletionIndex.PartsOf(block, tombstone);
            if (_completions.IsFreeMark(block, tombstone))
            {
                AddFreed(hashBits - 1, time);
            }
            else
            {
                AddEnded(hashBits, time);
            }
        }
    }

    public void AddFreed(EventId id) => AddFreed(CompletionIndex.HashBitsOf(id), id.Time);

    /// <summary>An ended job has another Lamport time now.</summary>
    public void RetimeEnded(EventId stored, ulong time)
    {
        ulong hashBits = CompletionIndex.HashBitsOf(stored);
        if (_endedTimes.Contains(hashBits, stored.Time))
        {
            Forget(hashBits, stored.Time);
            AddEnded(hashBits, time);
        }
    }

    private void Collect(ulong hash, ulong digest, List<EventId> jobs)
    {
        foreach (ulong time in _endedTimes.ValuesOf(CompletionIndex.HashBitsOf(new EventId(0, hash))))
        {
            jobs.Add(new EventId(time, hash));
        }

        foreach (Job job in _open.ValuesOf(hash))
        {
            if (KeyMark.DigestIn(job.Packed.WireName) == digest)
            {
                jobs.Add(job.Id);
            }
        }
    }

    // A later job may have the same hash, and one that has got another Lamport time is open again.
    private void ForgetDelayed(ulong digest, ulong hash, ulong? unless)
    {
        if (hash != unless && _open.ValuesOf(hash).Length == 0)
        {
            _delayedHashes.Remove(digest, hash);
        }
    }

    private void AddEnded(ulong hashBits, ulong time)
    {
        _endedTimes.Add(hashBits, time);
        _endedByTime.Enqueue(hashBits, time);
        if (_endedByTime.Count > EndedCountMax && _endedByTime.TryDequeue(out ulong oldest, out ulong oldestTime))
        {
            Forget(oldest, oldestTime);
        }
    }

    private void AddFreed(ulong hashBits, ulong time)
    {
        if (_endedTimes.Contains(hashBits, time))
        {
            _freed.Add((hashBits, time));
        }
    }

    private void Forget(ulong hashBits, ulong time)
    {
        _endedTimes.Remove(hashBits, time);
        _freed.Remove((hashBits, time));
    }
}
