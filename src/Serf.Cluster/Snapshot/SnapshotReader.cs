using System;
using System.Globalization;
using System.Text;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Cluster.Snapshot;

/// <summary>
/// Reads a snapshot (<c>docs/protocol/cluster.md#snapshot-replay</c>), piece by piece, in bounded memory.
/// </summary>
/// <param name="rejoinAfterLeave">Ignores recorded leaves, so that the node joins its peers again.</param>
/// <param name="log">
/// Receives a warning for each of the first few unusable lines, and then their total number.
/// </param>
internal sealed class SnapshotReader(bool rejoinAfterLeave, ILog log)
{
    /// <summary>One line of a snapshot. It contains a name that arrived in a packet.</summary>
    public const int LineSizeMax = Limits.PacketSizeMax;

    /// <summary>Unusable lines of one snapshot that get a warning each.</summary>
    public const int WarningCountMax = 100;

    private readonly SnapshotState _state = new();
    private readonly ByteBuffer _line = new();
    private bool _isEdited;
    private long _leaveCount;
    private bool _isTooLong;
    private bool _isMemberTimeFresh = true;
    private bool _isEventTimeFresh = true;
    private bool _isQueryTimeFresh = true;

    private enum LineKind : byte
    {
        Unknown,
        Alive,
        NotAlive,
        Failed,
        MemberTime,
        EventTime,
        HeardTime,
        QueryTime,
        Leave,
        Coordinate,
        Ignored,
    }

    public void Read(ReadOnlySpan<byte> bytes)
    {
        _state.Size += bytes.Length;
        Split(bytes);
    }

    /// <summary>Ends the snapshot. Call this once, after the last piece.</summary>
    public SnapshotState Finish()
    {
        if (_line.Length > 0 || _isTooLong)
        {
            // An unfinished line is ignored, as in the original, because half a line may mean something other
            // than the whole one.
            _state.HasTornTail = true;
            ReadOnlySpan<byte> line = _line.Written.TrimEnd((byte)'\r');
            _state.MustRewrite = !_isTooLong && KindOf(line, out _) is not LineKind.Unknown;
        }

        // New lines are appended in plain UTF-8 with newlines. The lines before them must have the same form.
        _state.MustRewrite |= _isEdited;
        if (_state.WarningCount > WarningCountMax)
        {
            log.Write(
                LogLevel.Warn,
                $"serf: {_state.WarningCount} snapshot lines could not be used; see the warnings above");
        }

        _line.Dispose();
        return _state;
    }

    private void Split(ReadOnlySpan<byte> bytes)
    {
        while (true)
        {
            int end = bytes.IndexOf((byte)'\n');
            if (end < 0)
            {
                Keep(bytes);
                return;
            }

            Keep(bytes[..end]);
            EndLine();
            bytes = bytes[(end + 1)..];
        }
    }

    private static LineKind KindOf(ReadOnlySpan<byte> line, out ReadOnlySpan<byte> value)
    {
        value = default;
        if (line.SequenceEqual("leave"u8))
        {
            return LineKind.Leave;
        }

        value = line;
        return value.TryTake(SnapshotLines.Failed) ? LineKind.Failed
            : value.TryTake(SnapshotLines.HeardTime) ? LineKind.HeardTime
            : line.StartsWith("#"u8) ? LineKind.Ignored
            : value.TryTake(SnapshotLines.Alive) ? LineKind.Alive
            : value.TryTake(SnapshotLines.NotAlive) ? LineKind.NotAlive
            : value.TryTake(SnapshotLines.MemberTime) ? LineKind.MemberTime
            : value.TryTake(SnapshotLines.EventTime) ? LineKind.EventTime
            : value.TryTake(SnapshotLines.QueryTime) ? LineKind.QueryTime
            : value.TryTake(SnapshotCoordinate.Prefix) ? LineKind.Coordinate
            : LineKind.Unknown;
    }

    // Names may contain spaces, addresses do not.
    private static bool TrySplit(
        ReadOnlySpan<byte> value, out ReadOnlySpan<byte> name, out ReadOnlySpan<byte> address)
    {
        int space = value.LastIndexOf((byte)' ');
        name = space < 0 ? default : value[..space];
        address = space < 0 ? default : value[(space + 1)..];
        return space >= 0;
    }

