using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Cluster.Tests.Handlers;

/// <summary>What a server does with signed events and jobs while a clock is wrong. Times are in seconds.</summary>
public sealed class ClockHoldTests
{
    private const long Hour = 3_600_000;

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private readonly Machine _sender;
    private readonly Machine _server;

    public ClockHoldTests()
    {
        (_sender, _server) = (_cluster.Add(), _cluster.Add());
        _server.Handlers.AddRange(["user:deploy=deploy", "one:mail=mail"]);
        _server.SignedNames.AddRange(["deploy", "mail"]);
        _cluster.Add();
        _cluster.Form(3);
        _cluster.Run(5);
    }

    private IEnumerable<int> Ran => _server.Runs.Select(static run => (int)run.Event.Payload![0]);

    [Theory]
    [InlineData("deploy", -2, 1800, false)]
    [InlineData("deploy", -2, 60, true)]
    [InlineData("deploy", 48, 300, false)]
    [InlineData("deploy", 48, 60, true)]
    [InlineData("deploy", 24, 60, true)]
    [InlineData("mail", 24, 60, false)]
    [InlineData("mail", -2, 300, false)]
    [InlineData("mail", 48, 300, false)]
    [InlineData("mail", 48, 60, true)]
    [Trait("Category", "Long")]
    public void A_wrong_clock_only_delays(string name, int hoursAhead, int seconds, bool restarts)
    {
        _server.ClockError = hoursAhead * Hour;
        Send(name, 1);
        Send(name, 2);
        if (restarts)
        {
            _cluster.Restart(_server.Agent!, isOrderly: true, downSeconds: 1);
        }

        _cluster.Run(seconds);
        Assert.Empty(Ran);

        _server.ClockError = 0;
        _cluster.Run(10);
        Assert.Equal([1, 2], name == "mail" ? Ran.Order() : Ran);
        Assert.All(_server.Runs, static run => Assert.Equal(1, run.Invocation.Attempt));
    }

    [Theory]
    [InlineData("deploy", 2)]
    [InlineData("deploy", -48)]
    [InlineData("mail", 2)]
    [InlineData("mail", -48)]
    public void What_a_wrong_clock_has_signed_does_not_hold_up_the_rest(string name, int hoursAhead)
    {
        Send(name, 1, hoursAhead * Hour);
        Send(name, 2, hoursAhead * Hour);
        Send(name, 3);
        _cluster.Run(25);

        Assert.Equal([3], Ran);
    }

    [Theory]
    [InlineData(-2)]
    [InlineData(48)]
    public void A_node_that_the_members_contradict_does_not_trust_a_signer_with_its_own_error(int hoursAhead)
    {
        _server.ClockError = hoursAhead * Hour;
        Send("deploy", 1);
        Send("deploy", 2, hoursAhead * Hour);
        _cluster.Run(120);
        Assert.Empty(Ran);

        _server.ClockError = 0;
        _cluster.Run(5);
        Assert.Equal(1, Ran.First());
    }

    [Theory]
    [InlineData(-2, 3610)]
    [InlineData(48, 610)]
    [Trait("Category", "Long")]
    public void An_event_waits_for_a_limited_time(int hoursAhead, int seconds)
    {
        _server.ClockError = hoursAhead * Hour;
        Send("deploy", 1);
        _cluster.Run(seconds);

        _server.ClockError = 0;
        Send("deploy", 2);
        _cluster.Run(5);
        Assert.Equal([2], Ran);
    }

    [Fact]
    public void A_kept_batch_passes_a_waiting_event_and_does_not_end_its_wait()
    {
        _server.Handlers[0] = "user:deploy,user:site=deploy";
        _cluster.Restart(_server.Agent!, isOrderly: true, downSeconds: 1);
        _cluster.Run(10);
        _server.ClockError = -10 * Hour;
        Send("deploy", 1);
        EventTarget batch = EventTarget.Of([], []).With(new KeepMark(KeepStep.Batch, 5));
        _server.Agent!.Send(
            batch.AddTo(ByteString.FromText("site")), [2], coalesce: false, static (_, error) => Assert.Null(error));
        _cluster.Run(60);
        Assert.Equal([2], Ran);

        _server.ClockError = 0;
        _cluster.Run(5);
        Assert.Equal([2, 1], Ran);
    }

    [Fact]
    public void A_job_that_was_taken_just_before_a_step_goes_back_without_an_attempt()
    {
        _cluster.Observers.Add(new StepAtFirstJob());
        Send("mail", 1);
        _cluster.Run(30);
        Assert.Empty(Ran);

        _server.ClockError = 0;
        _cluster.Run(10);
        Assert.Equal(1, Assert.Single(_server.Runs).Invocation.Attempt);
    }

    private void Send(string name, byte number, long signerError = 0)
    {
        SimAgent agent = _sender.Agent!;
        SignedContent content = new(SignedKind.Event, ByteString.FromText(name), Payload: [number]);
        Signature signature = SimSigner.Sign(content, agent.WallTime + signerError, TimeSpan.FromDays(1), SimSigner.Key);
        agent.Send(signature.AddTo(content.Name), content.Payload!, coalesce: false, static (_, error) => Assert.Null(error));
        _cluster.Run(1);
    }

    private sealed class StepAtFirstJob : AgentObserver
    {
        private bool _hasStepped;

        public override void OnJobGiven(SimAgent agent, Serf.Cluster.Handlers.HandlerInvocation invocation)
        {
            if (!_hasStepped)
            {
                (_hasStepped, agent.Machine.ClockError) = (true, -Hour);
            }
        }
    }
}
