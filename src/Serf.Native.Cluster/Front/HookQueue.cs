using System;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Threading;
using System.Threading.Tasks;
using Serf.Primitives.Diagnostics;

namespace Serf.Native.Front;

/// <summary>Passes log lines and metrics from any thread to the hooks, without waiting for them.</summary>
internal sealed class HookQueue : ILog, IMetrics, IThreadPoolWorkItem
{
    /// <summary>Lines that wait for a slow logger. As many samples may wait.</summary>
    public const int CountMax = 4096;

    private readonly ClusterHooks _hooks;
    private readonly ConcurrentQueue<(LogLevel Level, string Text, Exception? Error)> _lines = new();
    private readonly ConcurrentQueue<(Metric Metric, double Value)> _samples = new();

    // By metric: the sum of a counter or the last value of a gauge since the last delivery; NaN for none.
    private readonly double[] _values = new double[Metric.All.Count];
    private int _lineCount;
    private int _sampleCount;
    private int _lostLineCount;

    // Additions since the work item last looked. The one that makes it 1 queues the work item.
    private int _signalCount;
    private TaskCompletionSource? _flushed;

    public HookQueue(ClusterHooks hooks)
    {
        _hooks = hooks;
        Array.Fill(_values, double.NaN);
    }

    public void Write(LogLevel level, string text) => Write(level, text, null);

    public void Write(LogLevel level, string text, Exception? error)
    {
        if (_hooks.Log is null || level < _hooks.LogLevelMin)
        {
            return;
        }

        if (TryReserve(ref _lineCount))
        {
            _lines.Enqueue((level, text, error));
        }
        else
        {
            Interlocked.Increment(ref _lostLineCount);
        }

        Signal();
    }

    public void Add(Metric metric, double value)
    {
        if (_hooks.Measure is null)
        {
            return;
        }

        if (metric.Kind != MetricKind.Sample)
        {
            lock (_values)
            {
                ref double kept = ref _values[metric.Index];
                kept = metric.Kind == MetricKind.Gauge || double.IsNaN(kept) ? value : kept + value;
            }
        }
        else if (TryReserve(ref _sampleCount))
        {
            _samples.Enqueue((metric, value));
        }

        Signal();
    }

    // Peers choose the names, so there is no limit to their number.
    public void Add(Metric metric, ReadOnlySpan<byte> name, double value)
    {
    }

    public long Start() => _hooks.Measure is null ? 0 : Stopwatch.GetTimestamp();

    public void Stop(Metric metric, long start)
    {
        if (start != 0)
        {
            Add(metric, Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }
    }

    /// <summary>Completes when the hooks have received everything so far. One caller at a time.</summary>
    public Task FlushAsync()
    {
        TaskCompletionSource flushed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Volatile.Write(ref _flushed, flushed);
        Signal();
        return flushed.Task;
    }

    void IThreadPoolWorkItem.Execute()
    {
        int seen = Volatile.Read(ref _signalCount);
        TaskCompletionSource? flushed = Interlocked.Exchange(ref _flushed, null);
        PassLines();
        PassMetrics();
        flushed?.SetResult();
        if (Interlocked.Add(ref _signalCount, -seen) != 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private static bool TryReserve(ref int count)
    {
        bool hasRoom = Interlocked.Increment(ref count) <= CountMax;
        if (!hasRoom)
        {
            Interlocked.Decrement(ref count);
        }

        return hasRoom;
    }

    private void Signal()
    {
        // Far below an overflow, and above zero until the work item has looked again.
        const int Plenty = 1 << 30;
        if (Volatile.Read(ref _signalCount) < Plenty && Interlocked.Increment(ref _signalCount) == 1)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private void PassLines()
    {
        for (int left = CountMax; left > 0 && _lines.TryDequeue(out (LogLevel, string, Exception?) line); left--)
        {
            Interlocked.Decrement(ref _lineCount);
            Log(line.Item1, line.Item2, line.Item3);
        }

        if (Interlocked.Exchange(ref _lostLineCount, 0) is > 0 and int lost)
        {
            Log(LogLevel.Warn, $"serf: {lost} log lines were dropped, because the logger is too slow", null);
        }
    }

    private void PassMetrics()
    {
        for (int left = CountMax; left > 0 && _samples.TryDequeue(out (Metric Metric, double Value) sample); left--)
        {
            Interlocked.Decrement(ref _sampleCount);
            Measure(sample.Metric, sample.Value);
        }

        Span<double> values = stackalloc double[_values.Length];
        lock (_values)
        {
            _values.CopyTo(values);
            Array.Fill(_values, double.NaN);
        }

        for (int index = 0; index < values.Length; index++)
        {
            if (!double.IsNaN(values[index]))
            {
                Measure(Metric.All[index], values[index]);
            }
        }
    }

    private void Log(LogLevel level, string text, Exception? error)
    {
        try
        {
            _hooks.Log!(level, text, error);
        }
        catch (Exception)
        {
            // It would end the process, and there is no other place to report it.
        }
    }

    private void Measure(Metric metric, double value)
    {
        try
        {
            _hooks.Measure!(metric, value);
        }
        catch (Exception exception)
        {
            Write(LogLevel.Debug, "serf: A listener of metrics has failed", exception);
        }
    }
}
