using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Cluster.Snapshot;
using Serf.Host;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.State;

/// <summary>
/// Writes a snapshot on a dedicated thread, so that the node thread does not wait for the disk. The queue of
/// lines is bounded, and losses are reported.
/// </summary>
internal sealed class SnapshotFile : ISnapshotStore, ISnapshotDisk, IDisposable
{
    // Interval of checks whether the file still has its name.
    private static readonly TimeSpan _checkInterval = TimeSpan.FromSeconds(2);

    private readonly SnapshotDisk _disk;
    private readonly WorkerThread<Change> _thread;
    private readonly int _pendingSizeMax;
    private int _pendingSize;
    private bool _hasGap;

    // Used by the thread only.
    private SnapshotWriter? _writer;
    private Instant _checkAt = MonotonicClock.Now + _checkInterval;

    /// <param name="disk">This object owns it.</param>
    /// <param name="pendingSizeMax">Limit of the waiting lines in bytes.</param>
    public SnapshotFile(SnapshotDisk disk, int pendingSizeMax = SnapshotWriter.PendingSizeMax)
    {
        _disk = disk;
        _pendingSizeMax = pendingSizeMax;
        _thread = new WorkerThread<Change>("snapshot", Handle);
    }

    /// <summary>Receives the duration of writes, on the writer's thread.</summary>
    public IMetrics Metrics { get; init; } = NoMetrics.Instance;

    /// <summary>Starts the thread. Once.</summary>
    /// <param name="report">Runs reports on the node thread, in the order of the calls.</param>
    public void Start(Action<Action<SnapshotLog, Instant>> report)
    {
        _writer = new SnapshotWriter(this, report);
        _thread.Start();
    }

    public bool Append(ReadOnlySpan<byte> lines)
    {
        _hasGap |= Volatile.Read(ref _pendingSize) + lines.Length > _pendingSizeMax;
        if (!_hasGap)
        {
            Interlocked.Add(ref _pendingSize, lines.Length);
            _thread.Add(new Change { Lines = lines.ToArray() });
        }

        return !_hasGap;
    }

    public void Replace(ByteBuffer content)
    {
        ByteBuffer taken = new();
        content.MoveTo(taken);
        _hasGap = false;
        _thread.Add(new Change { Content = taken });
    }

    public void Sync() => _thread.Add(new Change { Syncs = true });

    /// <summary>Waits until everything is written, or until the timeout. Any thread, once.</summary>
    /// <returns>False after the timeout.</returns>
    public bool Close(TimeSpan timeout) => _thread.Stop(timeout);

    /// <summary>Closes the file if <see cref="Start"/> was never called.</summary>
    public void Dispose() => _disk.Dispose();

    // One write has many lines. The metric divides its time between them.
    string? ISnapshotDisk.Append(ReadOnlySpan<byte> lines)
    {
        int count = lines.Count((byte)'\n');
        long start = Stopwatch.GetTimestamp();
        string? error = _disk.Append(lines);
        double milliseconds = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        for (int line = 0; line < count; line++)
        {
            Metrics.Add(Metric.SnapshotLine, milliseconds / count);
        }

        return error;
    }

    string? ISnapshotDisk.Replace(ReadOnlySpan<byte> content)
    {
        long start = Metrics.Start();
        string? error = _disk.Replace(content);
        Metrics.Stop(Metric.SnapshotCompaction, start);
        return error;
    }

    string? ISnapshotDisk.Sync() => _disk.Sync();

    bool ISnapshotDisk.IsInPlace() => _disk.IsInPlace();

    private Instant Handle(List<Change> changes)
    {
        changes.ForEach(change => Interlocked.Add(ref _pendingSize, -change.Lines?.Length ?? 0));
        using ByteBuffer lines = new();
        foreach (Change change in changes)
        {
            lines.Write(change.Lines);
            if (change.Content is { } content)
            {
                _writer!.Append(lines.Written);
                lines.Clear();
                _writer.Replace(content.Written);
                content.Dispose();
            }
        }

        _writer!.Append(lines.Written);

        // By the clock, because a busy node always has lines to write.
        if (MonotonicClock.Now >= _checkAt)
        {
            _writer.Check();
            _checkAt = MonotonicClock.Now + _checkInterval;
        }

        if (changes.Exists(static change => change.Syncs))
        {
            _writer.Sync();
        }

        if (_thread.IsLastBatch)
        {
            _disk.Dispose();
        }

        return _checkAt;
    }

    /// <summary>Lines to append, a new content, or the request to sync.</summary>
    private sealed class Change
    {
        public byte[]? Lines { get; init; }

        public ByteBuffer? Content { get; init; }

        public bool Syncs { get; init; }
    }
}

/// <summary>The snapshot file of an agent.</summary>
internal sealed class AgentSnapshot(SnapshotFile file, SnapshotLog log) : IDisposable
{
    private const string Prefix = "Failed to setup snapshot: failed to open snapshot: ";

    private static readonly TimeSpan _timeout =
        TimeSpan.FromMilliseconds(Limits.SnapshotCloseMillisecondsMax);

    /// <summary>The part of the node that writes it.</summary>
    public SnapshotLog Log { get; } = log;

    /// <returns>Null if none is configured.</returns>
    /// <exception cref="SerfException">See <see cref="StartStep.Node"/>.</exception>
    public static AgentSnapshot? Open(AgentOptions options, ILog log, IMetrics metrics)
    {
        string path = options.Get(Settings.SnapshotPath);
        if (path.Length == 0)
        {
            return null;
        }

        SnapshotDisk? disk = null;
        try
        {
            disk = SnapshotDisk.Open(path);
            SnapshotState state = disk.Read(new SnapshotReader(options.RejoinsAfterLeave, log));
            SnapshotFile file = new(disk) { Metrics = metrics };
            return new AgentSnapshot(file, new SnapshotLog(file, state, log));
        }
        catch (SerfException exception)
        {
            disk?.Dispose();
            throw Settings.SnapshotPath.Reject(Prefix + exception.Message);
        }
    }

    /// <summary>Checks whether the snapshot can be opened, without creating it.</summary>
    /// <exception cref="SerfException">See <see cref="StartStep.Node"/>.</exception>
    public static void Validate(AgentOptions options)
    {
        string path = options.Get(Settings.SnapshotPath);
        if (path.Length != 0 && SnapshotDisk.Probe(path) is { } reason)
        {
            throw Settings.SnapshotPath.Reject(Prefix + reason);
        }
    }

    public void Start(NodeLoop loop) => file.Start(report => loop.Post(now => report(Log, now)));

    /// <summary>Waits for the last lines. Any thread but the node's, while the loop still runs.</summary>
    public void Close(NodeLoop loop, ILog log)
    {
        if (!file.Close(_timeout))
        {
            log.Write(LogLevel.Err, "agent: The last snapshot lines have not been written to disk yet");
        }

        // The loop handles the last reports of the file's thread before it ends.
        using ManualResetEventSlim done = new(false);
        loop.Post(_ => done.Set());
        done.Wait();
    }

    /// <summary>Only if <see cref="Start"/> was never called.</summary>
    public void Dispose() => file.Dispose();
}
