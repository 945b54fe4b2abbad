using System.Linq;
using Serf.Jobs.WorkQueue;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class WithdrawnTimesTests
{
    private readonly WithdrawnTimes _times = new();

    [Fact]
    public void Intervals_that_touch_become_one()
    {
        Assert.True(_times.Add(7, 9, sentUntil: 1));
        Assert.True(_times.Add(2, 4, sentUntil: 1));
        Assert.False(_times.Covers(2, 9));

        Assert.True(_times.Add(5, 6, sentUntil: 1));

        Assert.False(_times.Add(2, 9, sentUntil: 1));
        Assert.Equal((false, false), (_times.Covers(1, 1), _times.Covers(10, 10)));
    }

    [Fact]
    public void One_interval_too_many_closes_only_the_smallest_gap()
    {
        Enumerable.Range(1, 8).ToList().ForEach(number => _times.Add((ulong)number * 100, (ulong)number * 100, sentUntil: 1));

        _times.Add(503, 503, sentUntil: 1);

        Assert.True(_times.Covers(500, 503));
        Assert.False(_times.Overlaps(101, 199) || _times.Overlaps(504, 599));
    }
}
