using System;
using System.Diagnostics;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Cluster.Snapshot;
using Serf.Host;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.State;

/// <summary>
/// Writes a snapshot on a dedicated thread, so that the node thread does not wait for the disk. The queue of
/// lines is bounded, and losses are reported.
/// </summary>
internal sealed class SnapshotFile : ISnapshotStore, IDisposable
{
    /// <summary>Lines waiting for a disk that has stalled: minutes of heavy traffic.</summary>
    private const int SnapshotPendingSizeMax = 4 * 1024 * 1024;

    // Interval of checks whether the file still has its name.
    private const int CheckMilliseconds = 2000;

    // A monitor, because a semaphore spins before it sleeps, which costs an idle node more at each check.
    private readonly object _gate = new();
    private readonly SnapshotDisk _disk;
    private readonly Thread _thread;
    private readonly int _pendingSizeMax;

    // Written in this order: lines for the current content, a new content, lines that follow it.
    private ByteBuffer _lines = new();
    private ByteBuffer? _content;
    private ByteBuffer _later = new();
    private bool _hasWork;
    private bool _mustSync;
    private bool _isClosing;
    private bool _hasGap;
    private Action<Action<SnapshotLog, Instant>>? _report;

    // Used by the thread only.
    private bool _keepsNothing;
    private bool _isMissing;

    /// <param name="disk">This object owns it.</param>
    /// <param name="pendingSizeMax">Limit of the waiting lines in bytes.</param>
    public SnapshotFile(SnapshotDisk disk, int pendingSizeMax = SnapshotPendingSizeMax)
    {
        _disk = disk;
        _pendingSizeMax = pendingSizeMax;
        _thread = new Thread(Run) { Name = "snapshot", IsBackground = true };
    }

    /// <summary>Receives the duration of writes, on the writer's thread.</summary>
    public IMetrics Metrics { get; init; } = NoMetrics.Instance;

    /// <summary>Starts the thread. Once.</summary>
    /// <param name="report">Runs reports on the node thread, in the order of the calls.</param>
    public void Start(Action<Action<SnapshotLog, Instant>> report)
    {
        _report = report;
        _thread.Start();
    }

    public bool Append(ReadOnlySpan<byte> lines)
    {
        lock (_gate)
        {
            _hasGap |= _lines.Length + _later.Length + lines.Length > _pendingSizeMax;
            if (_hasGap)
            {
                return false;
            }

            (_content is null ? _lines : _later).Write(lines);
            Wake();
        }

        return true;
    }

    public void Replace(ByteBuffer content)
    {
        lock (_gate)
        {
            Invariant.Holds(_content is null);
            _content = new ByteBuffer();
            content.MoveTo(_content);
            _hasGap = false;
            Wake();
        }
    }

    public void Sync()
    {
        lock (_gate)
        {
            _mustSync = true;
            Wake();
        }
    }

    /// <summary>Waits until everything is written, or until the timeout. Any thread, once.</summary>
    /// <returns>False after the timeout.</returns>
    public bool Close(TimeSpan timeout)
    {
        lock (_gate)
        {
            _isClosing = true;
            Wake();
        }

        return !_thread.IsAlive || _thread.Join(timeout);
    }

    /// <summary>Closes the file if <see cref="Start"/> was never called.</summary>
    public void Dispose() => _disk.Dispose();

    // Under the gate.
    private void Wake()
    {
        _hasWork = true;
        Monitor.Pulse(_gate);
    }

    private void Run()
    {
        bool isClosing = false;
        long checkAt = Environment.TickCount64 + CheckMilliseconds;
        while (!isClosing)
        {
            ByteBuffer lines;
            ByteBuffer? content;
            ByteBuffer later;
            bool mustSync;
            lock (_gate)
            {
                long left = checkAt - Environment.TickCount64;
                if (!_hasWork && left > 0)
                {
                    _ = Monitor.Wait(_gate, (int)Math.Min(left, CheckMilliseconds));
                }

                _hasWork = false;
                (lines, content, later, mustSync) = (_lines, _content, _later, _mustSync);
                (_lines, _content, _later, _mustSync) = (new(), null, new(), false);
                isClosing = _isClosing;
            }

            WriteLines(lines);
            WriteContent(content);
            WriteLines(later);

            // By the clock, because a busy node always has lines to write.
            if (Environment.TickCount64 >= checkAt)
            {
                Check();
                checkAt = Environment.TickCount64 + CheckMilliseconds;
            }

            if (mustSync && !_keepsNothing && _disk.Sync() is { } error)
            {
                Lose(error, 0);
            }
        }

        _disk.Dispose();
    }

    private void WriteLines(ByteBuffer lines)
    {
        if (lines.Length > 0)
        {
            if (_keepsNothing)
            {
                Lose("an earlier failure", lines.Written.Count((byte)'\n'));
            }
            else
            {
                WriteToDisk(lines.Written);
            }
        }

        lines.Dispose();
    }

    // One write has many lines. The metric divides its time between them.
    private void WriteToDisk(ReadOnlySpan<byte> lines)
    {
        int count = lines.Count((byte)'\n');
        long start = Stopwatch.GetTimestamp();
        string? error = _disk.Append(lines);
        double milliseconds = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        for (int line = 0; line < count; line++)
        {
            Metrics.Add(Metric.SnapshotLine, milliseconds / count);
        }

        if (error is not null)
        {
            Lose(error, count);
        }
    }

    private void WriteContent(ByteBuffer? content)
    {
        if (content is null)
        {
            return;
        }

        long start = Metrics.Start();
        string? error = _disk.Replace(content.Written);
        Metrics.Stop(Metric.SnapshotCompaction, start);
        content.Dispose();
        if (error is null)
        {
            _keepsNothing = false;
            _isMissing = false;
            _report!(static (log, _) => log.Replaced());
        }
        else
        {
            _report!((log, now) => log.ReplaceFailed(error, now));
        }
    }

    private void Lose(string reason, long lineCount)
    {
        _keepsNothing = true;
        _report!((log, now) => log.AppendFailed(reason, lineCount, now));
    }

    private void Check()
    {
        if (!_isMissing && !_disk.IsInPlace())
        {
            _isMissing = true;
            _report!(static (log, now) => log.WentMissing(now));
        }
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
            SnapshotState state = disk.Read(new SnapshotReader(options.Get(Settings.RejoinAfterLeave), log));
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
