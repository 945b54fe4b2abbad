using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Xunit;
using static Serf.Fixtures.DelayScenario;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary><c>docs/protocol/queue.md#large-jobs</c>.</summary>
[Trait("Category", "Long")]
public sealed class LargeJobTests
{
    private readonly DelayScenario _mail = new("one:mail,retries:1,backoff:10m-10m=work");

    private int _orderCount;

    private int HolderCount => _mail.Cluster.Machines.Count(static one => one.Files.Size > 0);

    [Fact]
    public void Each_size_around_the_limit_of_an_event_arrives_whole()
    {
        _mail.Form();

        List<SentJob> jobs = [.. Enumerable.Range(0, 60).Select(step => _mail.Send(Order(9000 + (4 * step))))];
        jobs.Add(_mail.Send(Order(Limits.JobPayloadSizeMax)));
        _mail.Run(30);

        Assert.All(jobs, job => Assert.Equal(1, RunCountOf(job)));
        Assert.Contains("limit of 1048576", _mail.TrySend(Order(Limits.JobPayloadSizeMax + 1)).Rejection!.Text);
    }

    [Fact]
    public void Three_nodes_hold_the_payload_and_it_outlives_its_sender()
    {
        _mail.Cluster.Add();
        _mail.Cluster.Add();
        _mail.Form();
        SentJob job = _mail.Send(Order(600_000, delay: 300));
        _mail.Run(20);
        Assert.Equal(3, HolderCount);

        _mail.Sender.IsRetired = true;
        _mail.Sender.Agent!.Kill(isPowerLost: true);
        _mail.Run(600);

        Assert.Equal(1, RunCountOf(job));
        Assert.Equal([_mail.Sender], _mail.Cluster.Machines.Where(static one => one.Files.Size > 0));
    }

    [Fact]
    public void The_payload_outlasts_a_pause_a_restart_and_the_failure_of_its_job()
    {
        _mail.Program = static run => run.Failure = SimRun.ExitFailure;
        _mail.Form();
        SentJob job = _mail.Send(Order(50_000));
        _mail.Run(100);
        _mail.KillAll();
        _mail.StartAll();
        _mail.Run(5000);
        Assert.Equal((2, 1), (RunCountOf(job), SummaryOn(_mail.Sender).FailedCount));

        _mail.Program = static _ => { };
        _mail.Third.Agent!.Enter(node => Assert.Null(node.Jobs.Queues.Retry(job.Receipt.Id, new(1, null), _mail.Now)));
        _mail.Run(300);

        Assert.Equal((3, 0), (RunCountOf(job), HolderCount));
    }

    [Fact]
    public void The_sender_syncs_a_payload_before_it_answers_and_the_holders_within_a_second()
    {
        _mail.Form();

        _mail.Send(Order(50_000, delay: 300));

        Assert.Equal([1, 0, 0], _mail.Cluster.Machines.Select(static one => one.Files.SyncedPayloadCount));
        _mail.Run(3);
        Assert.Equal([1, 1, 1], _mail.Cluster.Machines.Select(static one => one.Files.SyncedPayloadCount));
    }

    [Fact]
    public void A_payload_that_is_damaged_on_the_sender_comes_from_a_holder()
    {
        _mail.Form();
        SentJob job = _mail.Send(Order(600_000, delay: 300));
        _mail.Run(5);
        _mail.KillAll();
        ByteString id = PayloadFile.FilesOf(job.Order.Payload!, SentFiles.Hash).Id;
        Assert.Null(_mail.Sender.Files.Write(id, PayloadFile.DiskName, 300_000, "damage"u8));
        _mail.Worker.Files.Remove(id, isCutShort: false);

        _mail.StartAll();
        _mail.Run(600);

        Assert.Equal((1, 0), (RunCountOf(job), HolderCount));
    }

    [Fact]
    public void No_client_can_upload_a_payload_as_files()
    {
        _mail.Form();
        byte[] manifest = PayloadFile.ManifestOf(new byte[10_000], SentFiles.Hash);
        string? error = null;

        _mail.Sender.Agent!.Enter(node => node.Files.Uploads.Begin(manifest, null, (refusal, _) => error = refusal));
        _mail.Run(1);

        Assert.Equal("invalid manifest", error);
    }

    [Fact]
    public void Other_handlers_do_not_run_for_it()
    {
        _mail.Third.Handlers.Add("user:mail=look");
        _mail.Form();

        SentJob job = _mail.Send(Order(50_000));
        _mail.Run(10);

        Assert.Equal([_mail.Worker], _mail.Runs.Select(static run => run.Machine));
        Assert.StartsWith("only one: handlers", job.Receipt.Warning);
    }

