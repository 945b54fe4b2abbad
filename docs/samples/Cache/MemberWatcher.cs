using Serf.Native;

namespace Cache;

/// <summary>Evicts everything when evictions may have been missed, or never sent.</summary>
internal sealed class MemberWatcher(ISerfCluster cluster, ItemCache cache) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        HashSet<string> known = [cluster.Name];
        await foreach (MemberList members in cluster.WatchMembersAsync(stoppingToken))
        {
            HashSet<string> alive = [.. members.Where(m => m.State == MemberState.Alive).Select(m => m.Name)];
            if (!known.IsSupersetOf(alive))
            {
                // A member that was frozen or cut off has missed evictions, and may not know it. And if this instance
                // has just restarted, it may have died after a write, too briefly for the others to notice.
                await EvictEverywhereAsync(stoppingToken);
            }
            else if (!known.SetEquals(alive))
            {
                // A member may have died between a write and its eviction.
                cache.Evict(ItemCache.AllKeys);
            }

            known = alive;
        }
    }

    private async Task EvictEverywhereAsync(CancellationToken stoppingToken)
    {
        while (true)
        {
            try
            {
                await cache.EvictEverywhereAsync(ItemCache.AllKeys);
                return;
            }
            catch (ClusterException) when (cluster.State != ClusterState.Stopped)
            {
                // With "Serf:Agent", the agent may be restarting.
                await Task.Delay(TimeSpan.FromSeconds(1), stoppingToken);
            }
        }
    }
}
