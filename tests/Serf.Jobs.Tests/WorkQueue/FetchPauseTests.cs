using System;
using System.Collections.Generic;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class FetchPauseTests
{
    [Fact]
    public void Fetches_that_bring_nothing_become_rare_but_never_end_and_a_gain_ends_the_pauses()
    {
        FetchPause pause = new();
        Instant now = default;
        List<double> seconds = [];
        for (int count = 0; count < 100; count++)
        {
            pause.Record(hasGained: false, now);
            seconds.Add((pause.Until - now).TotalSeconds);
            now = pause.Until;
        }

        Assert.Equal([0, 0, 5, 10, 20], seconds[..5]);
        Assert.Equal(TimeSpan.FromMinutes(10).TotalSeconds, seconds[^1]);
        pause.Record(hasGained: true, now);
        pause.Record(hasGained: false, now);
        Assert.Equal(now, pause.Until);
    }
}
