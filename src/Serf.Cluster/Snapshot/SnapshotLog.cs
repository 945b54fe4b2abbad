using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Coordinates;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Cluster.Snapshot;

/// <summary>
/// Records the members that a node knows and the times of its clocks
/// (<c>docs/protocol/cluster.md#snapshot-file</c>). After a restart the node finds its cluster again, and
/// handles no event twice. The same content is in memory, so that the whole file can be written again after
/// any loss. The owner calls <see cref="Advance"/> at <see cref="NextDeadlineAt"/>. The store reports the
/// results of its calls.
/// </summary>
internal sealed class SnapshotLog
{
    /// <summary>
    /// A snapshot file is rewritten above this size, or above a multiple of its live content.
    /// </summary>
    public const int CompactionSizeMin = 128 * 1024;

    /// <summary>
    /// Bytes of gathered lines above which they go to the disk, even if the next write is not yet due.
    /// </summary>
    private const int BatchSize = 4096;

    private const int BytesPerPeer = 2 * 128;

    // Lines are written after this time at the latest. The original buffers the last lines until more arrive.
    private static readonly TimeSpan _flushInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _clockInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _coordinateInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan _recoveryInterval = TimeSpan.FromSeconds(30);
    private static readonly Instant _always = new(long.MinValue);

    private readonly ISnapshotStore _store;
    private readonly ILog _log;
    private readonly ThrottledLog _throttledLog;
    private readonly SnapshotState _state;
    private readonly long _compactionSizeMin;
    private readonly bool _keepsFailed;
    private readonly ByteBuffer _batch = new();
    private readonly ByteBuffer _content = new();

    // The last line of the event clock in the batch.
    private (Instant At, int Start, int End) _eventLine = (Instant.Never, 0, 0);

    private ulong _memberTimeAtLeave;
    private Coordinate? _own;
    private Coordinate? _ownWritten;
    private Predicate<Coordinate>? _isUsable;
    private Instant _coordinateFrom = _always;
    private Instant _clockAt = _always;
    private Instant _flushFrom = _always;
    private Instant _compactAt = Instant.Never;
    private Instant _retryFrom = _always;
    private bool _isReplacing;
    private bool _hasFailed;
    private bool _hasGap;
    private bool _hasLeft;
    private bool _isClosed;

    /// <param name="store">Contains the content from which <paramref name="state"/> was read.</param>
    /// <param name="state">The log owns it from here on.</param>
    /// <param name="log">Receives a line about everything that cannot be recorded.</param>
    /// <param name="compactionSizeMin">Bytes to which the file may always grow.</param>
    /// <param name="keepsFailed">Remembers failed nodes, unlike the original.</param>
    public SnapshotLog(
        ISnapshotStore store,
        SnapshotState state,
        ILog log,
        long compactionSizeMin = CompactionSizeMin,
        bool keepsFailed = true)
    {
        _store = store;
        _log = log;
        _throttledLog = new ThrottledLog(log, "serf");
        _compactionSizeMin = compactionSizeMin;
        _keepsFailed = keepsFailed;
        _state = state;
        LastStay = state.LastStay is { EventTime: < Limits.LamportTimeMax } stay ? stay : null;
        state.HasEventTime &= state.EventTime < Limits.LamportTimeMax;
        state.MemberTime = Plausible(state.MemberTime);
        state.EventTime = Plausible(state.EventTime);
        state.QueryTime = Plausible(state.QueryTime);
        KnownPeers = state.KnownPeers();
        HasPast = KnownPeers.Count > 1 || _state.EventTime > 0;
        Coordinate = state.Coordinate;
        if (state.HasTornTail)
        {
            // The rewrite may fail. A zero byte then keeps half a line from being read as a whole one.
            _batch.Write(state.MustRewrite ? "\0\n"u8 : "\n"u8);
        }

        if (state.MustRewrite)
        {
            _compactAt = _always;
        }
    }

