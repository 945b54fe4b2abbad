namespace Serf.Simulation.Checkers;

/// <summary>
/// Queues stay bounded: at most one claim for each name ever heard of, and no more messages of the layer
/// above than its limit.
/// </summary>
internal sealed class QueueChecker(int nameCountMax, int queueDepthMax)
{
    /// <param name="renameCount">Each rename adds a name.</param>
    /// <returns>The reason the state is illegal, or null.</returns>
    public string? Observe(int claims, int intents, int events, int queries, int renameCount = 0)
    {
        if (claims > nameCountMax + renameCount)
        {
            return $"{claims} claims are queued about {nameCountMax + renameCount} names";
        }

        int longest = int.Max(intents, int.Max(events, queries));
        return longest > queueDepthMax ? $"{longest} messages are queued, the limit is {queueDepthMax}" : null;
    }
}
