using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Persistence;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Cluster.Results.Failed;

/// <summary>
/// The stored events that a handler of this node has given up (<c>docs/protocol/failed-events.md</c>). Only
/// their positions are here, because the store has the events and their results. Any thread: runs also end after the
/// node's thread.
/// </summary>
internal sealed class FailedEvents
{
    public const string FileName = "failed-events";

    // A handler for all events can fail for any number of names.
    private const int NameCountMax = 1024;

    // 4 MiB of memory, for 16 million events in a row, or this many that are far apart.
    private const int WordCountMax = 256 * 1024;
    private const int ReasonLengthMax = 256;
    private const int GivenUpCountMax = 64;

    private static readonly ChecksumFormat _format = new(
        version: 1, sizeMax: 32 << 20, "Events that have failed before are no longer listed, but -since runs them");

    private readonly IExclusion? _exclusion;
    private readonly SortedDictionary<ByteString, Failures> _names = [];
    private readonly RecentSet<ulong> _givenUp = new(GivenUpCountMax);
    private readonly StateFile _file;
    private readonly Action<Action> _runOnDisk;
    private readonly ILog _log;
    private volatile bool _hasFailures;
    private bool _isChanged;
    private bool _isWriteDue;
    private bool _hasWarnedOfRoom;
    private string? _writeError;
    private int _wordCount;
    private volatile int _lostCount;

