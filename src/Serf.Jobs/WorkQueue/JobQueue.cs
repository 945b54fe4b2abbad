using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Store.Format;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The events of one name in the <see cref="JobTable"/>. They are jobs if the name is declared as a queue.
/// Otherwise a handler of this node is about to declare it, or only the journal of an earlier release has had them.
/// </summary>
internal sealed class JobQueue(ByteString name)
{
    public ByteString Name { get; } = name;

    /// <summary>See <see cref="EventOrigin.HashOf"/>.</summary>
    public uint Hash { get; } = EventOrigin.HashOf(name.Span);

    /// <summary>One of 64 bits, so that one comparison tells most sets of queues apart.</summary>
    public static ulong BitOf(uint hash) => 1UL << (int)(hash % 64);

    /// <summary>Rises by one when the queue is declared or deleted. The highest value wins.</summary>
    public ulong Epoch { get; set; }

    public bool IsDeclared => Epoch % 2 == 1;

    /// <summary>The last Lamport time of an event that was deleted, or had a handler other than <c>one:</c>.</summary>
    public ulong HandledUntil { get; set; }

    /// <summary>This node has a <c>one:</c> handler for the name.</summary>
    public bool HasOwnHandler { get; set; }

    /// <summary>What this node's handlers for the name have been since the epoch began.</summary>
    public QueueRole Role { get; set; }

    /// <summary>The events that become jobs with the declaration; null if there have never been any.</summary>
    public WaitingRanges? Waiting { get; set; }

    public bool HasWaiting => Waiting is { IsEmpty: false };

    /// <summary>Null if no waiting event has ever been withdrawn.</summary>
    public WithdrawnTimes? Withdrawn { get; set; }

    /// <summary>The journal has older values of the properties above.</summary>
    public bool IsUnsaved { get; set; }

    /// <summary>Events that this node has sent while no live member had an event store.</summary>
    public ulong UnkeptCount { get; set; }

    /// <summary>The most severe line that <see cref="JobMarker"/> has logged; null for none.</summary>
    public LogLevel? UnmarkedLogLevel { get; set; }

    /// <summary>The waiting and running jobs, oldest first.</summary>
    public JobSet Open { get; } = [];

    /// <summary>The name is no queue, and no handler of this node is about to make it one.</summary>
    public bool IsUnhandled => !IsDeclared && !HasOwnHandler;

    /// <summary>They are not among the <see cref="Open"/> ones yet.</summary>
    public DelayedJobs Delayed { get; } = new();

    public JobSet Failed { get; } = [];

    /// <summary>The open, the delayed and the failed jobs.</summary>
    public IEnumerable<Job> All => Open.Concat(Delayed.ById).Concat(Failed);

    /// <summary>The number of <see cref="All"/>.</summary>
    public int Count => Open.Count + Delayed.Count + Failed.Count;

    public LatestJob LatestFailed { get; } = new();

    /// <summary>The jobs that have a signature.</summary>
    public int SignedCount { get; set; }

    /// <summary>The open jobs whose phase is <see cref="JobPhase.Running"/>.</summary>
    public JobSet Running { get; } = [];

    /// <summary>The open and delayed jobs with <see cref="JobState.AwaitsRetry"/>.</summary>
    public int RetryingCount { get; set; }

    /// <summary>The sum of <see cref="Job.Size"/>.</summary>
    public long Size { get; set; }

    public EventPages Pages => field ??= new(this);

    public RecentFailures Failures => field ??= new();

    public WorkerBackoff Backoff { get; } = new();

    public FailureStreak Streak { get; } = new();

    public WorkerGrace Grace { get; } = new();

    public CompletionRate Rate => field ??= new();

    public QueueEntry Entry => new(Name, Epoch, HandledUntil);

    /// <summary>A job that was delayed has the place of its sending, so an older job may be behind it.</summary>
    /// <param name="jobs">Open jobs, in their order.</param>
    /// <returns>The one that has been open for the longest time, among the first ones; null for none.</returns>
    public static Job? LongestOpen(IEnumerable<Job> jobs)
    {
        const int LookCountMax = 1024;
        Job? longest = null;
        foreach (Job job in jobs.Take(LookCountMax))
        {
            if (longest is null || job.AgesFrom < longest.AgesFrom)
            {
                longest = job;
            }

            // All later jobs were sent after it.
            if (!job.HasDelay && !job.State.HasBackoff)
            {
                break;
            }
        }

        return longest;
    }

