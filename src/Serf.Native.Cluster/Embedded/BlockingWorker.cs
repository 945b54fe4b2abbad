using System;
using System.Collections.Generic;
using System.Threading;

namespace Serf.Native.Embedded;

/// <summary>
/// Runs work that blocks, in order, without the thread pool. Its thread exists only while there is work. Any thread.
/// </summary>
/// <param name="failed">Receives the exceptions of the work.</param>
internal sealed class BlockingWorker(string name, Action<Exception> failed)
{
    private static readonly TimeSpan _idleTimeout = TimeSpan.FromSeconds(2);

    private readonly Queue<Action> _work = new();
    private bool _isRunning;

    /// <summary>The caller limits how much work waits.</summary>
    public void Run(Action work)
    {
        lock (_work)
        {
            if (!_isRunning)
            {
                new Thread(RunAll) { Name = name, IsBackground = true }.UnsafeStart();
                _isRunning = true;
            }

            _work.Enqueue(work);
            Monitor.Pulse(_work);
        }
    }

    private void RunAll()
    {
        while (Take() is { } work)
        {
            try
            {
                work();
            }
            catch (Exception exception)
            {
                failed(exception);
            }
        }
    }

    private Action? Take()
    {
        lock (_work)
        {
            _ = _work.Count > 0 || Monitor.Wait(_work, _idleTimeout);
            _isRunning = _work.TryDequeue(out Action? work);
            return work;
        }
    }
}