    /// <summary>
    /// When <see cref="Advance"/> next has work. An unchanged clock does not count as work, so that an idle
    /// node can sleep.
    /// </summary>
    /// <param name="memberClock">The time of the member clock.</param>
    public Instant NextDeadlineAt(ulong memberClock)
    {
        if (_isClosed)
        {
            return Instant.Never;
        }

        Instant next = Instant.Min(
            IsNew(memberClock) ? _clockAt : Instant.Never, _isReplacing ? Instant.Never : _compactAt);
        return _batch.Length > 0 ? Instant.Min(next, _flushFrom) : next;
    }

    /// <summary>The nodes that were in the snapshot at startup.</summary>
    public IReadOnlyList<KnownPeer> KnownPeers { get; }

    /// <summary>
    /// The node's own coordinate at its last shutdown, with unchecked numbers and any number of dimensions;
    /// null for none.
    /// </summary>
    public Coordinate? Coordinate { get; }

    /// <summary>At its last shutdown the node had met peers or had events, and it has not left.</summary>
    internal bool HasPast { get; }

    /// <summary>The stay in a cluster before this start; null for none.</summary>
    internal PreviousMembership? LastStay { get; }

    /// <summary>The last times written, of the member, event and query clocks; 0 for none.</summary>
    public (ulong Member, ulong Event, ulong Query) Times =>
        (_state.MemberTime, _state.EventTime, _state.QueryTime);

    /// <summary>Lines that were lost and have not been written to a file yet.</summary>
    public long MissedLineCount { get; private set; }

    /// <summary>From here on the node's coordinate is recorded too.</summary>
    /// <param name="own">The coordinate itself, not a copy, because the log follows its changes.</param>
    /// <param name="isUsable">A coordinate that a restart would refuse must not replace the last usable one.</param>
    public void Follow(Coordinate own, Predicate<Coordinate> isUsable)
    {
        _own = own;
        _isUsable = isUsable;
        _ownWritten = own.Clone();
    }

    /// <summary>Records a member event, before it is coalesced.</summary>
    /// <param name="memberClock">The time of the member clock after it.</param>
    public void Record(MemberEvent memberEvent, ulong memberClock, Instant now)
    {
        if (_hasLeft || _isClosed)
        {
            return;
        }

        foreach (MemberInfo member in memberEvent.Members)
        {
            if (!member.Name.Span.Contains((byte)'\n'))
            {
                Record(memberEvent.Kind, member, now);
            }
            else if (_throttledLog.Allows(now))
            {
                // A reader would parse the name as several lines.
                ReadOnlySpan<byte> name = member.Name.Span;
                string shown = GoText.Quote(name[..Math.Min(name.Length, Limits.NameShownSizeMax)]);
                _throttledLog.Write(
                    LogLevel.Warn, "serf: Not saving a node name with a newline in the snapshot: " + shown);
            }
        }

        RecordClock(memberClock, now);
    }

    /// <param name="isStored">The store delivers events in batches, and only the last of each needs a line.</param>
    public void RecordUserEvent(ulong time, Instant now, bool isStored = false)
    {
        if (time > _state.EventTime && !_isClosed)
        {
            _state.EventTime = time;
            _state.HasEventTime = true;

            if (isStored && _eventLine.At == now && _eventLine.End == _batch.Length)
            {
                _batch.Truncate(_eventLine.Start);
            }

            // After a leave, the original would mistake an event clock for that of the node's next stay.
            int start = _batch.Length;
            RecordTime(_hasLeft ? SnapshotLines.HeardTime : SnapshotLines.EventTime, time, now);
            _eventLine = (_batch.Length > start ? now : Instant.Never, start, _batch.Length);
        }
    }

    /// <summary>The node has joined a cluster and needs no user events up to this time.</summary>
    /// <param name="time">0 if the cluster has had none.</param>
    public void RecordArrival(ulong time, Instant now)
    {
        RecordUserEvent(time, now);
        if (!_state.HasEventTime && !_hasLeft && !_isClosed)
        {
            _state.HasEventTime = true;
            RecordTime(SnapshotLines.HeardTime, time, now);
        }
    }