    /// <returns>Null, or Go's error message.</returns>
    private static string? ParseTime(ReadOnlySpan<byte> text, out ulong time)
    {
        int end = text.IndexOfAnyExceptInRange((byte)'0', (byte)'9');
        ReadOnlySpan<byte> digits = end < 0 ? text : text[..end];
        bool isRead = ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out time);
        return isRead && end < 0 ? null : isRead || digits.IsEmpty ? "invalid syntax" : "value out of range";
    }

    private static string Shown(ReadOnlySpan<byte> line) =>
        ByteText.FromBytes(line[..Math.Min(line.Length, Limits.NameShownSizeMax)]);

    private void Keep(ReadOnlySpan<byte> bytes)
    {
        if (_isTooLong || _line.Length + bytes.Length > LineSizeMax)
        {
            _isTooLong = true;
            _line.Clear();
        }
        else
        {
            _line.Write(bytes);
        }
    }

    private void EndLine()
    {
        if (_isTooLong)
        {
            Warn("Snapshot line is too long");
        }
        else
        {
            ReadLine(_line.Written);
        }

        _isTooLong = false;
        _line.Clear();
    }

    private void ReadLine(ReadOnlySpan<byte> line)
    {
        // An editor may have added a byte-order mark and CR LF. Names are any bytes, so the file is not read as text.
        _isEdited |= line.TryTake(Encoding.UTF8.Preamble) | line.EndsWith((byte)'\r');
        line = line.TrimEnd((byte)'\r');
        ReadOnlySpan<byte> name;
        ReadOnlySpan<byte> address;
        switch (KindOf(line, out ReadOnlySpan<byte> value))
        {
            case LineKind.Alive:
                if (!TrySplit(value, out name, out address))
                {
                    Warn("Failed to parse address: " + Shown(line));
                }
                else if (!_state.Peers.IsAlive(name, address)
                    && !_state.Peers.SetAlive(ByteString.Copy(name), ByteString.Copy(address)))
                {
                    Warn("Snapshot has too many nodes: " + Shown(line));
                }

                break;
            case LineKind.Failed:
                // The line is a comment to the original, so a damaged one causes no warning.
                if (TrySplit(value, out name, out address))
                {
                    _state.Peers.SetFailed(ByteString.Copy(name), ByteString.Copy(address));
                }

                break;
            case LineKind.NotAlive:
                _state.Peers.Remove(value);
                break;
            case LineKind.MemberTime:
                _state.MemberTime = ReadTime(value, _state.MemberTime, ref _isMemberTimeFresh, "clock");
                break;
            case LineKind.EventTime:
                _state.EventTime = ReadTime(value, _state.EventTime, ref _isEventTimeFresh, "event clock");
                _state.HasEventTime |= _state.EventTime > 0;
                break;
            case LineKind.HeardTime:
                // The line is a comment to the original, so a damaged one causes no warning.
                if (ParseTime(value, out ulong time) is null)
                {
                    _state.Witness(time);
                }

                break;
            case LineKind.QueryTime:
                _state.QueryTime = ReadTime(value, _state.QueryTime, ref _isQueryTimeFresh, "query clock");
                break;
            case LineKind.Coordinate:
                // The original ignores these lines, so a damaged one causes no warning. The coordinate stays
                // valid after a leave, because a leave does not move the node.
                _state.Coordinate = SnapshotCoordinate.Read(value) ?? _state.Coordinate;
                break;
            case LineKind.Leave:
                ReadLeave();
                break;
            case LineKind.Unknown:
                Warn("Unrecognized snapshot line: " + Shown(line));
                break;
            default:
                break;
        }
    }

    // A node that left and is not set to rejoin starts again with small times. Between two leaves a clock
    // only rises. A smaller time is therefore a truncated number, and the larger time wins.
    private ulong ReadTime(ReadOnlySpan<byte> text, ulong known, ref bool isFresh, string clock)
    {
        if (ParseTime(text, out ulong time) is { } error)
        {
            ReadOnlySpan<byte> shown = text[..Math.Min(text.Length, Limits.NameShownSizeMax)];
            string quoted = GoText.Quote(shown);
            Warn($"Failed to convert {clock} time: strconv.ParseUint: parsing {quoted}: {error}");
            return known;
        }

        ulong latest = isFresh ? time : Math.Max(time, known);
        isFresh = false;
        return latest;
    }

    private void ReadLeave()
    {
        _isMemberTimeFresh = true;
        _isEventTimeFresh = true;
        _isQueryTimeFresh = true;
        if (rejoinAfterLeave)
        {
            if (++_leaveCount <= WarningCountMax)
            {
                log.Write(LogLevel.Info, "serf: Ignoring previous leave in snapshot");
            }

            return;
        }

        _state.EndStay();
    }

    private void Warn(string text)
    {
        if (++_state.WarningCount <= WarningCountMax)
        {
            log.Write(LogLevel.Warn, "serf: " + text);
        }
    }
}
