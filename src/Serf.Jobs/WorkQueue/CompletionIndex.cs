using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The jobs that need no further run: a grow-only set of tombstones with 8 bytes each, in blocks of Lamport
/// times. Each says whether its job is known to have succeeded. The latest jobs also have their completions here.
/// </summary>
/// <param name="countMax">With more tombstones, the blocks that were begun first are forgotten.</param>
internal sealed class CompletionIndex(long countMax)
{
    /// <summary>
    /// Jobs whose completions are in memory. Of older jobs, a node has only the tombstones.
    /// </summary>
    public const int RecentJobCountMax = 32768;

    /// <summary>Blocks of Lamport times that have tombstones, and sums in one request.</summary>
    public const int BlockCountMax = 16384;

    /// <summary>Tombstones in one block: sixty-four for each of its Lamport times.</summary>
    private const int CompletionsPerBlockMax = 65536;

    /// <summary>Completions of one job. It has several only if it has run several times.</summary>
    private const int CompletionsPerJobMax = 8;

    // A key is the time within its block, followed by the upper bits of the hash.
    private const int TimeBits = 10;

    private readonly Dictionary<ulong, Block> _blocks = [];
    private readonly Queue<ulong> _blockOrder = new();

    // The first completion of each job, and all those of the few jobs that have several. An array for each job would
    // keep the garbage collector busy.
    private readonly Dictionary<EventId, Ending> _completions = [];
    private readonly Dictionary<EventId, JobCompletion[]> _several = [];
    private readonly Queue<EventId> _completionOrder = new();

    public long Count { get; private set; }

    /// <summary>Earlier blocks may have been forgotten, and are not fetched from other nodes.</summary>
    public ulong Floor { get; set; }

    public BlockChecksums Sums { get; } = new();

    /// <summary>The blocks in the order in which they were begun.</summary>
    public IReadOnlyCollection<ulong> Blocks => _blockOrder;

    public static ulong KeyOf(EventId id) => (id.Time << (64 - TimeBits)) | HashBitsOf(id);

    /// <summary>The part of a job's hash that its tombstone has.</summary>
    public static ulong HashBitsOf(EventId id) => id.Hash >> TimeBits;

    /// <summary>What a tombstone says about the ID of its job.</summary>
    public static (ulong Time, ulong HashBits) PartsOf(ulong block, ulong key) =>
        ((block * BlockChecksums.BlockSize) + (key >> (64 - TimeBits)), key & (ulong.MaxValue >> TimeBits));

    /// <summary>
    /// The ID whose tombstone says that this job has freed its key (<c>docs/protocol/queue.md#freed-keys</c>). As a
    /// tombstone, that lasts as long as the job's own.
    /// </summary>
    public static EventId FreeMarkOf(EventId id) => id with { Hash = unchecked(id.Hash + (1UL << TimeBits)) };

    public bool Contains(EventId id) => Contains(BlockChecksums.BlockOf(id.Time), KeyOf(id));

    /// <summary>Whether the tombstone is that of a <see cref="FreeMarkOf"/>.</summary>
    public bool IsFreeMark(ulong block, ulong key) => Contains(block, unchecked(key - 1));

    /// <summary>Whether a recent job was cancelled or has expired. A run may have succeeded all the same.</summary>
    public bool WasDropped(EventId id) => Array.Exists(CompletionsOf(id), static one => one.IsDrop);

    public ulong[] KeysOf(ulong block) => _blocks.TryGetValue(block, out Block? found) ? [.. found.Keys] : [];

    /// <returns>Those of the successes, and then the others. So the mark of a freed key follows its job.</returns>
    public List<Tombstones> TombstonesOf(ulong block)
    {
        Block found = _blocks.GetValueOrDefault(block) ?? new Block();
        return
        [
            new(block, found.KeysWith(Block.Success), haveSucceeded: true),
            new(block, found.KeysWith(Block.Unknown), haveSucceeded: false),
        ];
    }

    /// <summary>Whether the job has a tombstone, and is known to have succeeded.</summary>
    public bool HasSucceeded(EventId id) => _blocks.TryGetValue(BlockChecksums.BlockOf(id.Time), out Block? found)
        && found.Keys.BinarySearch(KeyOf(id)) is >= 0 and int index && found.Outcomes[index] == Block.Success;

