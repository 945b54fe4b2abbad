using System.Collections.Generic;
using Serf.Cluster.Events;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Events;

public sealed class EventBufferCopyTests
{
    [Fact]
    public void A_copy_is_recognised_but_not_replayed()
    {
        EventBuffer buffer = new(512, (1, 2));
        Assert.Equal(EventVerdict.New, buffer.Offer(1, "copy"u8, "x"u8, 3, out _, isCopy: true));
        Assert.Equal(EventVerdict.New, buffer.Offer(2, "copy"u8, "y"u8, 3, out _, isCopy: true));
        Assert.Equal(EventVerdict.New, buffer.Offer(2, "plain"u8, "z"u8, 3, out _));
        List<EventBucket?> replayed = [];

        buffer.CopyTo(replayed, from: 0, clock: 3);

        Assert.Equal("plain", $"{Assert.Single(Assert.Single(replayed)!.Entries).Name}");
        Assert.Equal(EventVerdict.Duplicate, buffer.Offer(1, "copy"u8, "x"u8, 3, out _));
    }

    [Fact]
    public void A_copy_counts_in_no_sum_because_no_peer_could_get_it()
    {
        EventBuffer with = new(512, (1, 2));
        EventBuffer without = new(512, (1, 2));
        _ = with.Offer(1, "copy"u8, "x"u8, 3, out _, isCopy: true);
        _ = with.Offer(2, "copy"u8, "y"u8, 3, out _, isCopy: true);
        _ = with.Offer(2, "event"u8, "z"u8, 3, out _);
        _ = without.Offer(2, "event"u8, "z"u8, 3, out _);

        Assert.Equal(0UL, with.SumOf(1));
        Assert.NotEqual(0UL, with.SumOf(2));
        Assert.Equal(without.SumOf(2), with.SumOf(2));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_withheld_event_counts_again_once_a_peer_has_sent_it(bool sharesTime)
    {
        EventBuffer with = new(512, (1, 2));
        EventBuffer without = new(512, (1, 2));
        if (sharesTime)
        {
            _ = with.Offer(1, "other"u8, "y"u8, 3, out _);
            _ = without.Offer(1, "other"u8, "y"u8, 3, out _);
        }

        _ = without.Offer(1, "event"u8, "x"u8, 3, out _);
        _ = with.Offer(1, "event"u8, "x"u8, 3, out _, isCopy: true);
        _ = with.Offer(1, "event"u8, "x"u8, 3, out _, isCopy: true);
        Assert.NotEqual(without.SumOf(1), with.SumOf(1));

        Assert.Equal(EventVerdict.Duplicate, with.Offer(1, "event"u8, "x"u8, 3, out _));

        Assert.Equal(without.SumOf(1), with.SumOf(1));
    }
}