    /// <summary>Records the time of a query, also of an internal one.</summary>
    public void RecordQuery(ulong time, Instant now)
    {
        if (time > _state.QueryTime && !_hasLeft && !_isClosed)
        {
            _state.QueryTime = time;
            RecordTime(SnapshotLines.QueryTime, time, now);
        }
    }

    /// <summary>
    /// Sends all records to the disk, and does not wait for it. Call this before the node does anything that
    /// must not happen twice.
    /// </summary>
    public void Secure(Instant now)
    {
        if (!_isClosed)
        {
            Flush(now);
            _store.Sync();
        }
    }

    /// <summary>Adds a node that only peers have seen alive, so that it is looked for after the next start.</summary>
    public void RecordAbsent(MemberInfo member, Instant now)
    {
        if (!_hasLeft && !_isClosed && !member.Name.Span.Contains((byte)'\n'))
        {
            Record(SerfEventKind.MemberFailed, member, now);
        }
    }

    /// <summary>
    /// Removes a node that left while it was not a member, so that it is not joined after the next start.
    /// </summary>
    public void Forget(ByteString name)
    {
        if (!_hasLeft && !_isClosed && _state.Peers.Remove(name.Span) is not null)
        {
            SnapshotLines.WriteName(_batch, SnapshotLines.NotAlive, name.Span);
            End(_always);
        }
    }

    /// <summary>
    /// Records a leave. From here on only the member clock and the times of user events are recorded.
    /// </summary>
    public void Leave(Instant now)
    {
        if (_hasLeft || _isClosed)
        {
            return;
        }

        _hasLeft = true;
        _memberTimeAtLeave = _state.MemberTime;
        RecordCoordinate(now);
        _batch.Write(SnapshotLines.Leave);
        End(now);
        Secure(now);
    }

    public void Advance(ulong memberClock, Instant now)
    {
        if (_isClosed)
        {
            return;
        }

        if (_clockAt <= now && IsNew(memberClock))
        {
            _clockAt = now + _clockInterval;
            RecordClock(memberClock, now);
        }

        // The coordinate has no deadline of its own, because the node is awake anyway when it moves.
        if (_coordinateFrom <= now && !_hasLeft && _own?.HasMovedFrom(_ownWritten!) is true)
        {
            RecordCoordinate(now);
        }

        if (_batch.Length > 0 && _flushFrom <= now)
        {
            Flush(now);
        }

        if (_compactAt <= now && !_isReplacing)
        {
            _retryFrom = now + _recoveryInterval;
            Compact(now);
        }
    }

    /// <summary>Writes the remaining lines and stops recording.</summary>
    public void Close(ulong memberClock)
    {
        if (_isClosed)
        {
            return;
        }

        RecordClock(memberClock, Instant.Never);
        if (!_hasLeft)
        {
            RecordCoordinate(Instant.Never);
        }

        // Work that is due later, such as writing a removed file again, is done at the end.
        if (_compactAt != Instant.Never && !_isReplacing)
        {
            Compact(Instant.Never);
        }

        Secure(Instant.Never);
        _isClosed = true;
    }

    /// <summary>
    /// The store has lost lines, and refuses further lines until the whole content is replaced.
    /// </summary>
    /// <param name="lineCount">Lines lost since the last report.</param>
    public void AppendFailed(string reason, long lineCount, Instant now)
    {
        if (!_hasFailed)
        {
            _log.Write(LogLevel.Err, "serf: Failed to update snapshot: " + reason);
        }

        _hasFailed = true;
        MissedLineCount += lineCount;
        _compactAt = Instant.Min(_compactAt, now >= _retryFrom ? now : _retryFrom);
    }

    /// <summary>The content was not replaced, and the old one is still there.</summary>
    public void ReplaceFailed(string reason, Instant now)
    {
        _isReplacing = false;
        _retryFrom = now + _recoveryInterval;
        _compactAt = _retryFrom;
        _log.Write(LogLevel.Err, "serf: Failed to compact snapshot: " + reason);
    }

