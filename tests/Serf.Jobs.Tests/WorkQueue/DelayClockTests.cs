using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Rpc.Protocol;
using Serf.Simulation.Agents;
using Xunit;
using static Serf.Fixtures.DelayScenario;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>The live members outvote a wrong clock (<c>docs/protocol/queue.md#wrong-clocks</c>).</summary>
public sealed class DelayClockTests
{
    private readonly DelayScenario _mail = new();

    [Theory]
    [InlineData(1, "1h0m0s ahead of")]
    [InlineData(-1, "1h0m0s behind")]
    public void An_outvoted_sender_refuses_until_its_clock_is_corrected(int hoursAhead, string text)
    {
        _mail.Form();

        _mail.Sender.ClockError = hoursAhead * Hour;
        EventRejection? rejection = _mail.TrySend(_mail.Order(20)).Rejection;
        _mail.Sender.ClockError = 0;

        Assert.StartsWith($"{JobDelay.RejectionPrefix}this node's clock is {text} those", rejection?.Text);
        Assert.Equal(EventRejectionKind.Unfit, rejection?.Kind);
        _mail.AssertPunctual(_mail.Send(20));
        Assert.Single(_mail.Runs);
    }

    [Fact]
    public void A_new_sender_compares_its_clock_before_it_sends()
    {
        _mail.Form();
        Machine sidecar = _mail.Cluster.Add();
        sidecar.ClockError = -Hour;
        _mail.Cluster.Start(sidecar);

        Assert.Contains("1h0m0s behind", _mail.TrySend(_mail.Order(20), sidecar).Rejection?.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_sender_that_restarts_alone_refuses_until_it_has_met_a_member()
    {
        _mail.Form();
        _mail.KillAll();
        _mail.Cluster.Start(_mail.Sender);

        Assert.Equal(EventRejectionKind.Overload, _mail.TrySend(_mail.Order(20)).Rejection?.Kind);

        _mail.StartAll();
        _mail.Run(10);
        _mail.AssertPunctual(_mail.Send(20));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(-1, false)]
    public void An_outvoted_worker_starts_no_delayed_job_and_says_why(int hoursAhead, bool restarts)
    {
        List<string> lines = [];
        _mail.Form();
        _mail.Cluster.World.Log = (_, _, line) => lines.Add(line);
        SentJob job = _mail.Send(20);
        _mail.Worker.ClockError = hoursAhead * Hour;
        if (restarts)
        {
            _mail.KillAll();
            _mail.StartAll();
        }

        _mail.Run(40);
        IJobQueues queues = _mail.Worker.Agent!.Host.Serf.Jobs.Queues;
        Assert.Equal(
            "a worker whose clock the members confirm",
            queues.WithWaits(queues.ListDelayed(Queue, 1), _mail.Now)[0].WaitsFor);
        Assert.Single(lines, static line => line.Contains("no delayed job starts here", StringComparison.Ordinal));
        _mail.AssertPunctual(_mail.Send(0));
        Assert.Empty(_mail.StartsOf(job));

        _mail.Worker.ClockError = 0;
        _mail.Run(2);
        Assert.Single(_mail.StartsOf(job));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void A_right_worker_is_on_time_beside_a_wrong_one(int hoursAhead)
    {
        _mail.Third.Handlers.Add("one:mail=work");
        _mail.Form();
        List<SentJob> jobs = [.. Enumerable.Range(0, 8).Select(_ => _mail.Send(20))];

        _mail.Third.ClockError = hoursAhead * Hour;

        jobs.ForEach(job => _mail.AssertPunctual(job));
        Assert.Empty(_mail.Third.Runs);
    }

    [Fact]
    public void A_job_that_a_lone_fast_clock_has_opened_waits_again_when_the_members_return()
    {
        _mail.Form();
        _mail.Worker.Handlers.Clear();
        _mail.Worker.Agent!.Reload();
        SentJob job = _mail.Send(200);
        _mail.Run(1);
        _mail.Cluster.Isolate([_mail.Worker.Slot], seconds: 40);
        _mail.Worker.ClockError = Hour;
        _mail.Run(30);
        Assert.Equal(1, SummaryOn(_mail.Worker).WaitingCount);
        _mail.Run(70);

        _mail.Worker.Handlers.Add("one:mail=work");
        _mail.Worker.Agent!.Reload();
        _mail.Run(20);
        _mail.Worker.ClockError = 0;

        _mail.AssertPunctual(job, slack: 2);
    }

    [Fact]
    public void A_fast_worker_that_is_cut_off_stays_outvoted_until_its_clock_is_set()
    {
        _mail.Worker.ClockError = Hour;
        _mail.Form();
        SentJob job = _mail.Send(200);
        _mail.Run(10);
        _mail.Cluster.Isolate([_mail.Worker.Slot], seconds: 300);

        _mail.Run(150);
        Assert.Empty(_mail.Runs);
        _mail.Worker.ClockError = 0;

        _mail.AssertPunctual(job);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void A_wrong_sender_still_refuses_after_the_others_have_died_one_by_one(int hoursAhead)
    {
        _mail.Sender.ClockError = hoursAhead * Hour;
        _mail.Form();
        _mail.Run(10);
        foreach (Machine other in (Machine[])[_mail.Worker, _mail.Third])
        {
            other.Agent!.Kill(isPowerLost: true);
            _mail.Run(30);

            Assert.Equal(EventRejectionKind.Unfit, _mail.TrySend(_mail.Order(20)).Rejection?.Kind);
        }
    }

    [Fact]
    public void A_right_clock_is_confirmed_once_the_slow_one_of_two_has_died()
    {
        _mail.Sender.ClockError = -Hour;
        _mail.Cluster.Form(2);
        _mail.Run(10);
        Assert.NotNull(_mail.TrySend(_mail.Order(20), _mail.Worker).Rejection);

        _mail.Sender.Agent!.Kill(isPowerLost: true);
        _mail.Run(90);

        Assert.Null(_mail.TrySend(_mail.Order(20), _mail.Worker).Rejection);
    }

    [Theory]
    [InlineData(2400, true)]
    [InlineData(2600, false)]
    public void A_slow_sender_and_a_fast_worker_make_no_job_five_seconds_early(int error, bool isAccepted)
    {
        _mail.Cluster.Add();
        _mail.Cluster.Add();
        _mail.Sender.ClockError = -error;
        _mail.Worker.ClockError = error;
        _mail.Form();

        SentJob job = _mail.TrySend(_mail.Order(20));
        _mail.Run(30);

        Assert.Equal(isAccepted ? [15] : [], _mail.StartsOf(job).Select(Math.Floor));
        Assert.Equal(isAccepted, job.Rejection is null);
    }

    [Fact]
    public void Of_two_clocks_the_earlier_one_counts()
    {
        _mail.Sender.Handlers.Add("one:mail=work");
        _mail.Worker.ClockError = Hour;
        _mail.Cluster.Form(2);
        _mail.Run(5);

        Assert.Contains("ahead of", _mail.TrySend(_mail.Order(20), _mail.Worker).Rejection?.Text, StringComparison.Ordinal);
        _mail.AssertPunctual(_mail.Send(20));
        Assert.Empty(_mail.Worker.Runs);
    }

    [Theory]
    [InlineData(1, true)]
    [InlineData(-1, true)]
    [InlineData(1, false)]
    public void An_outvoted_clock_shortens_no_pause_before_a_retry(int hoursAhead, bool failsThere)
    {
        const string Handler = "one:mail,retries:5,backoff:10m-6h=work";
        DelayScenario mail = new(Handler);
        mail.Program = static run => run.Failure = run.Invocation.Attempt == 1 ? SimRun.ExitFailure : null;
        (failsThere ? mail.Worker : mail.Third).ClockError = hoursAhead * Hour;
        mail.Form();
        SentJob job = mail.Send(0);
        mail.Run(2);
        mail.Third.Handlers.Add(Handler);
        mail.Third.Agent!.Reload();

        mail.Run(610);

        Assert.Equal([0, 10], mail.StartsOf(job).Select(static seconds => Math.Round(seconds / 60)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void A_job_that_was_given_back_is_not_left_to_an_outvoted_worker(int hoursAhead)
    {
        _mail.Third.Handlers.Add("one:mail=work");
        _mail.Third.ClockError = hoursAhead * Hour;
        _mail.Program = run => run.GivesBack = _mail.Runs.Count == 1;
        _mail.Form();
        _mail.Send(10);

        _mail.Run(30);

        Assert.Equal([_mail.Worker, _mail.Worker], _mail.Runs.Select(static run => run.Machine));
    }

    [Fact]
    public void Dead_members_do_not_vote()
    {
        _mail.Form();
        SentJob job = _mail.Send(300);

        for (int count = 0; count < 5; count++)
        {
            Machine container = _mail.Cluster.Add();
            container.Lifetime = NodeLifetime.Ephemeral;
            container.ClockError = Hour;
            _mail.Cluster.Start(container);
            _mail.Run(10);
            container.IsRetired = true;
            container.Agent!.Kill(isPowerLost: true);
            _mail.Run(20);
        }

        _mail.AssertPunctual(job);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Right_after_a_jump_a_signed_event_is_refused_if_the_wrong_clock_has_signed_it(bool isSignedThere)
    {
        _mail.Cluster.Machines.ForEach(static machine => machine.SignedNames.Add("mail"));
        _mail.Sender.Handlers.Add("one:mail=work");
        _mail.Form();
        _mail.Cluster.Agents.ToList().ForEach(one => one.Enter(node => node.AnnounceSigners(_mail.Now)));
        _mail.Run(5);
        _mail.Sender.ClockError = Hour;
        EventOrder order = _mail.Order(0);
        SimAgent agent = _mail.Sender.Agent!;
        SignedContent content = new(SignedKind.Event, Queue, default, order.Payload);
        Signature signature = SimSigner.Sign(
            content, isSignedThere ? agent.WallTime : agent.RightTime, TimeSpan.FromDays(1), SimSigner.Key);

        SentJob job = _mail.TrySend(order with { WireName = signature.AddTo(Queue) });
        _mail.Run(5);

        Assert.Equal(isSignedThere ? RpcErrorKind.WrongClock : RpcErrorKind.None, RpcErrors.KindOf(job.Rejection?.Text ?? ""));
        Assert.Equal(isSignedThere ? 0 : 1, _mail.Runs.Count);
    }
}