    /// <returns>False if that is known, or if there is no such tombstone.</returns>
    public bool MarkSucceeded(EventId id) => MarkSucceeded(BlockChecksums.BlockOf(id.Time), KeyOf(id));

    /// <inheritdoc cref="MarkSucceeded(EventId)"/>
    public bool MarkSucceeded(ulong block, ulong key)
    {
        if (!_blocks.TryGetValue(block, out Block? found))
        {
            return false;
        }

        int index = found.Keys.BinarySearch(key);
        if (index < 0 || found.Outcomes[index] == Block.Success)
        {
            return false;
        }

        found.Outcomes[index] = Block.Success;
        return true;
    }

    /// <returns>False if the tombstone is known.</returns>
    public bool Add(EventId id) => Add(BlockChecksums.BlockOf(id.Time), KeyOf(id));

    /// <inheritdoc cref="Add(EventId)"/>
    public bool Add(ulong block, ulong key)
    {
        if (!_blocks.TryGetValue(block, out Block? found))
        {
            Trim();
            found = new Block();
            _blocks.Add(block, found);
            _blockOrder.Enqueue(block);
        }

        // Honest nodes send a few events with one Lamport time at most.
        int index = found.Keys.BinarySearch(key);
        if (index >= 0 || found.Keys.Count >= CompletionsPerBlockMax)
        {
            return false;
        }

        found.Keys.Insert(~index, key);
        found.Outcomes.Insert(~index, Block.Unknown);
        Sums.Add(block, Mix(key));
        Count++;
        Trim();
        return true;
    }

    /// <summary>The job has another ID now, and a job of another node may have this one.</summary>
    public void Remove(EventId id)
    {
        if (!Contains(id))
        {
            return;
        }

        ulong block = BlockChecksums.BlockOf(id.Time);
        Block found = _blocks[block];
        found.Remove(found.Keys.BinarySearch(KeyOf(id)), 1);
        Sums.Subtract(block, Mix(KeyOf(id)));
        Count--;
    }

    /// <summary>Forgets the tombstones of jobs before a Lamport time.</summary>
    public void RemoveBefore(ulong time)
    {
        foreach ((ulong block, Block found) in _blocks)
        {
            int count = found.Keys.FindLastIndex(key => PartsOf(block, key).Time < time) + 1;
            found.Keys[..count].ForEach(key => Sums.Subtract(block, Mix(key)));
            found.Remove(0, count);
            Count -= count;
        }

        Floor = 0;
    }

    /// <returns>The completions of a recent job, in the order of their arrival.</returns>
    public JobCompletion[] CompletionsOf(EventId id) => _completions.TryGetValue(id, out Ending first)
        ? _several.GetValueOrDefault(id) ?? [new(id, first.Outcome, first.Node, first.At)]
        : [];

    /// <returns>
    /// Null without a tombstone. The completion of an old job has no node or time, and its outcome is
    /// <see cref="JobOutcome.Skipped"/> unless it is known to have succeeded.
    /// </returns>
    public JobCompletion? Find(EventId id)
    {
        if (!Contains(id))
        {
            return null;
        }

        foreach (JobCompletion completion in CompletionsOf(id))
        {
            if (completion.IsFinal)
            {
                return completion;
            }
        }

        return new JobCompletion(id, HasSucceeded(id) ? JobOutcome.Ok : JobOutcome.Skipped, Node: 0, At: 0);
    }

    /// <returns>False if the completion is known.</returns>
    public bool Remember(JobCompletion completion) => Remember(completion, out _);

    /// <inheritdoc cref="Remember(JobCompletion)"/>
    /// <param name="hadSucceeded">A success of the job was known before.</param>
    public bool Remember(JobCompletion completion, out bool hadSucceeded)
    {
        JobCompletion[] known = CompletionsOf(completion.Id);
        hadSucceeded = Array.Exists(known, static earlier => earlier.Outcome == JobOutcome.Ok);
        if (Array.IndexOf(known, completion) >= 0)
        {
            return false;
        }

        if (known.Length > 0)
        {
            _several[completion.Id] = [.. known.AsSpan(known.Length >= CompletionsPerJobMax ? 1 : 0), completion];
            return true;
        }

        if (_completionOrder.Count >= RecentJobCountMax)
        {
            EventId oldest = _completionOrder.Dequeue();
            _completions.Remove(oldest);
            _several.Remove(oldest);
        }

        _completionOrder.Enqueue(completion.Id);
        _completions.Add(completion.Id, new Ending(completion.Outcome, completion.Node, completion.At));
        return true;
    }

