using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Serf.Simulation.Handlers;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Handlers;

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

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_skip_reports_the_retry_that_it_drops(bool keepsOrder)
    {
        using HandlerCheckpoint checkpoint =
            new SimCheckpoints(static () => null, static () => false).Create(new HandlerKey("user", "true"));
        StoredEventQueue stored = new(new Host(), checkpoint, next: 0, TimeSpan.FromSeconds(1));
        HandlerQueue queue = new("true", depthMax: 8) { Source = stored };
        queue.BeginChange();
        queue.AddFilter(HandlerRule.Parse("user=true")[0].Filter, rank: 0);
        stored.Open([], isWorker: false);
        stored.Fill([At(0), At(1)], next: 2, end: 2, keepsOrder);
        HandlerInvocation first = stored.Begin();
        Assert.False(stored.End(first, new RunOutcome("exit status 1"), new(3, keepsOrder, TimeSpan.Zero)));
        List<HandlerInvocation> dropped = [];

        Assert.Equal(2, queue.Skip(end: 2, dropped));

        Assert.Equal((first.Event, 2), (Assert.Single(dropped).Event, dropped[0].Attempt));
    }

    [Fact]
    public void An_event_runs_again_until_the_third_crash_of_its_client()
    {
        using HandlerCheckpoint checkpoint =
            new SimCheckpoints(static () => null, static () => false).Create(new HandlerKey("user", "true"));
        StoredEventQueue stored = new(new Host(), checkpoint, next: 0, TimeSpan.FromSeconds(1));
        stored.Filters.Add(new("user", default));
        stored.Open([], isWorker: true);
        stored.Fill([At(0)], next: 1, end: 1, keepsOrder: true);

        Assert.Equal([false, false, true], [Crash(), Crash(), Crash()]);

        bool Crash() => stored.End(stored.Begin(), RunOutcome.Disconnected, new(0, KeepsOrder: true, TimeSpan.Zero));
    }

    private static HandlerInvocation At(ulong position) => new(
        new UserEvent(position + 1, ByteString.FromText("deploy"), null, coalesce: false)
        {
            Position = position,
            Delivery = DeliveryKind.Handlers,
        },
        default,
        Tags.Empty);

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
