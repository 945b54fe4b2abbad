using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>A handler that is too far behind: what is lost, and what is not.</summary>
public sealed class HandlerOverflowTests
{
    private readonly HandlerQueue _queue = new("true", depthMax: 4);
    private long _arrivalCount;

    public HandlerOverflowTests() => _queue.AddFilter(new EventFilter("*", default), rank: 0);

    [Fact]
    public void A_handler_that_sleeps_holds_up_nobody_and_its_loss_is_counted()
    {
        using HandlerFixture bed = new();
        bed.MakeFifo("started");
        bed.MakeFifo("held");
        bed.Configure("*=echo > @/started; cat @/held");
        bed.Runner.Invoke(HandlerFixture.User("first"));
        bed.ReadFifo("started");
        HandlerInvocation invocation = HandlerFixture.User("e", "payload");
        for (int index = 0; index < 100_000; index++)
        {
            bed.Runner.Invoke(invocation);
        }

        // The handler is held all the while: had one of these waited for it, this line would not be reached.
        Assert.Equal(100_000 - Limits.HandlerQueueDepthMax, bed.Runner.CountDropped());
        bed.Observer.WaitFor(
            lines => lines.Any(line => line.Contains("too far behind, events dropped: ")), "a report of the loss");

        // No other run begins when this one is let go.
        bed.Runner.Dispose();
        bed.WriteFifo("held", "");
    }

    [Fact]
    public void Events_that_never_reach_a_busy_thread_are_counted_and_logged()
    {
        using HandlerFixture bed = new();
        using ManualResetEventSlim released = new(false);
        bed.Configure("user=true");
        bed.Runner.Do(_ => released.Wait());
        HandlerInvocation invocation = HandlerFixture.User("e", new string('x', 1024 * 1024));
        for (int index = 0; index < 100; index++)
        {
            Assert.Equal(1, bed.Runner.Invoke(invocation));
        }

        released.Set();
        bed.Observer.WaitFor(
            lines => lines.Any(line => line.Contains("could not start in time, events dropped: ")), "a report of the loss");

        // The thread shows the number at the end of its turn.
        _ = bed.Runner.Ask();
        Assert.InRange(bed.Runner.DroppedCount, 100 - (Limits.HandlerQueueSizeMax >> 20), 99);
    }

    [Fact]
    public void Of_members_the_latest_state_is_kept_and_handed_over_when_there_is_room()
    {
        Fill();
        Assert.Equal(0, Accept(SerfEventKind.MemberJoin, "a", "b"));
        Assert.Equal(0, Accept(SerfEventKind.MemberJoin, "c"));
        Assert.Equal(1, Accept(SerfEventKind.MemberFailed, "b"));
        Assert.Equal(1, Accept(SerfEventKind.MemberUpdate, "c"));
        Assert.Equal(1, _queue.Accept(HandlerFixture.User("lost")).Lost);
        Assert.Equal(3, _queue.LostCount);

        Assert.Equal(["user"], Take(1));

        // There is room, but what comes now must not overtake what is kept.
        Assert.Equal(0, Accept(SerfEventKind.MemberLeave, "d"));
        Assert.Equal(["user", "user", "user", "member-failed b", "member-leave d", "member-join a c"], Take(6));
        Assert.Equal(0, _queue.WaitingCount);

        // All is as it was before.
        Assert.Equal(0, Accept(SerfEventKind.MemberJoin, "e"));
        Assert.Equal(["member-join e"], Take(1));
    }

    [Fact]
    public void Only_members_that_the_handler_asked_for_are_kept()
    {
        _queue.BeginChange();
        _queue.AddFilter(new EventFilter("user", default), rank: 0);
        _queue.AddFilter(new EventFilter("member-failed", default), rank: 1);
        Fill();
        Accept(SerfEventKind.MemberJoin, "a");
        Accept(SerfEventKind.MemberFailed, "b");
        Assert.Equal(["user", "user", "user", "user", "member-failed b"], Take(5));
        Assert.Equal(0, _queue.WaitingCount);
    }

    [Fact]
    public void What_is_kept_is_bounded_and_what_is_beyond_is_counted()
    {
        Fill();
        for (int number = 0; number < Limits.LateMemberCountMax + 10; number++)
        {
            Accept(SerfEventKind.MemberJoin, "n" + number);
        }

        Assert.Equal(10, _queue.LostCount);
        Take(4);
        MemberEvent kept = Assert.IsType<MemberEvent>(_queue.Take().Event);
        Assert.Equal(Limits.LateMemberCountMax, kept.Members.Count);
    }

    [Fact]
    public void A_handler_that_was_removed_is_still_given_the_latest_state()
    {
        Fill();
        Accept(SerfEventKind.MemberFailed, "a");
        _queue.Filters.Clear();
        Assert.Equal(["user", "user", "user", "user", "member-failed a"], Take(5));
    }

    private void Fill()
    {
        for (int index = 0; index < 4; index++)
        {
            Assert.Equal(0, Accept(HandlerFixture.User("e")).Lost);
        }
    }

    private int Accept(SerfEventKind kind, params string[] names) => Accept(HandlerFixture.Invocation(
        new MemberEvent(kind, [.. names.Select(name => new MemberInfo(
            ByteString.FromText(name), default, Tags.Empty, MemberStatus.Alive, default))]))).Lost;

    private (int Runs, int Lost) Accept(HandlerInvocation invocation) =>
        _queue.Accept(invocation with { Arrival = new(0, ++_arrivalCount) });

    private List<string> Take(int count) => [.. Enumerable.Range(0, count).Select(_ => _queue.Take().Event)
        .Select(serfEvent => serfEvent is MemberEvent changed
            ? changed + " " + string.Join(' ', changed.Members.Select(member => member.Name))
            : serfEvent.Kind.Label())];
}
