using System;
using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;
using Serf.Swim.Requests;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Requests;

public sealed class RequestPolicyTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));

    public RequestPolicyTests()
    {
        _ = (_cluster.Add(), _cluster.Add(), _cluster.Add());
        _cluster.World.Network.Shape(slot: 2, rate: 1e6, TimeSpan.FromMilliseconds(800));
        _cluster.Form(3);
        _cluster.Run(30);
    }

    private RequestPolicy Policy => _cluster.Machines[0].Agent!.Host.Serf.Swim.Requests;

    private NodeAddress Near => _cluster.Machines[1].Address;

    private NodeAddress Distant => _cluster.Machines[2].Address;

    private Instant Now => _cluster.World.Now;

    [Fact]
    public void The_estimate_follows_the_formulas_of_RFC_6298()
    {
        RoundTripEstimator estimate = default;
        estimate.Add(TimeSpan.FromMilliseconds(100));
        Assert.Equal(300, estimate.Timeout(TimeSpan.Zero).TotalMilliseconds);

        estimate.Add(TimeSpan.FromMilliseconds(180));
        Assert.Equal((110, 340), (estimate.Smoothed.TotalMilliseconds, estimate.Timeout(TimeSpan.Zero).TotalMilliseconds));
    }

    [Fact]
    public void Each_peer_has_a_timeout_of_its_own_that_backs_off()
    {
        Assert.InRange(Policy.TimeoutOf(Near).TotalMilliseconds, 20, 30);
        Assert.InRange(Policy.TimeoutOf(Distant).TotalMilliseconds, 820, 900);
        Assert.Equal(4 * Policy.RetryDelay(Near, attempt: 0), Policy.RetryDelay(Near, attempt: 2));
        Assert.Equal(Policy.TimeoutOf(Distant), Policy.RetryDelay(Distant, attempt: 5, isUrgent: true));
    }

    [Fact]
    public void A_distant_member_is_not_probed_over_TCP()
    {
        long before = _cluster.World.Network.DialCount;
        _cluster.Run(30);

        // One state exchange of each node.
        Assert.InRange(_cluster.World.Network.DialCount - before, 0, 3);
        Assert.False(Policy.IsSilent(Distant, Now));
    }

    [Fact]
    public void A_distant_member_that_only_TCP_reaches_is_not_suspected()
    {
        foreach (int slot in (int[])[0, 1])
        {
            _cluster.World.Network.Reject(slot, 2, Instant.Never, Rejected.Packets | Rejected.OnTheWay);
            _cluster.World.Network.Reject(2, slot, Instant.Never, Rejected.Packets | Rejected.OnTheWay);
        }

        int suspicionCount = 0;
        _cluster.World.Log += (_, _, text) => suspicionCount += text.Contains("Suspect n", StringComparison.Ordinal) ? 1 : 0;
        _cluster.Run(60);

        Assert.Equal(0, suspicionCount);
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public void A_peer_is_silent_while_packets_are_dropped_in_either_direction(int from, int to)
    {
        _cluster.World.Network.Reject(from, to, Now + TimeSpan.FromSeconds(15), Rejected.Packets | Rejected.OnTheWay);
        _cluster.Run(14);
        Assert.True(Policy.IsSilent(Near, Now));

        _cluster.Run(10);
        Assert.False(Policy.IsSilent(Near, Now));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_member_that_returns_is_silent_only_if_TCP_alone_has_reached_it_before(bool hadOnlyTcp)
    {
        // No ack ends the silence before the member is back.
        foreach (int slot in (int[])[0, 2])
        {
            _cluster.World.Network.Reject(1, slot, Instant.Never, Rejected.Packets | Rejected.OnTheWay);
        }

        _cluster.Run(hadOnlyTcp ? 10 : 0);
        _cluster.Isolate([1], seconds: 40);
        _cluster.Run(39);
        Assert.True(Policy.IsSilent(Near, Now));
        bool? isSilent = null;
        _cluster.World.Log += (host, _, text) =>
        {
            if (host.Slot == 0 && text.Contains("EventMemberJoin: n1", StringComparison.Ordinal))
            {
                isSilent ??= Policy.IsSilent(Near, Now);
            }
        };

        _cluster.RunUntil(() => isSilent is null ? "the member does not return" : null);

        Assert.Equal(hadOnlyTcp, isSilent);
    }

    [Fact]
    public void Retries_and_connections_share_a_budget_that_shrinks_when_timers_run_late()
    {
        int calmCount = CountRetries();
        Assert.False(Policy.MayDial(Now));
        Assert.True(Policy.MaySend(attempt: 0, Now));

        _cluster.Run(30);
        for (int count = 0; count < 3; count++)
        {
            _cluster.Machines[0].Agent!.Host.Serf.Swim.RecordLag(TimeSpan.FromSeconds(2), Now);
        }

        Assert.InRange(CountRetries(), 1, calmCount / 10);
    }

    private int CountRetries() => Enumerable.Range(0, 100_000).Count(_ => Policy.MaySend(attempt: 1, Now));
}