    /// <summary>The content was replaced.</summary>
    public void Replaced()
    {
        _isReplacing = false;
        if (_hasGap)
        {
            // Lines that came after the new content were lost, so it must be replaced again.
            _compactAt = _retryFrom;
        }
        else if (_hasFailed)
        {
            _hasFailed = false;
            _log.Write(
                LogLevel.Info,
                $"serf: Snapshot is complete again, lost lines recovered: {MissedLineCount}");
            MissedLineCount = 0;
        }
    }

    /// <summary>Another program has removed, replaced or truncated the file of the store.</summary>
    public void WentMissing(Instant now)
    {
        // If the file is removed repeatedly, rewrite it only once per recovery interval.
        bool isAtOnce = now >= _retryFrom;
        _log.Write(
            LogLevel.Warn, "serf: Snapshot was removed, replaced or truncated, rewriting it"
                + (isAtOnce ? "" : " within 30 seconds"));
        _compactAt = Instant.Min(_compactAt, isAtOnce ? now : _retryFrom);
    }

    // Refuses a time that no node can have reached, and rewrites the file without it. As the largest time, it
    // would otherwise stay in effect forever.
    private ulong Plausible(ulong time)
    {
        if (time < Limits.LamportTimeMax)
        {
            return time;
        }

        _log.Write(LogLevel.Warn, $"serf: Refusing Lamport time {time} of the snapshot");
        _compactAt = _always;
        return 0;
    }

    private void Record(SerfEventKind kind, MemberInfo member, Instant now)
    {
        switch (kind)
        {
            case SerfEventKind.MemberJoin:
                ByteString address = ByteString.FromText(member.Address.ToString());
                if (!_state.Peers.SetAlive(member.Name, address) && _throttledLog.Allows(now))
                {
                    _throttledLog.Write(LogLevel.Warn, "serf: Snapshot has too many nodes");
                }

                SnapshotLines.WritePeer(_batch, SnapshotLines.Alive, member.Name.Span, address.Span);
                break;
            case SerfEventKind.MemberLeave when member.IsExpected:
                RecordFailure(member);
                break;
            case SerfEventKind.MemberLeave:
                _state.Peers.Remove(member.Name.Span);
                SnapshotLines.WriteName(_batch, SnapshotLines.NotAlive, member.Name.Span);
                break;
            case SerfEventKind.MemberFailed:
                RecordFailure(member);
                break;
            default:
                // An update does not change anything that the snapshot records. A reaped member is still
                // looked for, and a pruned member has already left.
                break;
        }

        End(now);
    }

    private void RecordFailure(MemberInfo member)
    {
        SnapshotLines.WriteName(_batch, SnapshotLines.NotAlive, member.Name.Span);
        ByteString known = _state.Peers.Remove(member.Name.Span)?.Address ?? default;
        ByteString address = member.Address.IsNone ? known : ByteString.FromText(member.Address.ToString());
        if (_keepsFailed && !address.IsEmpty)
        {
            _state.Peers.SetFailed(member.Name, address);
            SnapshotLines.WritePeer(_batch, SnapshotLines.Failed, member.Name.Span, address.Span);
        }
    }

    // The clock shows the time of the next message, so the last time that was seen is one less. The clock may
    // still be 0.
    private bool IsNew(ulong memberClock) => memberClock > _state.MemberTime + 1;

    private void RecordClock(ulong memberClock, Instant now)
    {
        if (IsNew(memberClock))
        {
            _state.MemberTime = memberClock - 1;
            RecordTime(SnapshotLines.MemberTime, _state.MemberTime, now);
        }
    }

    // Records the coordinate if it has changed at all.
    private void RecordCoordinate(Instant now)
    {
        if (_own?.IsSameAs(_ownWritten!) is false)
        {
            _coordinateFrom = now + _coordinateInterval;
            WriteCoordinate(_batch);
            End(now);
        }
    }

    private void RecordTime(ReadOnlySpan<byte> prefix, ulong time, Instant now)
    {
        SnapshotLines.WriteTime(_batch, prefix, time);
        End(now);
    }

