using System;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>A member that the sender lists when it confirms an event runs it, or the wait does not succeed.</summary>
public sealed class JoinDuringWriteTests
{
    private static readonly ByteString _deploy = ByteString.FromText("deploy");

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private EventId? _confirmed;

    public JoinDuringWriteTests()
    {
        for (int count = 0; count < 3; count++)
        {
            _cluster.Add().Handlers.Add("user:deploy=deploy");
        }

        _cluster.Form(2);
        _cluster.Run(3);
        Sender.Store!.Stall(TimeSpan.FromSeconds(10));
        Sender.Send(_deploy, [1], coalesce: false, (id, _) => _confirmed = id);
    }

    private SimAgent Sender => _cluster.Machines[0].Agent!;

    private Machine Newcomer => _cluster.Machines[2];

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_node_that_joins_while_the_sender_writes_an_event_runs_it(int peer)
    {
        _cluster.Machines[1].Join([Sender.Machine]);
        _cluster.Run(1);

        JoinThrough(peer);
        EventOutcome outcome = Wait();

        Assert.Equal(_confirmed, Assert.Single(Newcomer.Runs).Event.Id);
        Assert.Equal((OutcomeVerdict.Success, 3), (outcome.Verdict, outcome.SucceededCount));
    }

    [Fact]
    public void The_wait_fails_if_the_node_begins_after_another_event_of_the_same_time()
    {
        _cluster.Machines[1].Agent!.Send(_deploy, [2], coalesce: false, static (_, _) => { });
        _cluster.Run(2);

        JoinThrough(peer: 0);
        EventOutcome outcome = Wait();

        Assert.Empty(Newcomer.Runs);
        Assert.Equal((OutcomeVerdict.TooFew, NodeOutcome.Unknown), (outcome.Verdict, outcome.Of(Newcomer.Name)));
    }

    private void JoinThrough(int peer)
    {
        Newcomer.Start(expectsPeers: true);
        Newcomer.Join([_cluster.Machines[peer]]);
        _cluster.RunUntil(
            () => Sender.Host.StatusOf(Newcomer.Agent!.Host.Name) == MemberStatus.Alive ? null : "it is not listed");
        Assert.Null(_confirmed);
    }

    private EventOutcome Wait()
    {
        _cluster.RunUntil(() => _confirmed is null ? "the event is not confirmed" : null);
        Client client = new();
        Sender.Enter(node => node.BeginRunWatch(
            _confirmed!.Value, follows: true, default, outputSizeMax: 0, TimeSpan.FromMinutes(5), client, Sender.Now));
        _cluster.RunUntil(() => client.IsEnded ? null : "the wait does not end");
        return client.Outcome;
    }

    private sealed class Client : IResultSink
    {
        public EventOutcome Outcome { get; } = new(Expectation.All);

        public bool IsEnded { get; private set; }

        public void Reported(ByteString node, EventReport report) => Outcome.Add(node.ToString(), report);

        public void Ended() => IsEnded = true;
    }
}
