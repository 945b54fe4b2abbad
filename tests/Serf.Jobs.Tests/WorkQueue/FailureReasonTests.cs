using System;
using Serf.Cluster;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>Every node learns why a job has failed, in whichever order it hears of the job and its failure.</summary>
public sealed class FailureReasonTests
{
    private const string Reason = "exit status 1: no such photo";

    private static readonly ByteString _queue = ByteString.FromText("q");

    private static readonly JobState _failed = new(1, JobPhase.Failed, Node: 7, At: 1000)
    {
        RunCount = 1,
        FailureCount = 1,
        Reason = ByteString.FromText(Reason),
    };

    private readonly ClusterWorld _world = new(1);
    private readonly MemoryDirectory _store = new();
    private readonly SerfHost _sender;
    private readonly SerfHost _member;
    private readonly EventId _id;

    // Only the sender has the job.
    public FailureReasonTests()
    {
        _sender = _world.Add("sender", store: new MemoryDirectory());
        _member = _world.Add("member", store: _store);
        _member.Join([_sender]);
        _world.Run(10);
        Assert.Null(_sender.Serf.Jobs.Queues.Create(_queue, _world.Now));
        _world.Run(10);

        SetConnected(false);
        _sender.BeginEvent("q", "photo");
        _world.Run(0.1);
        _id = Assert.Single(_sender.Serf.Jobs.Queues.ListWaiting(_queue));
        Assert.Null(_member.Serf.Jobs.Queues.Find(_id));
    }

    [Fact]
    public void A_state_that_comes_before_its_job_needs_no_other_member()
    {
        Hear(_member, "sender"u8, _failed);

        SetConnected(true);
        _world.Run(30);

        AssertHasReason(_member);
    }

    [Fact]
    public void A_node_that_restarts_between_the_failure_and_the_job_fetches_the_reason()
    {
        Hear(_sender, "member"u8, _failed);
        Hear(_member, "sender"u8, _failed);
        _world.Run(2);
        _world.Kill(_member);
        _world.Run(60);

        SetConnected(true);
        SerfHost restarted = _world.Add("member", address: _member.Address, store: _store);
        restarted.Join([_sender]);
        _world.Run(30);

        AssertHasReason(restarted);
    }

    [Fact]
    public void A_placeholder_of_an_earlier_release_is_replaced_and_replaces_nothing()
    {
        SetConnected(true);
        _world.Run(30);
        JobState placeholder = _failed with { FailureCount = 0, Reason = default };
        Hear(_member, "sender"u8, placeholder);
        Hear(_sender, "member"u8, _failed);
        Hear(_sender, "member"u8, placeholder);

        _world.Run(30);

        AssertHasReason(_sender);
        AssertHasReason(_member);
    }

    private void SetConnected(bool isConnected) =>
        _world.Net.PacketPasses = _world.Net.StreamPasses = (_, _) => isConnected;

    private void Hear(SerfHost host, ReadOnlySpan<byte> from, JobState state)
    {
        using ByteBuffer bytes = new();
        new JobUpdates(Token: 0, [new JobUpdate(_id, null, state)]).Write(from, bytes);
        host.Hear(bytes.Written);
    }

    private static void AssertHasReason(SerfHost host)
    {
        JobInfo job = Assert.Single(host.Serf.Jobs.Queues.List(_queue, JobPhase.Failed, 10));
        Assert.Equal(Reason, job.State.Reason.ToString());
        host.Serf.Verify();
    }
}