    /// <summary>The open jobs, backwards from a point between the oldest and the newest one.</summary>
    /// <param name="fraction">0 for the oldest job, 1 for the newest.</param>
    public IEnumerable<Job> OpenBackwardsFrom(double fraction)
    {
        Job oldest = Open.Min!;
        ulong span = Open.Max!.Id.Time - oldest.Id.Time;
        ulong time = oldest.Id.Time + Math.Min((ulong)(span * fraction), span);
        return Open.BackwardsFrom(time);
    }

    /// <summary>Writes the journal records of the properties.</summary>
    public void Write(ByteBuffer output)
    {
        WriteWithdrawn(output);
        int start;
        if (Waiting is not null)
        {
            start = StoreRecord.Begin((byte)JobRecordKind.Waiting, output);
            Varint.WriteText(Name.Span, output);
            Waiting.Ranges.ForEach(range => range.Write(output));
            StoreRecord.End(start, output);
        }

        // The count and its flag belong to the stored format. The ranges above have the events.
        ulong waitingCount = (ulong)(Waiting?.CountAt(wallTime: 0) ?? 0);
        start = StoreRecord.Begin((byte)JobRecordKind.Queue, output);
        Entry.Write(output);
        Varint.Write(waitingCount, output);
        output.WriteByte((byte)((IsDeclared && waitingCount > 0 ? 1 : 0) | ((int)Role << 1)));
        StoreRecord.End(start, output);
    }

    public void WriteWithdrawn(ByteBuffer output)
    {
        if (Withdrawn is not null)
        {
            int start = StoreRecord.Begin((byte)JobRecordKind.Withdrawn, output);
            Varint.WriteText(Name.Span, output);
            Withdrawn.Write(output);
            StoreRecord.End(start, output);
        }
    }

    /// <summary>Adds all jobs in a range of Lamport times to a list.</summary>
    /// <param name="last">The last time, inclusive.</param>
    public void Collect(ulong first, ulong last, List<Job> jobs)
    {
        jobs.AddRange(Open.Between(first, last));
        jobs.AddRange(Delayed.ById.Between(first, last));
        jobs.AddRange(Failed.Between(first, last));
    }
}

internal enum QueueRole : byte
{
    None = 0,

    /// <summary>The node has a <c>one:</c> handler for the name, and no <c>user:NAME</c> handler.</summary>
    Worker = 1,

    /// <summary>That handler has been changed into a <c>user:NAME</c> handler.</summary>
    Converted = 2,
}

/// <summary>What nodes tell each other about a name.</summary>
/// <param name="Epoch">See <see cref="JobQueue.Epoch"/>.</param>
/// <param name="HandledUntil">See <see cref="JobQueue.HandledUntil"/>.</param>
internal readonly record struct QueueEntry(ByteString Name, ulong Epoch, ulong HandledUntil)
{
    internal static QueueEntry Read(ref VarintReader parts) => new(
        ByteString.Copy(parts.Text()), parts.Number(uint.MaxValue), parts.Number(Limits.LamportTimeMax - 1));

    internal void Write(ByteBuffer output)
    {
        Varint.WriteText(Name.Span, output);
        Varint.Write(Epoch, output);
        Varint.Write(HandledUntil, output);
    }
}

/// <summary>Counts the jobs of a queue that have succeeded, in total and in the last minute.</summary>
internal sealed class CompletionRate
{
    private const int Seconds = 60;

    private readonly (long Second, int Count)[] _counts = new (long, int)[Seconds];
    private Instant _restartedAt = Instant.LongAgo;

    public long Total { get; private set; }

    /// <summary>The queue has had successes that this agent has not counted.</summary>
    public void RecordRestart(Instant now) => _restartedAt = now;

    /// <returns>The time that <see cref="InLastMinute"/> covers; null for the whole minute.</returns>
    public int? CountedSeconds(Instant now) =>
        now < _restartedAt + TimeSpan.FromSeconds(Seconds) ? (int)(now - _restartedAt).TotalSeconds : null;

    public void Add(Instant now)
    {
        long second = SecondOf(now);
        ref (long Second, int Count) slot = ref _counts[second % Seconds];
        if (slot.Second != second)
        {
            slot = (second, 0);
        }

        slot.Count++;
        Total++;
    }

    public int InLastMinute(Instant now) =>
        _counts.Where(slot => SecondOf(now) - slot.Second < Seconds).Sum(static slot => slot.Count);

    private static long SecondOf(Instant now) => Math.Abs(now.Nanoseconds / 1_000_000_000);
}
