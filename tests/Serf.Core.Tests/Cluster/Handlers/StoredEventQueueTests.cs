using System;
using Serf.Cluster.Handlers;
using Serf.Simulation.Handlers;
using Xunit;

namespace Serf.Core.Tests.Cluster.Handlers;

public sealed class StoredEventQueueTests
{
    [Fact]
    public void A_retry_stays_owed_if_a_power_failure_takes_later_events_but_not_the_progress()
    {
        // The kernel has written the progress back by itself, and not the events from position 5 on.
        HandlerProgress before = new();
        foreach (ulong position in (ulong[])[3, 6])
        {
            before.Take(position);
            before.Begin(position);
            before.Wait(position);
        }

        byte[] file = new byte[HandlerProgress.StoredSize];
        before.Write(file);
        using HandlerCheckpoint checkpoint =
            new SimCheckpoints(static () => null, static () => false).Create(new HandlerKey("user", "true"));
        StoredEventQueue queue = new(new Host(), checkpoint, next: 5, TimeSpan.FromSeconds(1));

        queue.Open(file, isWorker: false);

        Assert.Equal([3UL], checkpoint.Progress.Open.Keys);
        Assert.Equal((3UL, 5UL), (queue.Cursor, checkpoint.Progress.Next));
    }

    private sealed class Host : IHandlerHost
    {
        public long Now => 0;

        public long WallTime => 0;

        public bool IsEnding => false;

        public string TimeText(long moment) => "";

        public void Start(HandlerQueue queue, HandlerInvocation invocation) => throw new NotSupportedException();

        public IOrphanedHandler? FindOrphan(int process, ulong start, bool isWorker) => null;

        public void Post(Action work) => work();
    }
}