    [Fact]
    public void Jobs_take_half_of_the_store_and_leave_the_files_of_a_deploy()
    {
        _mail.Sender.FileStoreSize = 2_000_000;
        _mail.Form();
        SentFiles release = new(_mail.Cluster.Random, 900_000);
        release.Upload(_mail.Sender.Agent!, isForCommand: false, Assert.Null);
        _mail.Run(1);
        _mail.Send(new EventOrder(Target(0).With(new EventFiles(release.Id)).AddTo(ByteString.FromText("app")), null));

        _mail.Worker.Agent!.Kill(isPowerLost: false);
        List<SentJob> jobs = [.. Enumerable.Range(0, 4).Select(_ => _mail.TrySend(Order(300_000)))];

        Assert.Equal([true, true, true, false], jobs.Select(static job => job.Rejection is null));
        Assert.StartsWith("no room in work queue 'mail': jobs fill half of file_store_size", jobs[3].Rejection!.Text);
        _mail.Cluster.Start(_mail.Worker);
        _mail.Run(300);
        Assert.Equal([1, 1, 1, 0], jobs.Select(RunCountOf));
        _mail.Send(jobs[3].Order);
        Assert.True(_mail.Sender.Files.HasWhole(release));
    }

    [Fact]
    public void Delayed_jobs_leave_room_and_their_refusal_stands_until_it_is_freed()
    {
        _mail.Sender.FileStoreSize = 2_000_000;
        _mail.Form();

        List<SentJob> jobs = [.. Enumerable.Range(0, 8).Select(_ => _mail.TrySend(Order(100_000, delay: 200)))];
        _mail.Send(Order(100_000));
        _mail.Run(100);

        Assert.Equal(750_000 / (100_000 + FileSet.Overhead), jobs.Count(static job => job.Rejection is null));
        Assert.Equal("mail", Assert.Single(_mail.Sender.Agent!.Host.Serf.Jobs.PayloadRefusals.List(_mail.Now)).Key);
        _mail.Run(200);
        Assert.Empty(_mail.Sender.Agent!.Host.Serf.Jobs.PayloadRefusals.List(_mail.Now));
    }

    [Fact]
    public void Each_confirmed_job_outlives_a_sender_that_dies_at_once()
    {
        _mail.Form();
        List<EventOrder> orders = [.. Enumerable.Range(0, 40).Select(_ => Order(50_000, delay: 60))];
        int confirmedCount = 0;

        _mail.Sender.Agent!.Enter(node => orders.ForEach(
            order => node.Send(order, (_, rejection) => confirmedCount += rejection is null ? 1 : 0, _mail.Now)));
        _mail.Cluster.RunUntil(() => confirmedCount < orders.Count ? "not all are confirmed" : null, seconds: 10, step: 0.001);
        _mail.Sender.Agent!.Kill(isPowerLost: true);
        _mail.Run(200);

        Assert.Equal(orders.Count, _mail.Runs.Count);
    }

    // There are so many jobs that the holders still fetch when the agent has caught up.
    [Fact]
    public void Each_job_whose_repeat_is_confirmed_after_a_restart_outlives_its_sender()
    {
        _mail.Form();
        List<EventOrder> orders = [.. Enumerable.Range(0, 200).Select(_ => KeyedOrder(20_000))];
        _mail.Cluster.Isolate([_mail.Sender.Slot], seconds: 1.5);
        orders.ForEach(SendUnanswered);
        _mail.Run(1.4);
        _mail.Sender.Agent!.Kill(isPowerLost: true);
        _mail.Run(1);
        _mail.Cluster.Start(_mail.Sender);

        RepeatAndDie(orders, _mail.Sender);
        _mail.Run(200);

        Assert.Equal(orders.Count, _mail.Runs.Count);
    }

    [Fact]
    public void A_job_whose_repeat_is_confirmed_by_another_agent_outlives_both_senders()
    {
        _mail.Cluster.Add();
        _mail.Cluster.Add();
        _mail.Form();
        EventOrder order = KeyedOrder(600_000);
        SendUnanswered(order);
        _mail.Cluster.RunUntil(
            () => SummaryOn(_mail.Third).DelayedCount == 0 ? "the job is not sent" : null, step: 0.0001);
        _mail.Sender.Agent!.Kill(isPowerLost: true);
        _mail.Run(3);

        RepeatAndDie([order], _mail.Third);
        _mail.Run(200);

        Assert.Single(_mail.Runs);
    }

    // Nobody fetches such a payload again, which must not be taken for holders that are stuck.
    [Theory]
    [InlineData(5)]
    [InlineData(100)]
    public void A_repeat_does_not_wait_if_members_have_the_payload_or_the_job_has_ended(int seconds)
    {
        _mail.Form();
        SentJob job = _mail.Send(KeyedOrder(600_000));
        _mail.Run(seconds);
        _mail.Sender.Agent!.Kill(isPowerLost: true);
        _mail.Cluster.Start(_mail.Sender);
        _mail.Run(10);

        foreach (Machine machine in _mail.Cluster.Machines)
        {
            SentJob repeat = _mail.Send(job.Order, machine);

            Assert.True(repeat.Receipt.IsRepeat);
            Assert.InRange((_mail.Now - repeat.CalledAt).TotalSeconds, 0, 0.5);
        }
    }

