using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Formats.Results;

namespace Serf.Deploys.Cli.History;

/// <summary>
/// Folds the transfer, the batches, the checks, the runs and the record of each rollout into one entry, which stands
/// where the rollout has begun. What comes after the verdict, such as the run of a node that was down, stays apart.
/// </summary>
/// <param name="print">Receives each entry that belongs to no rollout.</param>
/// <param name="printRollout">Receives each rollout, and whether it will be passed again at its end.</param>
internal sealed class RolloutFolder(Action<HistoryEntry> print, Action<FoldedRollout, bool> printRollout)
{
    // Fewer than JobNames remembers, so that the end of a job still finds its name.
    private const int HeldCountMax = 6000;
    private const int OpenCountMax = 1000;

    private readonly List<(HistoryEntry Entry, FoldedRollout? Rollout)> _held = [];
    private readonly List<FoldedRollout> _open = [];

    // The events of the open rollouts.
    private readonly Dictionary<EventId, FoldedRollout> _owners = [];

    /// <summary>Nothing is held back, so a rollout is passed on at its start and at its end.</summary>
    public bool IsLive { get; init; }

    /// <summary>The runs of batches stay entries of their own.</summary>
    public bool ShowsRuns { get; init; }

    public void Add(HistoryEntry entry)
    {
        if (!TryFold(entry))
        {
            _held.Add((entry, null));
        }

        if (IsLive)
        {
            Flush();
        }
        else if (_held.Count > HeldCountMax)
        {
            PassOn(HeldCountMax / 2, keepsOpen: true);
        }
    }

    public void Flush() => PassOn(_held.Count, keepsOpen: false);

    private static ulong? SerialOf(HistoryEntry entry) =>
        entry.WholeTarget.IsEmpty ? null : EventTarget.In(entry.WholeTarget).Keep?.Serial;

    // A deploy that has ended in its -before has no batch, and its verdict has no serial.
    private static bool IsAttemptOf(HistoryEntry attempt, HistoryEntry first) => first.Verdict is null
        ? SerialOf(attempt) == SerialOf(first)
        : attempt.Id.Time < first.Rollout.Time && HistoryText.DeployOf(attempt) == HistoryText.DeployOf(first);

    private void PassOn(int count, bool keepsOpen)
    {
        List<(HistoryEntry Entry, FoldedRollout? Rollout)> oldest = _held[..count];
        _held.RemoveRange(0, count);
        int keptCount = 0;
        foreach ((HistoryEntry entry, FoldedRollout? rollout) in oldest)
        {
            if (rollout is null)
            {
                print(entry);
            }
            else if (keepsOpen && _open.Contains(rollout))
            {
                _held.Insert(keptCount++, (entry, rollout));
            }
            else
            {
                printRollout(rollout, IsLive && rollout.Closing is null);
            }
        }
    }

    private bool TryFold(HistoryEntry entry)
    {
        if (entry.Kind == HistoryEntry.RolloutEnd)
        {
            Close(entry);
            return true;
        }

        if (entry.IsOfRun && !ShowsRuns && _owners.TryGetValue(entry.Id, out FoldedRollout? ran))
        {
            ran.OwnRun = entry;
            return true;
        }

        if (entry.WholeTarget.IsEmpty || OwnerOf(entry, EventTarget.In(entry.WholeTarget)) is not { } owner)
        {
            return false;
        }

        _owners[entry.Id] = owner;
        return true;
    }

    private FoldedRollout? OwnerOf(HistoryEntry entry, EventTarget target)
    {
        if (entry.Rollout != default)
        {
            FoldedRollout rollout = _open.FindLast(one => one.First.Rollout == entry.Rollout) ?? Open(entry);
            return rollout.TryAddBatch(entry, target) ? rollout : null;
        }

        if (entry.Kind == HistoryEntry.Kept && _open.FindLast(one => one.IsKeptBy(entry, target)) is { } kept)
        {
            kept.Record = entry.Id;
            return kept;
        }

        bool isCheck = entry.Kind == HistoryEntry.CommandEvent && target.Filters.Contains(RolloutMark.CheckFilter);
        return isCheck ? _open.FindLast(one => one.TryAddCheck(entry, target)) : null;
    }

    // A rollout with files is named after the Lamport time of its transfer.
    private FoldedRollout Open(HistoryEntry first)
    {
        FoldedRollout rollout = new(first);
        int index = _held.FindLastIndex(one => one is { Rollout: null, Entry.Kind: HistoryEntry.Fetch }
            && one.Entry.Id.Time == first.Rollout.Time && rollout.IsLike(one.Entry));
        if (index < 0)
        {
            _held.Add((first, rollout));
        }
        else
        {
            HistoryEntry transfer = _held[index].Entry;
            rollout.Transfer = transfer;
            _owners[transfer.Id] = rollout;
            _held[index] = (transfer, rollout);
            _held.RemoveAll(one => !ShowsRuns && one.Entry.IsOfRun && one.Entry.Id == transfer.Id);
        }

        index = _held.FindLastIndex(one => one is { Rollout: null, Entry.Kind: HistoryEntry.KeptAttempt }
            && rollout.IsLike(one.Entry) && IsAttemptOf(one.Entry, first));
        if (index >= 0)
        {
            rollout.Attempt = _held[index].Entry.Id;
            _held.RemoveAt(index);
        }

        if (_open.Count == OpenCountMax)
        {
            Forget(_open[0]);
        }

        _open.Add(rollout);
        return rollout;
    }

    private void Close(HistoryEntry closing)
    {
        FoldedRollout? rollout =
            _open.FindLast(one => one.First.Rollout == closing.Rollout && one.First.Signer == closing.Signer);
        if (rollout is null)
        {
            rollout = Open(closing);
        }
        else if (IsLive)
        {
            _held.Add((closing, rollout));
        }

        rollout.Closing = closing;
        Forget(rollout);
    }

    private void Forget(FoldedRollout rollout)
    {
        _open.Remove(rollout);
        foreach (EventId id in _owners.Where(one => one.Value == rollout).Select(static one => one.Key).ToList())
        {
            _owners.Remove(id);
        }
    }
}
