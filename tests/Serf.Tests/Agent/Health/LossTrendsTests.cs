using System;
using System.Collections.Generic;
using Serf.Agent.Health;
using Serf.Cluster.Health;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Health;

public sealed class LossTrendsTests
{
    private readonly LossTrends _trends = new();

    [Fact]
    public void Lost_events_count_for_ten_minutes_after_the_last()
    {
        _trends.RecordLostEvents(0, 0, At(0));
        Assert.Empty(Kinds(0));

        _trends.RecordLostEvents(3, 0, At(1));
        _trends.RecordLostEvents(3, 0, At(9));

        Assert.Equal([Alarm.EventsLost], Kinds(10));
        Assert.Empty(Kinds(11));
    }

    [Fact]
    public void Lost_events_count_until_all_have_arrived()
    {
        _trends.RecordLostEvents(3, 2, At(1));
        Assert.Equal([Alarm.EventsLost], Kinds(1));

        _trends.RecordLostEvents(3, 3, At(2));
        Assert.Empty(Kinds(2));

        _trends.RecordLostEvents(4, 3, At(3));
        Assert.Equal([Alarm.EventsLost], Kinds(3));
    }

    [Fact]
    public void Lost_pings_count_from_the_second_bad_window_until_a_good_one()
    {
        _trends.RecordPings(300, 200);
        Assert.Empty(Kinds(0));

        _trends.RecordPings(600, 231);
        Assert.Equal([Alarm.PingsLost], Kinds(0));

        _trends.RecordPings(900, 261);
        Assert.Empty(Kinds(0));
    }

    private static Instant At(int minutes) => default(Instant) + TimeSpan.FromMinutes(minutes);

    private List<string> Kinds(int minutes)
    {
        List<NodeFault> faults = [];
        _trends.AddTo(faults, At(minutes));
        return faults.ConvertAll(fault => fault.Kind);
    }
}
