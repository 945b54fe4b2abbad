using System;
using System.Collections.Concurrent;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native.Front;

namespace Serf.Native.Client;

/// <summary>
/// Makes missed events wait in the agent's store until the subscriptions have room. A subscription that nobody reads
/// delays the others only once, and then overflows.
/// </summary>
internal sealed class ReplayPace(ClusterFeed feed)
{
    private const double PauseShare = 0.75;
    private const double ResumeShare = 0.5;

    // A reader that takes no event for 10 seconds is not waited for.
    private const int IdlePollCountMax = 500;
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);

    private readonly ConcurrentDictionary<EventQueue, bool> _stalled = [];

    public bool MustPause => FindFuller(PauseShare) is not null;

    /// <summary>The client has caught up.</summary>
    public void Reset()
    {
        if (!_stalled.IsEmpty)
        {
            _stalled.Clear();
        }
    }

    /// <param name="connection">The wait also ends with it.</param>
    public async Task WaitAsync(AgentConnection connection)
    {
        int idleCount = 0;
        while (!connection.Closed.IsCompleted && FindFuller(ResumeShare) is { } queue)
        {
            double share = queue.UsedShare;
            await Task.Delay(_pollInterval, CancellationToken.None).ConfigureAwait(false);
            idleCount = queue.UsedShare < share ? 0 : idleCount + 1;
            if (idleCount == IdlePollCountMax)
            {
                (_stalled[queue], idleCount) = (true, 0);
            }
        }
    }

    private EventQueue? FindFuller(double share)
    {
        foreach (EventQueue queue in feed.Queues)
        {
            if (queue.UsedShare > share && !_stalled.ContainsKey(queue))
            {
                return queue;
            }
        }

        return null;
    }
}
