using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Jobs.Alarms;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Simulation.Agents;
using Xunit;
using static Serf.Fixtures.DelayScenario;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>A job that was accepted is not dropped without a word (<c>docs/jobs.md#limits</c>).</summary>
public sealed class AcceptedJobTests
{
    private readonly DelayScenario _mail = new();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Only_an_ephemeral_node_refuses_jobs_while_it_holds_the_only_copy(bool isEphemeral)
    {
        _mail.Sender.Lifetime = isEphemeral ? NodeLifetime.Ephemeral : NodeLifetime.Lasting;
        _mail.Form();
        _mail.Cluster.Isolate([_mail.Sender.Slot], seconds: 40);
        _mail.Run(30);

        EventRejection? rejection = _mail.TrySend(_mail.Order(0)).Rejection;
        _mail.Send(new EventOrder(ByteString.FromText("news"), null));
        _mail.Run(90);
        _mail.Send(0);
        _mail.Run(5);

        Assert.Equal(isEphemeral ? EventRejectionKind.Overload : null, rejection?.Kind);
        Assert.Equal(isEphemeral ? RpcErrorKind.Overload : RpcErrorKind.None, RpcErrors.KindOf(rejection?.Text ?? ""));
        Assert.Equal(isEphemeral ? 1 : 2, _mail.Runs.Count);
    }

    [Theory]
    [InlineData(true, 2, "no other member has confirmed that it stores 2 jobs of this ephemeral node")]
    [InlineData(true, 0, null)]
    [InlineData(false, 2, null)]
    public void An_ephemeral_node_knows_whether_it_stops_with_jobs(bool isCutOff, int jobCount, string? expected)
    {
        _mail.Sender.Lifetime = NodeLifetime.Ephemeral;
        _mail.Form();
        _mail.Cluster.Isolate([_mail.Sender.Slot], seconds: isCutOff ? 100 : 0);
        for (int count = 0; count < jobCount; count++)
        {
            _mail.Send(_mail.Order(Target(0, _mail.Third)));
        }

        _mail.Sender.Agent!.Enter(node => node.FinishWork(TimeSpan.FromSeconds(20), static _ => { }, _mail.Now));
        _mail.Run(25);

        Assert.Equal(expected, _mail.Sender.Agent.Host.Serf.Jobs.StrandedWork(_mail.Now));
    }

    [Fact]
    public void Every_node_has_an_alarm_while_one_has_different_commands_for_a_queue()
    {
        _mail.Form();

        _mail.Worker.Agent!.Enter(node => node.Jobs.WorkQueue.SetShared([Queue], _mail.Now));
        _mail.Run(2);
        Assert.All(_mail.Cluster.Agents, agent => Assert.Equal(
            $"Queue mail: different commands share its jobs on {_mail.Worker.Name}", Assert.Single(AlarmsOn(agent)).Text));

        _mail.Worker.Agent.Enter(node => node.Jobs.WorkQueue.SetShared([], _mail.Now));
        _mail.Run(2);
        Assert.All(_mail.Cluster.Agents, agent => Assert.Empty(AlarmsOn(agent)));
    }

    [Fact]
    public void A_list_goes_on_after_a_job()
    {
        _mail.Program = static run => run.Failure = SimRun.ExitFailure;
        _mail.Form();
        List<EventId> ids = [_mail.Send(0).Receipt.Id, _mail.Send(0).Receipt.Id, _mail.Send(0).Receipt.Id];
        _mail.Run(120);

        List<JobInfo> rest = _mail.Third.Agent!.Host.Serf.Jobs.Queues.List(Queue, phase: null, countMax: 1, after: ids[0]);

        Assert.Equal(ids[1], Assert.Single(rest).Id);
    }

    private static List<Alarm> AlarmsOn(SimAgent agent) => QueueAlarms.Of(agent.Host.Serf.Jobs.WorkQueue.Conditions.List(agent.Now));
}
