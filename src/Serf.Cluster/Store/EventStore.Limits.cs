using System;
using Serf.Cluster.Store.Format;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store;

// How the store stays within its limits, and those of its disk.
internal sealed partial class EventStore
{
    // The room that is set aside for the record of a run, in a packed file.
    private const int RunRecordSize = 256;

    // A file was finished, and can be packed.
    private bool _hasFinished;

    public bool IsOverfull => Size > _options.SizeMax;

    /// <summary><see cref="Tidy"/> can make the store smaller.</summary>
    public bool IsTidyDue => _hasFinished || IsOverfull;

    /// <summary>
    /// Packs finished segments, and drops the oldest ones while the store exceeds its limits. Call this
    /// periodically, even while no events arrive.
    /// </summary>
    /// <param name="wallTime">Milliseconds since 1970.</param>
    /// <param name="now">
    /// From a monotonic clock. A file is considered too old only after some time has passed on this clock.
    /// </param>
    /// <param name="isBusy">Many events arrive, so a file is packed only if the store needs the room.</param>
    /// <param name="mayCompact">
    /// No file is dropped for its size. If the store stays <see cref="IsOverfull"/>, call <see cref="Compact"/>.
    /// </param>
    /// <returns>Whether a finished file may still wait to be packed.</returns>
    public bool Tidy(long wallTime, Instant now = default, bool isBusy = false, bool mayCompact = false)
    {
        bool isNoteDue = _ages.Update(_segments, wallTime, now);
        if (isNoteDue && _segments[^1].Size < _options.FileSize)
        {
            _output.Clear();
            RecordContent.WriteTime(_segments[^1].NewestAt, _output);
            _ = WriteOutput();
        }

        _hasFinished = false;
        bool mayPackMore = isBusy || PackNext();
        if (!mayPackMore)
        {
            IndexNext();
        }

        DropExpired(wallTime, now);
        DropExcess(mayCompact);
        if (!mayPackMore)
        {
            // A burst has made them large. Until its files are packed, each would need new memory.
            _output.Dispose();
            _written.TrimExcess();
        }

        return mayPackMore;
    }

    /// <summary>
    /// Returns the position of the first event that a handler still needs. Runs on the thread of the store.
    /// </summary>
    public Func<ulong>? FirstNeeded { get; set; }

    /// <summary>Called on the thread of the store with the new <see cref="Start"/>, after a file was dropped.</summary>
    public Action<ulong>? Dropped { get; set; }

    /// <summary>
    /// The events of a handler that has not reached this position take half of the store, with the records of their
    /// runs. The other half is for the events of other senders, and for those that are on their way.
    /// </summary>
    private ulong SafeFrom
    {
        get
        {
            // The open file does not count by itself, because its end moves with each event.
            long size = SizeOf(_segments[^1]);
            for (int index = _segments.Count - 2; index >= 0; index--)
            {
                StoreSegment segment = _segments[index];
                size += SizeOf(segment);
                if (size + ((long)(End - segment.First) * RunRecordSize) > _options.SizeMax / 2)
                {
                    return segment.End;
                }
            }

            return Start;
        }
    }

    /// <summary>Packs a file if the disk has no room for events, or drops the oldest one.</summary>
    /// <param name="dropsNeeded">Allows dropping a file with events that a handler still needs.</param>
    /// <returns>False if the disk has room, the store uses hardly any space, or it needs its files.</returns>
    public bool MakeRoom(bool dropsNeeded)
    {
        if (!_directory.IsFull || !HasFiles)
        {
            return false;
        }

        // Dropping a single small file would free too little.
        if (_segments.Count == 1 && Size < _options.FileSize / 4)
        {
            return false;
        }

        ulong start = Start;
        if (PackNext())
        {
            return true;
        }

        if (IsNeeded(_segments[0]) && !dropsNeeded)
        {
            return false;
        }

        if (!TryDropOldest())
        {
            return false;
        }

        _log.Write(
            LogLevel.Err,
            $"serf: Event store: the disk is full. The {Start - start} oldest events were dropped "
            + "to make room");
        return true;
    }

    private bool HasFiles => _segments.Count > 1 || _segments[0].Count > 0;

    private bool IsNeeded(StoreSegment segment) => FirstNeeded?.Invoke() < segment.End;

    private void DropExcess(bool mayCompact)
    {
        while (HasFiles && IsOverfull)
        {
            // Packed files are much smaller, so there may be no need to drop any.
            if (PackNext())
            {
                continue;
            }

            // Finished jobs give way first.
            if (mayCompact)
            {
                break;
            }

            if (!TryDropOldest())
            {
                break;
            }
        }
    }

    private bool PackNext()
    {
        for (int index = 0; index < _segments.Count - 1; index++)
        {
            StoreSegment segment = _segments[index];
            if (!segment.IsPacked && segment.Count > 0 && segment.First >= _packFrom)
            {
                Pack(index);
                return _segments[index].IsPacked;
            }
        }

        return false;
    }

    private void SubtractSums(StoreSegment segment)
    {
        foreach (ref readonly StoreSegment.BlockPart part in segment.Parts)
        {
            Sums.Add(part.Block, unchecked(0 - part.Sum));
        }
    }

    private bool TryDropOldest()
    {
        StoreSegment oldest = _segments[0];
        ulong floor = _head.Floor;
        ulong start = _head.Start;
        _head.Floor = Math.Max(floor, oldest.TimeMax + 1);
        _head.Start = oldest.End;

        // The head is written before the file is removed. If a crash comes in between, the next start removes
        // the file. A full disk has room for the head only afterwards.
        string? error = WriteHead();
        if (error is not null && _directory.IsFull)
        {
            _directory.Remove(oldest.File);
            _ = WriteHead();
        }
        else if (error is not null)
        {
            _head.Floor = floor;
            _head.Start = start;
            _log.Write(LogLevel.Warn, $"serf: Event store: {error}");
            return false;
        }

        if (_segments.Count == 1)
        {
            BeginSegment();
        }

        _segments.RemoveAt(0);
        SubtractSums(oldest);
        Forget();
        _directory.Remove(oldest.File);
        _directory.Remove(StoreIndex.FileOf(oldest.First));
        if (oldest.Damage?.File is { } damaged)
        {
            _directory.Remove(damaged.Name);
        }

        if (oldest.Damage is not null)
        {
            _repair.Release();
        }

        Dropped?.Invoke(Start);
        return true;
    }
}
