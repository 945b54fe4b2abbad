using Serf.Native;

namespace Cache;

/// <summary>Handles the evictions of other instances, and an operator's <c>serf event -wait evict KEY</c>.</summary>
internal sealed class EvictHandler(ItemCache cache) : IClusterEventHandler
{
    public ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel)
    {
        // A gap stands for lost events, which may have named any key.
        string key = received.IsGap ? ItemCache.AllKeys : received.Text.Split(' ')[0];
        if (key != ItemCache.AllKeys && !Database.IsKey(key))
        {
            throw new ArgumentException("The payload must be a key or *.");
        }

        cache.Evict(key);
        return ValueTask.CompletedTask;
    }
}
