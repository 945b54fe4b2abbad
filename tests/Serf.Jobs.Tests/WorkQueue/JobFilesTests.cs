using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Fixtures;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Xunit;
using static Serf.Fixtures.DelayScenario;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>The holders of <c>docs/protocol/queue.md#files-of-jobs</c>.</summary>
[Trait("Category", "Long")]
public sealed class JobFilesTests
{
    private readonly DelayScenario _mail = new();

    private long VisitCount => _mail.Cluster.Agents.Sum(static one => one.Host.Serf.Jobs.Copies.VisitCount);

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public void A_job_runs_with_its_files_after_the_replacement_of_all_machines(bool leaves, bool isSigned)
    {
        List<Machine> old = [.. _mail.Cluster.Machines];
        old.ForEach(machine => machine.SignedNames.AddRange(isSigned ? ["mail"] : []));
        _mail.Form();
        SentFiles files = Upload(600_000, 10);
        EventTarget target = With(files, Target(400));
        SentJob job = _mail.Send(isSigned ? Signed(target) : _mail.Order(target));
        _mail.Program = run => Assert.Null(FileChecker.ComplaintAbout(run, files));

        foreach (Machine machine in old)
        {
            Machine next = _mail.Cluster.Add();
            next.Handlers.AddRange(machine.Handlers);
            next.SignedNames.AddRange(machine.SignedNames);
            _mail.Cluster.Start(next);
            _mail.Run(20);
            machine.IsRetired = true;
            if (leaves)
            {
                machine.Agent!.Terminate(leaves: true, static () => { });
            }
            else
            {
                machine.Agent!.Kill(isPowerLost: true);
            }

            _mail.Run(60);
        }

        Assert.Null(job.Receipt.Warning);
        Assert.Equal(3, HoldersOf(files).Count);
        _mail.AssertPunctual(job, slack: leaves ? 1 : 30);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Three_nodes_hold_the_files_until_the_last_job_ends(bool restarts)
    {
        _mail.Cluster.Add();
        _mail.Cluster.Add();
        _mail.Form();
        SentFiles files = Upload(1000);
        SentJob first = _mail.Send(_mail.Order(With(files, Target(5000))));
        _mail.Run(5);
        SentJob second = _mail.Send(_mail.Order(With(files, Target(5000))));
        _mail.Run(5);
        Assert.Equal(3, HoldersOf(files).Count);
        if (restarts)
        {
            _mail.KillAll();
            _mail.StartAll();
        }

        _mail.Run(30);
        Cancel(first);
        Assert.InRange(HoldersOf(files).Count, 3, 5);
        Cancel(second);
        Assert.Equal([_mail.Sender], HoldersOf(files));
    }

    [Fact]
    public void A_waiting_job_runs_with_its_files_after_its_sender_has_died()
    {
        SentFiles files = SendWithoutWorker(out SentJob job);
        _mail.Run(2);

        _mail.Sender.IsRetired = true;
        _mail.Sender.Agent!.Kill(isPowerLost: true);

        AssertRunsWithFiles(job, files);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_sender_that_leaves_at_once_hands_the_files_over(bool areOthersEphemeral)
    {
        _mail.Worker.Lifetime = _mail.Third.Lifetime = areOthersEphemeral ? NodeLifetime.Ephemeral : NodeLifetime.Lasting;
        SentFiles files = SendWithoutWorker(out SentJob job);

        Assert.Null(FinishSender());
        _mail.Sender.IsRetired = true;
        _mail.Sender.Agent!.Kill(isPowerLost: true);

        AssertRunsWithFiles(job, files);
    }

    [Fact]
    public void A_member_without_room_is_passed_over()
    {
        _mail.Third.FileStoreSize = 100_000;
        _mail.Worker.Lifetime = NodeLifetime.Ephemeral;
        SentFiles files = SendWithoutWorker(out _);

        Assert.Null(FinishSender());
        Assert.Equal([_mail.Sender, _mail.Worker], HoldersOf(files));
    }

    [Theory]
    [InlineData("no room")]
    [InlineData("cut off")]
    public void A_sender_whose_files_no_member_takes_says_so(string cause)
    {
        foreach (Machine other in (Machine[])[_mail.Worker, _mail.Third])
        {
            other.Lifetime = NodeLifetime.Ephemeral;
            other.FileStoreSize = cause == "no room" ? 100_000 : other.FileStoreSize;
        }

        SendWithoutWorker(out _);
        _mail.Cluster.Isolate([_mail.Sender.Slot], seconds: cause == "cut off" ? 100 : 0);

        Assert.Equal("no other member has confirmed that it stores the files of 1 job", FinishSender());
    }

    [Fact]
    public void Only_the_selected_nodes_hold_them()
    {
        _mail.Form();
        SentFiles files = Upload(1000);
        SentJob job = _mail.Send(_mail.Order(With(files, Target(500, _mail.Worker))));
        _mail.Run(10);

        Assert.Null(job.Receipt.Warning);
        Assert.Equal([_mail.Sender, _mail.Worker], HoldersOf(files));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_node_that_refuses_the_signature_holds_none(bool isForged)
    {
        _mail.Third.SignedNames.Add("mail");
        _mail.Form();
        SentFiles files = Upload(1000);
        EventTarget target = With(files, Target(500));
        _mail.Send(isForged ? Signed(target) with { Payload = [1] } : _mail.Order(target));
        _mail.Run(10);

        Assert.Equal([_mail.Sender, _mail.Worker], HoldersOf(files));
    }

    [Fact]
    public void A_server_holds_them_alone_until_another_one_joins()
    {
        _mail.Worker.Lifetime = NodeLifetime.Ephemeral;
        _mail.Third.Lifetime = NodeLifetime.Ephemeral;
        _mail.Form();
        SentFiles files = Upload(1000);
        SentJob job = _mail.Send(_mail.Order(With(files, Target(500))));
        Machine later = _mail.Cluster.Add();
        _mail.Cluster.Start(later);
        _mail.Run(20);

        Assert.Null(job.Receipt.Warning);
        Assert.Equal((false, true), (_mail.Worker.Files.Has(files.Id), later.Files.HasWhole(files)));
    }

    [Fact]
    public void Without_a_server_the_files_outlive_their_ephemeral_sender()
    {
        _mail.Cluster.Machines.ForEach(static machine => machine.Lifetime = NodeLifetime.Ephemeral);
        SentFiles files = SendWithoutWorker(out SentJob job);
        _mail.Run(2);

        _mail.Sender.IsRetired = true;
        _mail.Sender.Agent!.Kill(isPowerLost: true);

        AssertRunsWithFiles(job, files);
    }

    [Theory]
    [InlineData(NodeLifetime.Ephemeral, EventRejectionKind.Unfit)]
    [InlineData(NodeLifetime.Lasting, null)]
    internal void Only_an_ephemeral_sender_refuses_files_that_no_live_node_may_hold(
        NodeLifetime lifetime, EventRejectionKind? kind)
    {
        _mail.Sender.Lifetime = lifetime;
        _mail.Worker.Lifetime = NodeLifetime.Lasting;
        _mail.Form();
        _mail.Worker.Agent!.Kill(isPowerLost: false);
        _mail.Run(30);

        SentJob job = _mail.TrySend(_mail.Order(With(Upload(1000), Target(500, _mail.Worker))));

        Assert.Equal(kind, job.Rejection?.Kind);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_copy_gives_way_to_a_run_unless_it_may_be_the_last(bool hasSender)
    {
        _mail.Worker.FileStoreSize = 1_000_000;
        _mail.Form();
        SentFiles held = Upload(600_000);
        _mail.Send(_mail.Order(With(held, Target(5000))));
        _mail.Run(20);
        Assert.Contains(_mail.Worker, HoldersOf(held));
        if (!hasSender)
        {
            _mail.Sender.Agent!.Kill(isPowerLost: false);
            _mail.Run(60);
        }

        SentFiles urgent = new(_mail.Cluster.Random, 600_000);
        urgent.Upload(_mail.Third.Agent!, isForCommand: false, Assert.Null);
        _mail.Run(1);
        _mail.Send(_mail.Order(With(urgent, Target(0))), _mail.Third);
        _mail.Run(30);

        Assert.Equal((hasSender, !hasSender), (_mail.Runs.Count == 1, _mail.Worker.Files.HasWhole(held)));
    }

    [Fact]
    public void Copies_leave_room_and_the_others_follow_when_it_is_free()
    {
        _mail.Third.FileStoreSize = 1_000_000;
        _mail.Form();
        List<SentFiles> all = [.. Enumerable.Range(0, 3).Select(_ => Upload(260_000))];
        List<SentJob> jobs = all.ConvertAll(files => _mail.Send(_mail.Order(With(files, Target(5000)))));
        _mail.Run(20);
        Assert.Equal([true, true, false], all.Select(files => _mail.Third.Files.HasWhole(files)));

        Cancel(jobs[0]);
        _mail.Run(60);

        Assert.Equal([false, true, true], all.Select(files => _mail.Third.Files.HasWhole(files)));
    }

    [Fact]
    public void Each_job_with_files_is_looked_at_once_for_each_change_of_the_members()
    {
        const int Count = 1000;
        _mail.Cluster.World.Verifies = false;
        _mail.Form();
        List<SentFiles> all = [.. Enumerable.Range(0, Count).Select(_ => new SentFiles(_mail.Cluster.Random, 100))];
        all.ForEach(files => files.Upload(_mail.Sender.Agent!, isForCommand: false, Assert.Null));
        _mail.Run(30);
        foreach (SentFiles files in all)
        {
            _mail.Send(_mail.Order(With(files, Target(86_400))));
            _mail.Send(86_400);
        }

        _mail.Run(600);
        Assert.Equal(3 * Count, VisitCount);
        Assert.All(all, files => Assert.Equal(3, HoldersOf(files).Count));

        _mail.Cluster.Start(_mail.Cluster.Add());
        _mail.Run(600);
        Assert.InRange(VisitCount, 7 * Count, 11 * Count);
    }

    private static EventTarget With(SentFiles files, EventTarget target) => target.With(new EventFiles(files.Id));

    [Fact]
    public void A_leave_hands_over_the_files_of_a_late_job_and_refuses_the_next()
    {
        _mail.Form();
        _mail.Worker.Handlers.Clear();
        _mail.Worker.Agent!.Reload();
        SentFiles files = Upload(3_000_000, 10);
        SimAgent agent = _mail.Sender.Agent!;
        agent.NoteEnding(leaves: true, retires: true);
        Assert.Null(FinishSender());

        SentJob job = _mail.Send(_mail.Order(With(files, Target(0))));
        agent.Host.Leave(agent.Stop, retires: true);

        Assert.Contains("is leaving", _mail.TrySend(_mail.Order(With(files, Target(0)))).Rejection!.Text);
        _mail.Run(20);
        AssertRunsWithFiles(job, files);
    }

    private SentFiles SendWithoutWorker(out SentJob job)
    {
        _mail.Form();
        _mail.Worker.Handlers.Clear();
        _mail.Worker.Agent!.Reload();
        SentFiles files = Upload(3_000_000, 10);
        job = _mail.Send(_mail.Order(With(files, Target(0))));
        return files;
    }

    /// <returns>What the sender says is stranded when it is ready to retire.</returns>
    private string? FinishSender()
    {
        bool isFinished = false;
        SimAgent agent = _mail.Sender.Agent!;
        agent.Enter(node => node.FinishWork(TimeSpan.FromSeconds(20), _ => isFinished = true, _mail.Now, retires: true));
        _mail.Cluster.RunUntil(() => isFinished ? null : "the sender still waits", seconds: 60, step: 0.001);
        return agent.Host.Serf.Jobs.StrandedWork(_mail.Now);
    }

    private void AssertRunsWithFiles(SentJob job, SentFiles files)
    {
        _mail.Program = run => Assert.Null(FileChecker.ComplaintAbout(run, files));
        _mail.Worker.Handlers.Add("one:mail=work");
        _mail.Worker.Agent!.Reload();
        _mail.Run(60);
        Assert.Single(_mail.StartsOf(job));
    }

    private SentFiles Upload(params int[] sizes)
    {
        SentFiles files = new(_mail.Cluster.Random, sizes);
        files.Upload(_mail.Sender.Agent!, isForCommand: false, Assert.Null);
        _mail.Run(1);
        return files;
    }

    private EventOrder Signed(EventTarget target)
    {
        EventOrder order = _mail.Order(target);
        SignedContent content = new(SignedKind.Event, Queue, target.Bytes, order.Payload);
        TimeSpan limit = SignatureLimit.WithDelay(TimeSpan.FromSeconds(60), target.Delay);
        Signature signature = SimSigner.Sign(content, _mail.Sender.Agent!.RightTime, limit, SimSigner.Key);
        return order with { WireName = target.AddTo(signature.AddTo(Queue)) };
    }

    private void Cancel(SentJob job)
    {
        _mail.Sender.Agent!.Enter(node => Assert.Null(node.Jobs.Queues.Cancel(job.Receipt.Id, _mail.Now)));
        _mail.Run(20);
    }

    private List<Machine> HoldersOf(SentFiles files) =>
        [.. _mail.Cluster.Machines.Where(one => !one.IsRetired && one.Files.HasWhole(files))];
}
