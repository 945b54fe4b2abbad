using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Host;

namespace Serf.Agent.Files;

/// <summary>
/// Runs work that waits for the disk, in order, so that the caller does not wait. Each file has a worker of its
/// own, so a slow one delays no other. The thread exists only while there is work. Any thread.
/// </summary>
/// <param name="name">The name of the thread.</param>
/// <param name="idleMilliseconds">How long the thread waits for more work before it ends.</param>
internal sealed class DiskWorker(string name, int idleMilliseconds = 1000)
{
    private const int StackSize = 256 * 1024;

    private readonly BatchQueue<Action> _waiting = new(int.MaxValue);

    // Orders the addition of work and the thread's decision to end.
    private readonly Lock _gate = new();
    private volatile bool _isRunning;

    /// <summary>The caller limits how much work waits.</summary>
    public void Run(Action work)
    {
        lock (_gate)
        {
            _waiting.Add(work);
            if (_isRunning)
            {
                return;
            }

            _isRunning = true;
        }

        try
        {
            new Thread(() => Work(idleMilliseconds), StackSize) { IsBackground = true, Name = name }.Start();
        }
        catch (OutOfMemoryException)
        {
            // The process limit is reached. Waiting for the disk is better than exiting.
            Work(0);
        }
    }

    /// <summary>Waits until the work so far is done, for a limited time.</summary>
    public void Finish(int millisecondsMax)
    {
        if (_isRunning)
        {
            // Not disposed, because the thread may set it after the timeout.
            ManualResetEventSlim done = new(false);
            Run(done.Set);
            _ = done.Wait(millisecondsMax);
        }
    }

    private void Work(int waitMilliseconds)
    {
        while (_waiting.Await(waitMilliseconds) || !TryEnd())
        {
            List<Action> batch = _waiting.Take()!;
            batch.ForEach(static work => work());
            batch.Clear();
        }
    }

    private bool TryEnd()
    {
        lock (_gate)
        {
            _isRunning = _waiting.Await(0);
            return !_isRunning;
        }
    }
}