    // The holders have the payload of an equal job, so only the repeat's question finds a copy.
    [Fact]
    public void A_repeat_is_not_answered_before_the_first_request()
    {
        _mail.Form();
        EventOrder earlier = KeyedOrder(20_000);
        _mail.Send(earlier);
        _mail.Run(5);
        _mail.Sender.Agent!.Kill(isPowerLost: true);
        _mail.Cluster.Start(_mail.Sender);
        _mail.Run(10);
        EventOrder order = earlier with { Key = ByteString.FromText("other") };
        List<bool> repeats = [];

        for (int count = 0; count < 2; count++)
        {
            _mail.Sender.Agent!.Enter(node => node.Send(order, (receipt, _) => repeats.Add(receipt.IsRepeat), _mail.Now));
            _mail.Run(0.5);
        }

        _mail.Run(10);
        Assert.Equal([false, true], repeats);
    }

    // The steps lead from the write of the payload, through that of the event, to the answer.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(8)]
    [InlineData(16)]
    [InlineData(32)]
    [InlineData(64)]
    public void A_job_that_is_sent_just_before_its_node_leaves_is_refused_or_runs(int milliseconds)
    {
        _mail.Form();
        SimAgent agent = _mail.Sender.Agent!;
        _mail.Sender.IsRetired = true;
        agent.NoteEnding(leaves: true, retires: true);
        agent.Enter(node => node.FinishWork(TimeSpan.FromSeconds(20), static _ => { }, _mail.Now, retires: true));
        _mail.Run(5);
        List<EventRejection?> answers = [];
        List<EventOrder> orders = [.. Enumerable.Range(0, 8).Select(_ => Order(600_000, delay: 60))];

        agent.Enter(node => orders.ForEach(
            order => node.Send(order, (_, rejection) => answers.Add(rejection), _mail.Now)));
        _mail.Run(milliseconds / 1000.0);
        agent.Host.Leave(agent.Stop, retires: true);
        _mail.Run(200);

        Assert.Equal(orders.Count, answers.Count);
        Assert.Equal(answers.Count(static rejection => rejection is null), _mail.Runs.Count);
        Assert.All(answers.OfType<EventRejection>(), static one => Assert.Contains("is leaving", one.Text));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_payload_that_is_out_of_reach_holds_no_worker_and_uses_no_attempt(bool doesSenderReturn)
    {
        _mail.Third.FileStoreSize = 1000;
        _mail.Form();
        _mail.Worker.Agent!.Kill(isPowerLost: false);
        List<SentJob> large = [.. Enumerable.Range(0, 5).Select(_ => _mail.Send(Order(50_000)))];
        _mail.Run(20);
        _mail.Sender.Agent!.Kill(isPowerLost: false);
        _mail.Cluster.Start(_mail.Worker);
        _mail.Run(90);

        SentJob small = _mail.Send(Order(5), _mail.Third);
        _mail.Run(2);
        Assert.Equal(1, RunCountOf(small));
        _mail.Run(900);
        Assert.Equal((5, 0), (SummaryOn(_mail.Third).WaitingCount, SummaryOn(_mail.Third).FailedCount));
        Assert.Contains("its sender is down", SummaryOn(_mail.Third).WaitsFor, StringComparison.Ordinal);

        if (doesSenderReturn)
        {
            _mail.Cluster.Start(_mail.Sender);
        }
        else
        {
            _mail.Third.Agent!.Enter(node => node.BeginForceLeave(
                ByteString.FromText($"{_mail.Sender.Name}").Span, prune: true, static (_, _, _) => { }, _mail.Now));
        }

        _mail.Run(60);
        Assert.Equal(doesSenderReturn ? (5, 0) : (0, 5), (large.Sum(RunCountOf), SummaryOn(_mail.Third).FailedCount));
    }

    private EventOrder Order(int size, double delay = 0)
    {
        byte[] payload = new byte[size];
        new Random(_orderCount++).NextBytes(payload);
        return _mail.Order(delay) with { Payload = payload };
    }

    private EventOrder KeyedOrder(int size) => Order(size, delay: 60) with { Key = ByteString.FromText("key") };

    private void SendUnanswered(EventOrder order) => _mail.Sender.Agent!.Enter(
        node => node.Send(order, static (_, _) => Assert.Fail("No member has the payload"), _mail.Now));

    private void RepeatAndDie(List<EventOrder> orders, Machine sender)
    {
        List<(bool IsRepeat, string? Error)> answers = [];
        sender.Agent!.Enter(node => orders.ForEach(order => node.Send(
            order, (receipt, rejection) => answers.Add((receipt.IsRepeat, rejection?.Text)), _mail.Now)));
        _mail.Cluster.RunUntil(
            () => answers.Count < orders.Count ? "not all are answered" : null, seconds: 10, step: 0.001);
        sender.Agent!.Kill(isPowerLost: true);
        Assert.All(answers, static answer => Assert.Equal((true, null), answer));
    }

    private int RunCountOf(SentJob job) => _mail.Runs.Count(
        run => (run.Invocation.LargePayload ?? run.Event.Payload).AsSpan().SequenceEqual(job.Order.Payload));
}
