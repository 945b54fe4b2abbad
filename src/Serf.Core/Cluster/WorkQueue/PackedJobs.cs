using System;
using System.Collections.Generic;
using Serf.Cluster.Store.Format;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Events of one name that no handler has received, as records of the journal, ordered by ID. They take a fraction
/// of the memory of <see cref="Job"/> objects, and most of them are never read again.
/// </summary>
internal sealed class PackedJobs
{
    public const int CountMax = 256;

    private readonly Entry[] _entries;
    private readonly byte[] _records;

    // Earlier entries have been removed.
    private int _start;

    /// <param name="jobs">At least one, ordered by ID. See <see cref="CanPack"/>.</param>
    public PackedJobs(List<Job> jobs)
    {
        _entries = new Entry[jobs.Count];
        using ByteBuffer records = new();
        for (int index = 0; index < jobs.Count; index++)
        {
            Job job = jobs[index];
            _entries[index] = new Entry(job.Id, job.CameAt, job.Size, records.Length);
            JobRecord.Of(job).Write(records);
            EarliestAt = Math.Min(EarliestAt, job.AcceptedAt);
        }

        _records = records.Written.ToArray();
    }

    public int Count => _entries.Length - _start;

    /// <summary>No event has an earlier <see cref="Job.AcceptedAt"/>.</summary>
    public long EarliestAt { get; } = long.MaxValue;

    public EventId First => _entries[_start].Id;

    public EventId Last => _entries[^1].Id;

    /// <summary>The bytes never change, so other threads may use them.</summary>
    public ReadOnlyMemory<byte> Records => _records.AsMemory(_entries[_start].Offset);

    /// <summary>Whether the event's record is valid and says all about it, and no timer refers to it.</summary>
    public static bool CanPack(Job job) =>
        job is { ExpiresAt: long.MaxValue, IsCertain: false, NeedsClaim: false, Holder: null, Round: null }
        && job.Event is { Admission: null, Sender.Length: <= Limits.NameSizeMax, LamportTime: < Limits.LamportTimeMax }
        && job.Size <= Job.JobOverhead + Limits.UserEventSizeMax && ReferenceEquals(job.State, JobState.New);

    public bool Contains(EventId id) =>
        id.Time >= First.Time && id.Time <= Last.Time && _entries.AsSpan(_start).BinarySearch(new Sought(id)) >= 0;

    /// <returns>The <see cref="Job.Size"/> of the removed event.</returns>
    public int RemoveFirst() => _entries[_start++].Size;

    /// <returns>New objects.</returns>
    public List<Job> Unpack(JobQueue queue)
    {
        List<Job> jobs = new(Count);
        ReadOnlySpan<byte> rest = Records.Span;
        UserEvent? last = null;
        while (StoreRecord.TryRead(ref rest, out StoreRecord record) && JobRecord.Read(record.Body, last) is { } read)
        {
            (EventId id, Instant cameAt, _, _) = _entries[_start + jobs.Count];
            last = read.Event;
            jobs.Add(new Job(id, last, queue)
            {
                AcceptedAt = read.AcceptedAt,
                CameAt = cameAt,
                AddedAt = cameAt,
                AskAt = cameAt,
            });
        }

        return jobs;
    }

    /// <param name="Offset">Of its record.</param>
    private readonly record struct Entry(EventId Id, Instant CameAt, int Size, int Offset);

    private readonly struct Sought(EventId id) : IComparable<Entry>
    {
        public int CompareTo(Entry other) => EventId.Compare(id, other.Id);
    }
}
