using System;
using Serf.Cluster.Snapshot;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>The file of a snapshot. Calls may block. They return null, or the error.</summary>
internal interface ISnapshotDisk
{
    string? Append(ReadOnlySpan<byte> lines);

    /// <summary>Replaces the content. The old one stays until the new one is complete.</summary>
    string? Replace(ReadOnlySpan<byte> content);

    string? Sync();

    /// <summary>Whether the file still has its name, and has not been truncated.</summary>
    bool IsInPlace();
}

/// <summary>
/// Does the work of an <see cref="ISnapshotStore"/> on the thread that may wait for the disk, and reports the results.
/// </summary>
/// <param name="report">Runs reports on the node thread, in the order of the calls.</param>
internal sealed class SnapshotWriter(ISnapshotDisk disk, Action<Action<SnapshotLog, Instant>> report)
{
    /// <summary>Lines waiting for a disk that has stalled: minutes of heavy traffic.</summary>
    public const int PendingSizeMax = 4 * 1024 * 1024;

    private bool _keepsNothing;
    private bool _isMissing;

    public void Append(ReadOnlySpan<byte> lines)
    {
        if (!lines.IsEmpty && (_keepsNothing ? "an earlier failure" : disk.Append(lines)) is { } error)
        {
            Lose(error, lines.Count((byte)'\n'));
        }
    }

    public void Replace(ReadOnlySpan<byte> content)
    {
        if (disk.Replace(content) is { } error)
        {
            report((log, now) => log.ReplaceFailed(error, now));
            return;
        }

        (_keepsNothing, _isMissing) = (false, false);
        report(static (log, _) => log.Replaced());
    }

    public void Sync()
    {
        if (!_keepsNothing && disk.Sync() is { } error)
        {
            Lose(error, 0);
        }
    }

    /// <summary>Reports once that another program has removed or truncated the file.</summary>
    public void Check()
    {
        if (!_isMissing && !disk.IsInPlace())
        {
            _isMissing = true;
            report(static (log, now) => log.WentMissing(now));
        }
    }

    private void Lose(string reason, long lineCount)
    {
        _keepsNothing = true;
        report((log, now) => log.AppendFailed(reason, lineCount, now));
    }
}
