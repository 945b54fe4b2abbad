using System;
using System.Collections.Generic;
using Serf.Host;
using Serf.Primitives;

namespace Serf.Agent.Files;

/// <summary>
/// The <see cref="WorkerThread{T}"/> of a file that is rarely written. Each file has its own, so a slow one
/// delays no other. The thread exists only while there is work. Any thread.
/// </summary>
/// <param name="name">The name of the thread.</param>
/// <param name="idleMilliseconds">How long the thread waits for more work before it ends.</param>
internal sealed class DiskWorker(string name, int idleMilliseconds = 1000)
{
    private readonly WorkerThread<Action> _thread = new(name, RunAll)
    {
        IdleTimeout = TimeSpan.FromMilliseconds(idleMilliseconds),
        StackSize = 256 * 1024,
    };

    /// <summary>The caller limits how much work waits.</summary>
    public void Run(Action work) => _thread.Add(work);

    /// <summary>Waits until the work so far is done, for a limited time.</summary>
    public void Finish(int millisecondsMax) => _ = _thread.Flush(TimeSpan.FromMilliseconds(millisecondsMax));

    private static Instant RunAll(List<Action> batch)
    {
        batch.ForEach(static work => work());
        return Instant.Never;
    }
}
