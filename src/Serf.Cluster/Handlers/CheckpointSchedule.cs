using System;
using System.Collections.Generic;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Syncs the checkpoints of handlers after events and runs (<c>docs/protocol/event-store.md#handler-progress</c>). Each
/// event moves the checkpoint of every handler, also of those that it does not concern.
/// </summary>
internal sealed class CheckpointSchedule(HandlerTable table, IHandlerObserver observer, IHandlerHost host)
{
    // A round syncs the event store, which asks for the next round. Without a pause, they would occupy the disk.
    private const int IntervalMilliseconds = 1000;

    private long _nextAt;
    private long _wantedAt = long.MaxValue;
    private bool _isSyncingIdle;

    /// <summary>The event store has synced new records.</summary>
    public void OnStoreSynced() => _wantedAt = Math.Min(_wantedAt, host.Now);

    /// <summary>A run has ended. After a long run or in a backlog, no event asks for its round.</summary>
    public void OnRunEnded() => _wantedAt = Math.Min(_wantedAt, host.Now + IntervalMilliseconds);

    /// <returns>When to call this again; <see cref="long.MaxValue"/> for never.</returns>
    public long Advance()
    {
        if (Math.Max(_wantedAt, _nextAt) <= host.Now)
        {
            _wantedAt = long.MaxValue;
            _nextAt = host.Now + IntervalMilliseconds;
            BeginRound();
        }

        return Math.Max(_wantedAt, _nextAt);
    }

    private void BeginRound()
    {
        List<HandlerCheckpoint> all = table.AllCheckpoints();
        List<HandlerCheckpoint> busy = all.FindAll(static one => one.IsBusy);
        List<HandlerCheckpoint> idle = all.FindAll(static one => !one.IsBusy);
        table.SaveForSync(all);

        // Rounds must not pile up on a slow disk. A later one makes up for this one.
        if (_isSyncingIdle)
        {
            idle.Clear();
            _wantedAt = host.Now;
        }

        if (busy.Count + idle.Count == 0)
        {
            return;
        }

        _isSyncingIdle |= idle.Count > 0;
        observer.RunOnDisk(() =>
        {
            // Busy handlers go on writing. Only this thread keeps their files from passing the synced events.
            busy.ForEach(table.Sync);
            if (idle.Count > 0)
            {
                observer.RunInBackground(() => SyncIdle(idle));
            }
        });
    }

    private void SyncIdle(List<HandlerCheckpoint> idle)
    {
        idle.ForEach(table.Sync);
        host.Post(() => _isSyncingIdle = false);
    }
}
