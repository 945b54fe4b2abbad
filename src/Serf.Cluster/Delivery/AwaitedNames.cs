using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Delivery;

/// <summary>
/// The coalescing timers of the names for which a client waits (<c>docs/event-handlers.md#coalescing</c>). The first
/// event of a quiet name is due at once. Its followers are merged as usual, but no other name delays them.
/// </summary>
internal sealed class AwaitedNames(TimeSpan coalescePeriod, TimeSpan quiescentPeriod)
{
    // Further names share the timer of the plain events.
    private const int CountMax = 256;

    private readonly List<NameTimer> _timers = [];

    public Instant Deadline { get; private set; } = Instant.Never;

    /// <returns>A newer event of the same name that has just been delivered; null for none.</returns>
    public UserEvent? FindNewer(UserEvent userEvent) =>
        Find(userEvent)?.Delivered is { } last && last.LamportTime > userEvent.LamportTime ? last : null;

    /// <param name="isFirst">No other event of its name is held, or none has come lately.</param>
    /// <returns>False if too many names have a timer.</returns>
    public bool TrySchedule(UserEvent userEvent, bool isFirst, Instant now)
    {
        if (Find(userEvent) is not { } timer)
        {
            if (_timers.Count == CountMax)
            {
                return false;
            }

            _timers.Add(timer = new NameTimer(userEvent.MergeName) { LatestAt = isFirst ? now : Instant.Never });
        }

        timer.LatestAt = Instant.Min(timer.LatestAt, now + coalescePeriod);
        timer.DueAt = Instant.Min(timer.LatestAt, now + quiescentPeriod);
        Deadline = Instant.Min(Deadline, timer.DueAt);
        return true;
    }

    /// <param name="release">Delivers the held events of a name, and returns one of them; null for none.</param>
    public void Advance(Func<ByteString, UserEvent?> release, Instant now)
    {
        foreach (NameTimer timer in _timers.FindAll(one => one.DueAt <= now && one.LatestAt != Instant.Never))
        {
            (timer.LatestAt, timer.DueAt) = (Instant.Never, now + quiescentPeriod);
            timer.Delivered = release(timer.Name) ?? timer.Delivered;
        }

        // These names are quiet again.
        _timers.RemoveAll(timer => timer.DueAt <= now);
        Deadline = Instant.Never;
        _timers.ForEach(timer => Deadline = Instant.Min(Deadline, timer.DueAt));
    }

    private NameTimer? Find(UserEvent userEvent)
    {
        foreach (NameTimer timer in _timers)
        {
            if (timer.Name == userEvent.MergeName)
            {
                return timer;
            }
        }

        return null;
    }

    private sealed class NameTimer(ByteString name)
    {
        public ByteString Name => name;

        public Instant DueAt { get; set; }

        /// <summary>The end of the coalesce period; <see cref="Instant.Never"/> if no awaited event is held.</summary>
        public Instant LatestAt { get; set; }

        public UserEvent? Delivered { get; set; }
    }
}
