using System.Collections.Generic;
using Serf.Cli.Watch;
using Xunit;

namespace Serf.Tests.Cli.Watch;

public sealed class WatchPublisherTests
{
    private readonly List<string> _given = [];
    private readonly WatchPublisher _outlet;
    private bool _fails;
    private long _now;

    public WatchPublisherTests() => _outlet = new WatchPublisher(
        list =>
        {
            _given.Add(list);
            return !_fails;
        },
        () => _now);

    [Fact]
    public void Each_new_list_is_given_once()
    {
        _outlet.Advance();
        Offer(0, "a");
        Offer(0, "a");
        Offer(100_000, "a");
        Offer(100_000, "b");
        Assert.Equal(["a", "b"], _given);
    }

    [Fact]
    public void A_list_that_was_not_taken_is_given_again_at_growing_intervals()
    {
        _fails = true;
        List<long> times = [];
        for (long now = 0; now <= 200_000; now += 500)
        {
            int count = _given.Count;
            Offer(now, "a");
            if (_given.Count > count)
            {
                times.Add(now / 1000);
            }
        }

        Assert.Equal([0, 1, 3, 7, 15, 31, 63, 123, 183], times);
    }

    [Fact]
    public void After_a_failure_only_the_newest_list_counts()
    {
        _fails = true;
        Offer(0, "a");
        Offer(200, "b");
        _fails = false;
        Offer(2200, "b");
        Offer(100_000, "b");
        Assert.Equal(["a", "b", "b"], _given);
    }

    private void Offer(long now, string list)
    {
        _now = now;
        _outlet.Offer(list);
        _outlet.Advance();
    }
}
