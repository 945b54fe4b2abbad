using System;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Spaces out the fetches of waiting events that bring nothing. Summaries also differ while events arrive or expire,
/// and for ever if the copies have no room. The fetches never end, because a member may return with old events.
/// </summary>
internal sealed class FetchPause
{
    private const int PromptCountMax = 3;

    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(5), TimeSpan.FromMinutes(10));

    private int _fruitlessCount;

    /// <summary>No fetch begins before this.</summary>
    public Instant Until { get; private set; } = Instant.LongAgo;

    public void Record(bool hasGained, Instant now)
    {
        _fruitlessCount = hasGained ? 0 : _fruitlessCount + 1;
        Until = _fruitlessCount < PromptCountMax ? now : now + _backoff.DelayAfter(_fruitlessCount - PromptCountMax);
    }
}
