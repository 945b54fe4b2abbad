using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Tells clients when a job has ended or failed (<c>docs/protocol/rpc.md#jobs</c>). It asks no member. Each wait has a
/// short limit, so one whose client has gone needs no cancellation.
/// </summary>
/// <param name="isOpen">Whether the event is a job that has neither ended nor failed.</param>
internal sealed class JobEndWaits(NodeContext node, Predicate<EventId> isOpen) : NodePart(node)
{
    /// <summary>Each takes about 400 bytes. Further clients are answered at once, and ask again.</summary>
    public const int CountMax = 16384;

    private static readonly TimeSpan _limitMax = TimeSpan.FromMinutes(1);

    private readonly Dictionary<EventId, List<Wait>> _byJob = [];
    private readonly SortedSet<Wait> _byEnd = new(Comparer<Wait>.Create(Compare));
    private long _lastNumber;

    /// <param name="onEnded">Runs once, after this call: when the job is no longer open, or at the limit.</param>
    /// <returns>False if there is nothing to wait for, or no room.</returns>
    public bool TryBegin(EventId id, TimeSpan limit, Action<Instant> onEnded, Instant now)
    {
        if (!isOpen(id) || _byEnd.Count >= CountMax)
        {
            return false;
        }

        if (!_byJob.TryGetValue(id, out List<Wait>? waits))
        {
            waits = [];
            _byJob.Add(id, waits);
        }

        _lastNumber++;
        Wait wait = new(id, now + (limit < _limitMax ? limit : _limitMax), _lastNumber, onEnded);
        waits.Add(wait);
        _byEnd.Add(wait);
        DueAt = Instant.Min(DueAt, wait.End);
        return true;
    }

    /// <inheritdoc cref="WorkQueueCoordinator.OnJobChanged"/>
    public void OnJobChanged(EventId id)
    {
        if (_byJob.TryGetValue(id, out List<Wait>? waits) && !isOpen(id))
        {
            _byJob.Remove(id);
            waits.ForEach(End);
        }
    }

    public override void Advance(Instant now)
    {
        while (_byEnd.Min is { } wait && wait.End <= now)
        {
            List<Wait> same = _byJob[wait.Id];
            same.Remove(wait);
            if (same.Count == 0)
            {
                _byJob.Remove(wait.Id);
            }

            End(wait);
        }

        DueAt = _byEnd.Min?.End ?? Instant.Never;
    }

    public override void Verify()
    {
        Invariant.Holds(_byEnd.Count <= CountMax);
        Invariant.Holds(_byJob.Values.Sum(static waits => waits.Count) == _byEnd.Count);
        Invariant.Holds(_byEnd.Min is null || DueAt <= _byEnd.Min.End, "each wait ends");
    }

    private static int Compare(Wait one, Wait other) =>
        one.End == other.End ? one.Number.CompareTo(other.Number) : one.End.CompareTo(other.End);

    private void End(Wait wait)
    {
        _byEnd.Remove(wait);
        Node.Later(wait.OnEnded);
    }

    private sealed record Wait(EventId Id, Instant End, long Number, Action<Instant> OnEnded);
}
