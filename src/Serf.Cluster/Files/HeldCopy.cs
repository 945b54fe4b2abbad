using System;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>A holder's attempts to fetch the files with one ID, and the pauses between them.</summary>
internal sealed class HeldCopy(NodeContext node, FileExchange files, ByteString id)
{
    // After a fetch that has failed, as when no live member has the files or this node has no room.
    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(10), TimeSpan.FromHours(1));

    // A copy must not take the room back while the deploy for which it was dropped goes on.
    private static readonly TimeSpan _pauseAfterDrop = TimeSpan.FromHours(1);

    private readonly KeptFetch _fetch = new(node, files);
    private int _failureCount;

    public static TimeSpan ShortestPause => _backoff.DelayAfter(0);

    public ByteString Id => id;

    public bool IsRunning => _fetch.IsRunning;

    public Instant BegunAt { get; private set; }

    public Instant FailedAt { get; private set; } = Instant.LongAgo;

    /// <summary>The holder begins no fetch before this time.</summary>
    public Instant RetryAt => Instant.Max(
        FailedAt + _backoff.DelayAfter(Math.Max(_failureCount - 1, 0)), files.SpareDroppedAt + _pauseAfterDrop);

    /// <inheritdoc cref="KeptFetch.Begin" path="/param"/>
    public void Fetch(UserEvent userEvent, Action<string?, Instant> onEnded, Instant now, bool isForHandover = false)
    {
        BegunAt = now;
        _fetch.Begin(userEvent, End, isForHandover);

        void End(string? error, Instant at)
        {
            if (error is not null)
            {
                _failureCount++;
                FailedAt = at;
            }

            onEnded(error, at);
        }
    }

    public void Cancel() => _fetch.Cancel();
}
