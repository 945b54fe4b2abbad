using System.ComponentModel;
using Microsoft.Extensions.Caching.Hybrid;
using Serf.Native;

namespace Cache;

/// <summary>The items in this instance's memory. It must not be used with a distributed second level.</summary>
internal sealed class ItemCache(HybridCache cache, Database database, ISerfCluster cluster)
{
    public const string EventName = "evict";
    public const string AllKeys = "*";

    // HybridCache keeps the result of a load that began before an eviction. So evictions are counted, and an entry
    // records the count from before its load. Keys share counters, which bounds the memory.
    private readonly long[] _evictions = new long[4096];

    public async ValueTask<string?> GetAsync(string key, CancellationToken cancel)
    {
        // An instance that is alone receives no evictions.
        if (cluster.State != ClusterState.Joined
            || !cluster.Members.Any(member => member.State == MemberState.Alive && member.Name != cluster.Name))
        {
            return await database.ReadAsync(key, cancel);
        }

        long evictions = Volatile.Read(ref CounterOf(key));
        while (true)
        {
            Entry entry = await cache.GetOrCreateAsync(key, key, LoadAsync, cancellationToken: cancel);
            if (entry.Evictions >= evictions)
            {
                return entry.Value;
            }

            await cache.RemoveAsync(key, cancel);
        }
    }

    /// <summary>Makes the next read on this instance load the item again.</summary>
    public void Evict(string key)
    {
        if (key != AllKeys)
        {
            Interlocked.Increment(ref CounterOf(key));
            return;
        }

        foreach (ref long counter in _evictions.AsSpan())
        {
            Interlocked.Increment(ref counter);
        }
    }

    /// <summary>Call it after a write. It takes no request's token, because it must outlast the request.</summary>
    public ValueTask EvictEverywhereAsync(string key)
    {
        Evict(key);

        // Equal events that two nodes send at the same time would count as one.
        return cluster.PublishAsync(EventName, $"{key} {Guid.NewGuid():N}");
    }

    private async ValueTask<Entry> LoadAsync(string key, CancellationToken cancel)
    {
        long evictions = Volatile.Read(ref CounterOf(key));
        return new Entry(await database.ReadAsync(key, cancel), evictions);
    }

    private ref long CounterOf(string key) => ref _evictions[(uint)key.GetHashCode() % _evictions.Length];

    [ImmutableObject(true)]
    internal sealed record Entry(string? Value, long Evictions);
}