    /// <param name="runOnDisk">Does work in order, once the stored events so far are synced.</param>
    /// <param name="start">The position of the oldest stored event.</param>
    /// <param name="end">The position of the next one.</param>
    /// <param name="exclusion">Null on a host with one thread.</param>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public FailedEvents(
        IStateDirectory directory, Action<Action> runOnDisk, ILog log, ulong start, ulong end,
        IExclusion? exclusion = null)
    {
        _exclusion = exclusion;
        (_file, _runOnDisk, _log) = (new StateFile(directory, FileName, _format), runOnDisk, log);
        VarintReader fields = new(_file.Open(log).Body);
        foreach ((ByteString name, Failures failures) in fields.Items(Read, NameCountMax))
        {
            _names[name] = failures;
            _wordCount += failures.Positions.WordCount;
            _hasFailures = true;
        }

        // New events will get these positions.
        Lose(end, ulong.MaxValue);
        OnStoreDropped(start);
    }

    /// <summary>Failed events that have left the store, or that this list had no room for.</summary>
    public long LostCount => _lostCount;

    /// <summary>Jobs, rollouts and kept events have their own ways to be repeated.</summary>
    public static bool Covers(UserEvent userEvent) =>
        userEvent is { IsStored: true, IsPlain: true, Marks.IsForOneNode: false, Files: null or { IsFetchOnly: false } }
        && userEvent.Series == default;

    /// <summary>A handler has run for an event for the last time.</summary>
    public void Record(HandlerInvocation run, in RunOutcome outcome)
    {
        // Nearly all runs end here.
        if ((outcome.IsSuccess && !_hasFailures) || run is not { Event: UserEvent userEvent, Grant: null })
        {
            return;
        }

        bool hasRun = !outcome.IsExpired && !outcome.Kind.IsRefusal;
        bool isFailure = Covers(userEvent) && IsFailure(run, outcome, hasRun);
        using (new ExclusiveUse(_exclusion))
        {
            if (hasRun && _names.GetValueOrDefault(userEvent.Name)?.Latest is { } latest
                && latest.Time < userEvent.LamportTime)
            {
                Remove(userEvent.Name, latest.Position, latest.Position + 1);
            }

            if (isFailure && (run.IsRepeat || !_givenUp.Remove(userEvent.Position)))
            {
                Add(userEvent, outcome.Failure!, isLatest: hasRun && userEvent.Coalesce);
            }
        }

        Save();
    }

    /// <summary>The run in progress for the event is its last, and its failure is discarded in advance.</summary>
    public void GiveUp(UserEvent userEvent)
    {
        using (new ExclusiveUse(_exclusion))
        {
            _givenUp.Add(userEvent.Position);
        }
    }

    /// <summary>Ends the failures of a name in a range of positions. Call <see cref="Save"/> afterwards.</summary>
    /// <returns>Their number.</returns>
    public long Remove(ByteString name, ulong from = 0, ulong to = ulong.MaxValue)
    {
        using (new ExclusiveUse(_exclusion))
        {
            if (!_names.TryGetValue(name, out Failures? failures))
            {
                return 0;
            }

            _wordCount -= failures.Positions.WordCount;
            long count = failures.Positions.RemoveRange(from, to);
            _wordCount += failures.Positions.WordCount;
            _isChanged |= count > 0;
            if (failures.Latest?.Position >= from && failures.Latest?.Position < to)
            {
                failures.Latest = null;
            }

            if (failures.Positions.Count == 0)
            {
                _names.Remove(name);
                _hasFailures = _names.Count > 0;
            }

            return count;
        }
    }

    /// <inheritdoc cref="Remove(ByteString, ulong, ulong)"/>
    public long Remove(UserEvent userEvent) =>
        userEvent.IsStored ? Remove(userEvent.Name, userEvent.Position, userEvent.Position + 1) : 0;

    /// <summary>The store has dropped the events before a position.</summary>
    public void OnStoreDropped(ulong start) => Lose(0, start);

    /// <summary>The store has no events of the name in a range of positions.</summary>
    /// <returns>The number of failed events that were there.</returns>
    public long Lose(ByteString name, ulong from, ulong to)
    {
        long count = Remove(name, from, to);
        if (count > 0)
        {
            AddLost(count);
            _log.Write(
                LogLevel.Err, $"agent: {count} failed events {name} are lost: they have left the event store");
            Save();
        }

        return count;
    }

    public long CountOf(ByteString name)
    {
        using (new ExclusiveUse(_exclusion))
        {
            return _names.GetValueOrDefault(name)?.Positions.Count ?? 0;
        }
    }

    /// <inheritdoc cref="PositionSet.FirstFrom"/>
    public ulong? FirstFrom(ByteString name, ulong position)
    {
        using (new ExclusiveUse(_exclusion))
        {
            return _names.GetValueOrDefault(name)?.Positions.FirstFrom(position);
        }
    }

    /// <returns>One for each name, in their order.</returns>
    public List<NodeFault> Faults()
    {
        List<NodeFault> faults = [];
        using (new ExclusiveUse(_exclusion))
        {
            foreach ((ByteString name, Failures failures) in _names)
            {
                faults.Add(new(Alarm.HandlerFailed, $"{name}", failures.Reason, $"{failures.LastId}")
                {
                    EventCount = failures.Positions.Count,
                });
            }
        }

        return faults;
    }

    /// <summary>Writes the changes. Those that come during a write share the next one.</summary>
    public void Save()
    {
        using (new ExclusiveUse(_exclusion))
        {
            if (!_isChanged || _isWriteDue)
            {
                return;
            }

            _isWriteDue = true;
        }

        _runOnDisk(WriteFile);
    }

    private static bool IsFailure(HandlerInvocation run, in RunOutcome outcome, bool hasRun)
    {
        // The operator or a newer event has made it pointless.
        if (outcome.IsSuccess || outcome.Failure is FailureText.Skipped or FailureText.LaterRollout
            || outcome.Kind == FailureKind.Replaced)
        {
            return false;
        }

        // A retry that has started no program leaves the event as it was.
        if (run.IsRepeat)
        {
            return hasRun;
        }

        // Its sender did not want it to run that late.
        return !outcome.IsExpired || run.Attempt > 1;
    }

    private static (ByteString Name, Failures Failures) Read(ref VarintReader fields)
    {
        ByteString name = ByteString.Copy(fields.Text());
        Failures failures = new()
        {
            Reason = ByteText.FromBytes(fields.Text()),
            LastId = new EventId(fields.Number(), fields.Number()),
            Latest = fields.Number() is not 0 and ulong time ? (time, fields.Number()) : null,
            Positions = PositionSet.Read(ref fields, WordCountMax),
        };
        return (name, failures);
    }

    private void Add(UserEvent userEvent, string reason, bool isLatest)
    {
        Failures? failures = _names.GetValueOrDefault(userEvent.Name);
        if (_wordCount >= WordCountMax || (failures is null && _names.Count >= NameCountMax))
        {
            AddLost(1);
            if (!_hasWarnedOfRoom)
            {
                _log.Write(LogLevel.Err, "agent: Too many events have failed. Further ones count as lost");
            }

            _hasWarnedOfRoom = true;
            return;
        }

        _names[userEvent.Name] = failures ??= new Failures();
        _wordCount -= failures.Positions.WordCount;
        _isChanged |= failures.Positions.Add(userEvent.Position);
        _wordCount += failures.Positions.WordCount;
        failures.Reason = reason.Length > ReasonLengthMax ? reason[..ReasonLengthMax] : reason;
        failures.LastId = userEvent.Id;
        if (isLatest && !(failures.Latest?.Time > userEvent.LamportTime))
        {
            failures.Latest = (userEvent.LamportTime, userEvent.Position);
        }

        _hasFailures = true;
    }

    private void AddLost(long count)
    {
        using (new ExclusiveUse(_exclusion))
        {
            _lostCount = int.CreateSaturating(_lostCount + count);
        }
    }

    private void Lose(ulong from, ulong to)
    {
        List<ByteString> names;
        using (new ExclusiveUse(_exclusion))
        {
            names = [.. _names.Keys];
        }

        names.ForEach(name => Lose(name, from, to));
    }

    private void WriteFile()
    {
        using ByteBuffer body = new();
        using (new ExclusiveUse(_exclusion))
        {
            (_isChanged, _isWriteDue) = (false, false);
            foreach ((ByteString name, Failures failures) in _names)
            {
                Varint.WriteText(name.Span, body);
                failures.Write(body);
            }
        }

        string? error = _file.Replace(body.Written);
        if (error is not null && error != _writeError)
        {
            _log.Write(LogLevel.Err, $"agent: Cannot save {_file.Path}: {error}");
        }

        _writeError = error;
        using (new ExclusiveUse(_exclusion))
        {
            // The next run that ends tries again.
            _isChanged |= error is not null;
        }
    }

    private sealed class Failures
    {
        public PositionSet Positions { get; init; } = new();

        /// <summary>Of the last failure.</summary>
        public string Reason { get; set; } = "";

        /// <inheritdoc cref="Reason"/>
        public EventId LastId { get; set; }

        /// <summary>The failed event that allows coalescing, and gives way to any later one; null for none.</summary>
        public (ulong Time, ulong Position)? Latest { get; set; }

        public void Write(ByteBuffer output)
        {
            Varint.WriteText(ByteText.ToBytes(Reason), output);
            Varint.Write(LastId.Time, output);
            Varint.Write(LastId.Hash, output);
            Varint.Write(Latest?.Time ?? 0, output);
            if (Latest is { Time: > 0 } latest)
            {
                Varint.Write(latest.Position, output);
            }

            Positions.Write(output);
        }
    }
}