    private void WriteCoordinate(ByteBuffer destination)
    {
        if (_isUsable!(_own!))
        {
            _ownWritten!.CopyFrom(_own!);
        }

        SnapshotCoordinate.Write(destination, _ownWritten!);
    }

    /// <summary>Lines were written to the batch, which is sent if it is full.</summary>
    private void End(Instant now)
    {
        if (_hasFailed && !_isReplacing)
        {
            // The store would refuse the lines. The next full rewrite restores the same facts from memory.
            MissedLineCount += _batch.Written.Count((byte)'\n');
            _batch.Clear();
            _eventLine.At = Instant.Never;
        }
        else if (_state.Size + _batch.Length
                > Math.Max(_compactionSizeMin, _state.Peers.Count * (long)BytesPerPeer)
            && !_isReplacing && now >= _retryFrom)
        {
            Compact(now);
        }
        else if (_batch.Length >= BatchSize)
        {
            Flush(now);
        }
    }

    private void Flush(Instant now)
    {
        if (_batch.Length > 0)
        {
            int lineCount = _batch.Written.Count((byte)'\n');
            bool isTaken = _store.Append(_batch.Written);
            _state.Size += _batch.Length;
            _batch.Clear();
            _eventLine.At = Instant.Never;
            _flushFrom = now + _flushInterval;
            if (!isTaken)
            {
                _hasGap = true;
                AppendFailed("too many lines are waiting to be written", lineCount, now);
            }
        }
    }

    private void Compact(Instant now)
    {
        // The new content covers these lines too, but the store may fail to write it.
        Flush(now);
        WriteContent();
        _state.Size = _content.Length;
        _compactAt = Instant.Never;
        _isReplacing = true;
        _hasGap = false;
        _store.Replace(_content);
    }

    private void WriteContent()
    {
        Invariant.Holds(_content.Length == 0);
        if (!_state.HasEventTime || _state.Peers.Count <= 1)
        {
            // The current stay has not begun yet, so the last one still counts.
            _state.LeftStay?.WriteTo(_content);
        }

        SnapshotLines.WritePeers(_content, SnapshotLines.Alive, _state.Peers.Alive);
        SnapshotLines.WritePeers(_content, SnapshotLines.Failed, _state.Peers.Failed);

        SnapshotLines.WriteTime(
            _content, SnapshotLines.MemberTime, _hasLeft ? _memberTimeAtLeave : _state.MemberTime);
        SnapshotLines.WriteTime(_content, SnapshotLines.EventTime, _state.EventTime);
        if (_state.HasEventTime && _state.EventTime == 0)
        {
            SnapshotLines.WriteTime(_content, SnapshotLines.HeardTime, _state.EventTime);
        }

        SnapshotLines.WriteTime(_content, SnapshotLines.QueryTime, _state.QueryTime);
        if (_own is not null)
        {
            WriteCoordinate(_content);
        }

        if (_hasLeft)
        {
            // Without this line the leave would be forgotten, and the node would join again.
            _content.Write(SnapshotLines.Leave);
            if (_state.MemberTime > _memberTimeAtLeave)
            {
                SnapshotLines.WriteTime(_content, SnapshotLines.MemberTime, _state.MemberTime);
            }
        }
    }
}

/// <summary>
/// Keeps the content of a <see cref="SnapshotLog"/>. The store executes calls in order. Calls never wait for
/// a disk, and the log gets their results later. A store that failed to append refuses further lines until it
/// has replaced the whole content, because a reader would not notice a gap in the middle.
/// </summary>
internal interface ISnapshotStore
{
    /// <summary>Adds whole lines at the end.</summary>
    /// <returns>False when too many lines wait already. These lines are lost, and so are all further ones up
    /// to the next <see cref="Replace"/>.</returns>
    bool Append(ReadOnlySpan<byte> lines);

    /// <summary>
    /// Replaces the whole content in one step, so that a reader finds either the old or the new one.
    /// </summary>
    /// <param name="content">The store takes ownership of the bytes, and leaves the buffer empty.</param>
    void Replace(ByteBuffer content);

    /// <summary>Makes everything stored so far survive a power failure.</summary>
    void Sync();
}