    /// <summary>The job has succeeded on the first node that has taken it.</summary>
    public void MarkSucceededAtOnce(EventId id)
    {
        if (_completions.TryGetValue(id, out Ending first))
        {
            _completions[id] = first with { IsAtOnce = true };
        }
    }

    /// <inheritdoc cref="MarkSucceededAtOnce"/>
    public bool HasSucceededAtOnce(EventId id) => _completions.GetValueOrDefault(id).IsAtOnce;

    /// <summary>A worker has told of a run of the job, which had ended here by then.</summary>
    public void MarkTakenLate(EventId id)
    {
        if (_completions.TryGetValue(id, out Ending first))
        {
            _completions[id] = first with { IsTakenLate = true };
        }
    }

    /// <inheritdoc cref="MarkTakenLate"/>
    public bool WasTakenLate(EventId id) => _completions.GetValueOrDefault(id).IsTakenLate;

    /// <summary>Visits the completions that are remembered in full.</summary>
    public void VisitRecent(Action<JobCompletion> visit)
    {
        foreach (EventId id in _completionOrder)
        {
            Array.ForEach(CompletionsOf(id), visit);
        }
    }

    /// <summary>Asserts the order, the count, the sums and the limits of the tombstones.</summary>
    public void Verify()
    {
        long count = 0;
        ulong total = 0;
        foreach (ulong block in _blockOrder)
        {
            Invariant.Holds(_blocks.TryGetValue(block, out Block? found));
            List<ulong> keys = found.Keys;
            Invariant.Holds(found.Outcomes.Count == keys.Count);
            ulong sum = 0;
            for (int index = 0; index < keys.Count; index++)
            {
                Invariant.Holds(index == 0 || keys[index - 1] < keys[index]);
                sum += Mix(keys[index]);
            }

            Invariant.Holds(Sums.SumOf(block) == sum, "the sum of a block is that of its tombstones");
            count += keys.Count;
            total += sum;
        }

        Sums.Verify();
        Invariant.Holds(Sums.Total == total && Count == count);
        Invariant.Holds(_blocks.Count == _blockOrder.Count && _blocks.Count <= BlockCountMax);
        Invariant.Holds(Count <= countMax || _blocks.Count == 1);
        Invariant.Holds(_completions.Count == _completionOrder.Count && _completions.Count <= RecentJobCountMax);
    }

    private static ulong Mix(ulong key) => new EventId(1, key).Mixed;

    private bool Contains(ulong block, ulong key) =>
        _blocks.TryGetValue(block, out Block? found) && found.Keys.BinarySearch(key) >= 0;

    private void Trim()
    {
        while (_blockOrder.Count > 1 && (Count > countMax || _blockOrder.Count > BlockCountMax))
        {
            ulong block = _blockOrder.Dequeue();
            _blocks.Remove(block, out Block? oldest);
            Count -= oldest!.Keys.Count;
            Sums.Subtract(block, Sums.SumOf(block));
            Floor = Math.Max(Floor, block + 1);
        }
    }

    private readonly record struct Ending(
        JobOutcome Outcome, uint Node, long At, bool IsAtOnce = false, bool IsTakenLate = false);

    private sealed class Block
    {
        public const byte Unknown = 0;
        public const byte Success = 1;

        /// <summary>In ascending order.</summary>
        public List<ulong> Keys { get; } = [];

        /// <summary>One for each key.</summary>
        public List<byte> Outcomes { get; } = [];

        public ulong[] KeysWith(byte outcome)
        {
            ulong[] keys = new ulong[CollectionsMarshal.AsSpan(Outcomes).Count(outcome)];
            int count = 0;
            for (int index = 0; index < Keys.Count; index++)
            {
                if (Outcomes[index] == outcome)
                {
                    keys[count++] = Keys[index];
                }
            }

            return keys;
        }

        public void Remove(int index, int count)
        {
            Keys.RemoveRange(index, count);
            Outcomes.RemoveRange(index, count);
        }
    }
}
