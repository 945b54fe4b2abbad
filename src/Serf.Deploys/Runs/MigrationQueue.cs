using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Deploys.Runs;

/// <summary>
/// The migrations (<c>-before</c>) that run on this node, and those that wait for an earlier one of their name
/// (<c>docs/protocol/run.md#migrations</c>). Clients wait for the migrations that they see, but two that look at the
/// same instant see none.
/// </summary>
internal sealed class MigrationQueue
{
    // Oldest first.
    private readonly List<Entry> _entries = [];

    public bool IsEmpty => _entries.Count == 0;

    /// <summary>When the first wait times out; <see cref="long.MaxValue"/> for never.</summary>
    public long Deadline
    {
        get
        {
            long deadline = long.MaxValue;
            foreach (Entry entry in _entries)
            {
                deadline = Math.Min(deadline, entry.WaitsUntil ?? long.MaxValue);
            }

            return deadline;
        }
    }

    /// <summary>Takes note of a command that is ready to start.</summary>
    /// <returns>The migration that it must wait for; null if it may start.</returns>
    public CommandRun? Add(CommandRun run, long now, long wallTime)
    {
        if (BeforeFilter.NameIn(run.Event) is not { } name)
        {
            return null;
        }

        CommandRun? ahead = BeforeFilter.Overlaps(run.Event) ? null : _entries.Find(one => one.Name == name)?.Run;

        // Its client gives up after the timeout, and no command may start after its signature has expired.
        long timeout = run.Event.Command!.TimeoutSeconds * TimeSpan.MillisecondsPerSecond;
        long limit = now + Math.Min(timeout, run.Event.Signature!.ExpiresAt - wallTime);
        _entries.Add(new(run, name) { WaitsUntil = ahead is null ? null : limit });
        return ahead;
    }

    /// <returns>False if the command is no migration, or was never ready to start.</returns>
    public bool Remove(CommandRun run) => _entries.RemoveAll(one => one.Run == run) > 0;

    public bool IsWaiting(CommandRun run) => _entries.Exists(one => one.Run == run && one.IsWaiting);

    public CommandRun? FindWaiting() => _entries.Find(static one => one.IsWaiting)?.Run;

    public CommandRun? FindOverdue(long now) => _entries.Find(one => one.WaitsUntil <= now)?.Run;

    /// <returns>The oldest migration that no longer has to wait, and now counts as running; null for none.</returns>
    public CommandRun? TakeNext()
    {
        Entry? next = _entries.Find(one => one.IsWaiting && !IsRunning(one.Name));
        next?.WaitsUntil = null;
        return next?.Run;
    }

    private bool IsRunning(ByteString name) => _entries.Exists(one => one.Name == name && !one.IsWaiting);

    private sealed class Entry(CommandRun run, ByteString name)
    {
        public CommandRun Run => run;

        public ByteString Name => name;

        /// <summary>By <see cref="IHandlerHost.Now"/>; null while it runs.</summary>
        public long? WaitsUntil { get; set; }

        public bool IsWaiting => WaitsUntil is not null;
    }
}
