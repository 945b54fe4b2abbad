using System;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Fixtures;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Results;

/// <summary>n0 asks n1 for its results, with and without a link between them.</summary>
public sealed class ResultRouterTests : IReportingStore, IResultSink
{
    private readonly ClusterWorld _world = new(seed: 1);
    private RunState? _state;
    private int _askedCount;
    private bool _isHeld;

    [Theory]
    [InlineData("2.0.0", "2.0.0", true)]
    [InlineData("1.24.0", "2.0.0", false)]
    [InlineData("2.0.0", "1.24.0", false)]
    public void Only_members_that_know_indirect_messages_take_part(string asked, string relay, bool isAnswered)
    {
        Start(ProgramRelease.Current, ProgramRelease.Parse(asked), ProgramRelease.Parse(relay));
        CutFrom(_world.Hosts[1]);

        Assert.Equal(isAnswered, Ask(seconds: 1));
    }

    [Theory]
    [InlineData("2.0.0", true)]
    [InlineData("1.24.0", false)]
    public void A_member_that_no_packet_reaches_is_asked_in_a_call(string release, bool isAnswered)
    {
        Start(ProgramRelease.Current, ProgramRelease.Parse(release));
        _world.Net.PacketPasses = (_, _) => false;

        Assert.Equal(isAnswered, Ask(seconds: 3));
    }

    [Fact]
    public void Only_one_call_is_open_for_a_request()
    {
        Start(count: 2);
        _world.Net.PacketPasses = (_, _) => false;
        _world.Run(5);
        _isHeld = true;

        _ = Ask(seconds: 2);
        Assert.Equal(1, _askedCount);
    }

    [Fact]
    public void A_relay_is_remembered_until_the_link_is_back()
    {
        Start(count: 3);
        CutFrom(_world.Hosts[1]);
        Assert.True(Ask(seconds: 1));
        Assert.True(Ask(seconds: 0.05));

        CutFrom();
        Assert.True(Ask(seconds: 0.05));
        _askedCount = 0;
        Assert.True(Ask(seconds: 1));
        Assert.Equal(1, _askedCount);
    }

    [Fact]
    public void A_lost_relay_is_replaced()
    {
        Start(count: 4);
        CutFrom(_world.Hosts[1], _world.Hosts[2]);
        Assert.True(Ask(seconds: 1));

        CutFrom(_world.Hosts[1], _world.Hosts[3]);
        Assert.True(Ask(seconds: 1));
    }

    [Theory]
    [InlineData("db00026e31" + "ca05030400406e30", 1)]
    [InlineData("db00026e39" + "ca05030400406e30", 0)]
    [InlineData("db01026e31" + "ca05030400406e30", 0)]
    [InlineData("db00026e30" + "db00026e31" + "ca05030400406e30", 0)]
    [InlineData("db00026e31", 0)]
    public void A_relay_forwards_a_request_once_and_only_to_a_member(string message, int askedCount)
    {
        Start(count: 3);

        _world.Hosts[2].Hear(Convert.FromHexString(message));
        _world.Run(1);

        Assert.Equal(askedCount, _askedCount);
    }

    void IHandlerResultStore.Report(EventId id, Action<EventReport> found)
    {
        _askedCount++;
        if (!_isHeld)
        {
            found(new EventReport(RunState.Ended, []));
        }
    }

    void IResultSink.Reported(ByteString node, EventReport report) => _state = report.State;

    void IResultSink.Ended() => Assert.NotNull(_state);

    private void Start(int count) => Start([.. Enumerable.Repeat(ProgramRelease.Current, count)]);

    private void Start(params ProgramRelease[] releases)
    {
        foreach (ProgramRelease release in releases)
        {
            SerfHost host = _world.Add($"n{_world.Hosts.Count}", ClusterWorld.Plain with { AnnouncedRelease = release });
            _ = _world.Hosts.Count > 1 ? host.Join(_world.Hosts.Take(1)) : 0;
        }

        (_world.Hosts[0].Runs, _world.Hosts[1].Runs) = (new NoResults(), this);
        _world.Run(5);
    }

    private void CutFrom(params SerfHost[] others) => _world.Net.PacketPasses = _world.Net.StreamPasses =
        (from, to) => from != _world.Hosts[0] || !Array.Exists(others, other => other == to);

    private bool Ask(double seconds)
    {
        _state = null;
        Assert.Null(_world.Hosts[0].Serf.BeginRunWatch(
            new EventId(1, 2), false, default, 0, TimeSpan.FromSeconds(seconds), this, _world.Now, ByteString.FromText("n1")));
        _world.Run(seconds);
        return _state == RunState.Ended;
    }

    private sealed class NoResults : IReportingStore
    {
        public void Report(EventId id, Action<EventReport> found) => found(new(RunState.NoHandler, []));
    }
}
