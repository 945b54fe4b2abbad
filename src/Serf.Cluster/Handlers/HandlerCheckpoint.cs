using System;
using System.Collections.Generic;

namespace Serf.Cluster.Handlers;

/// <summary>The progress of one handler in the event store, and the file that keeps it.</summary>
internal abstract class HandlerCheckpoint(HandlerKey key) : IDisposable
{
    /// <summary>The next <see cref="Save"/> writes a new key to the file.</summary>
    public HandlerKey Key { get; set; } = key;

    /// <summary>The handler is no longer configured.</summary>
    public bool IsRemoved { get; set; }

    /// <summary>The handler has saved it since its last sync began, for a run or another change of its own.</summary>
    public bool IsBusy { get; set; }

    /// <summary>The last error of this file that the log has got; null for none.</summary>
    public string? ReportedError { get; set; }

    public HandlerProgress Progress { get; } = new();

    /// <summary>Writes the state if it has changed.</summary>
    /// <returns>Null, or the reason why the file was not written.</returns>
    public abstract string? Save();

    /// <summary>
    /// Makes everything written so far survive a power failure. May be called from any thread; blocks on the
    /// disk.
    /// </summary>
    /// <returns>Null, or the reason why the sync failed.</returns>
    public abstract string? Sync();

    /// <summary>Opens the file again if it was deleted.</summary>
    public abstract void Restore();

    public abstract void Dispose();
}

/// <summary>All files with the progress of handlers.</summary>
internal interface IHandlerCheckpoints
{
    HandlerCheckpoint Create(HandlerKey key);

    /// <summary>
    /// Opens the file of a handler. If only its command or only its filters have changed, the handler resumes
    /// where the old handler stopped.
    /// </summary>
    /// <param name="configured">The keys of all configured handlers.</param>
    /// <returns>The stored progress. It is empty for a new handler, and if the file cannot be opened, which
    /// is logged.</returns>
    byte[] Open(HandlerCheckpoint checkpoint, IReadOnlyCollection<HandlerKey> configured);

    /// <summary>
    /// Sets the files of removed handlers aside. A removed handler resumes from its file if it is configured
    /// again, but no other handler inherits the file.
    /// </summary>
    void SetAside(IReadOnlyCollection<HandlerKey> configured);
}
