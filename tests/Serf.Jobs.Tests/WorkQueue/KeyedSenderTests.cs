using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class KeyedSenderTests
{
    private static readonly ByteString _queue = ByteString.FromText("queue");

    private readonly ClusterWorld _world = new(1);
    private readonly MemoryDirectory _disk = new();
    private readonly SerfHost _worker;
    private readonly SerfHost _sender;

    public KeyedSenderTests()
    {
        _worker = _world.Add("worker", ClusterWorld.Plain, store: new MemoryDirectory());
        _worker.Serf.Jobs.WorkQueue.Configure([.. HandlerRule.Parse("one:queue,one:other,user:news=work")], 1, _world.Now);
        _sender = Join("sender", _disk);
        _world.Run(12);
    }

    [Fact]
    public void A_repeat_gets_the_first_ID_through_any_node()
    {
        EventReceipt first = Send(_sender, Order("a"));
        EventReceipt repeat = first with { IsRepeat = true };

        Assert.False(first.IsRepeat);
        Assert.Equal((repeat, repeat), (Send(_sender, Order("a")), Send(_worker, Order("a"))));
        Assert.Single(_worker.Delivered.OfType<UserEvent>());
    }

    [Theory]
    [InlineData("a", "\"a\"")]
    [InlineData("\"a\"", "a")]
    public void A_key_is_the_same_with_quotes_and_is_stored_as_release_1_24_stores_it(string key, string other)
    {
        List<Answer> first = Begin(_sender, Order(key));
        List<Answer> duringWrite = Begin(_sender, Order(other));
        _world.Run(1);

        EventReceipt repeat = first.Single().Receipt with { IsRepeat = true };
        Assert.Equal((repeat, repeat), (duringWrite.Single().Receipt, Send(_worker, Order(other))));
        Assert.Equal(
            KeyMark.AddTo(_queue.Span, Order(key).Key.Span, Order(key).Payload),
            Assert.Single(_worker.Delivered.OfType<UserEvent>()).WireName);
    }

    // An agent that is killed between the write and the sync leaves the job only in the cache of its machine.
    [Fact]
    public void A_repeat_is_confirmed_only_after_a_sync()
    {
        Send(_sender, Order("a"));
        _world.Kill(_sender);
        _disk.SyncFault = "input/output error";
        SerfHost restarted = Join("sender", _disk);

        List<Answer> answers = Begin(restarted, Order("a"));
        _world.Run(2);

        Assert.Equal(EventRejectionKind.Unwritten, answers.Single().Rejection?.Kind);
    }

    [Fact]
    public void Another_key_payload_queue_or_target_makes_another_job()
    {
        EventOrder order = Order("a");
        EventOrder[] orders =
        [
            order,
            Order("b"),
            order with { Payload = [2] },
            order with { Payload = null },
            order with { WireName = ByteString.FromText("other") },
            order with { WireName = new EventTarget([_worker.Serf.Name], Tags.Empty).AddTo(_queue) },
            order with { Key = default },
            order with { Key = default },
        ];

        EventReceipt[] receipts = [.. orders.Select(one => Send(_sender, one))];

        Assert.DoesNotContain(receipts, static receipt => receipt.IsRepeat);
        Assert.Equal(
            receipts.Select(static receipt => receipt.Id),
            _worker.Delivered.OfType<UserEvent>().Select(static job => job.Id));
    }

    [Fact]
    public void The_order_of_the_nodes_makes_no_other_job()
    {
        EventOrder For(SerfHost one, SerfHost other) =>
            Order("a") with { WireName = new EventTarget([one.Serf.Name, other.Serf.Name], Tags.Empty).AddTo(_queue) };

        EventReceipt first = Send(_sender, For(_worker, _sender));

        Assert.Equal(first with { IsRepeat = true }, Send(_sender, For(_sender, _worker)));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("input/output error")]
    public void A_repeat_during_the_write_shares_its_result(string? fault)
    {
        _disk.SyncFault = fault;

        List<Answer> first = Begin(_sender, Order("a"));
        List<Answer> second = Begin(_sender, Order("a"));
        Assert.Empty(second);
        _world.Run(1);

        Assert.Equal(fault is null ? null : EventRejectionKind.Unwritten, first.Single().Rejection?.Kind);
        Assert.Equal(first[0] with { Receipt = new(first[0].Receipt.Id, IsRepeat: fault is null) }, second.Single());

        _disk.SyncFault = null;
        _world.Run(3);

        Assert.Equal(fault is null, Send(_sender, Order("a")).IsRepeat);
        Assert.Equal(1, _worker.Serf.Jobs.Queues.CountOpen(_queue));
    }

    [Fact]
    public void A_repeat_right_after_a_power_failure_finds_a_job_that_the_journal_lacks()
    {
        byte[] journal = _disk.Files[JobJournal.File];
        List<Answer> first = Begin(_sender, Order("a"));
        _world.Run(0.001);
        _world.Kill(_sender);
        _disk.LosePower();
        _disk.Replace(JobJournal.File, journal);
        SerfHost restarted = _world.Add("sender", ClusterWorld.Plain, store: _disk);
        Assert.Equal(0, restarted.Serf.Jobs.Queues.CountOpen(_queue));

        restarted.Join([_worker]);
        EventReceipt repeat = Send(restarted, Order("a"));

        Assert.Equal(new EventReceipt(first.Single().Receipt.Id, IsRepeat: true), repeat);
    }

    [Fact]
    public void A_node_that_stops_refuses_a_job_that_waits_for_its_store_to_be_read()
    {
        _world.Kill(_sender);
        SerfHost restarted = _world.Add("sender", ClusterWorld.Plain, store: _disk);
        List<Answer> answers = Begin(restarted, Order("a"));
        Assert.Empty(answers);

        restarted.Serf.CloseEvents(static () => { }, _world.Now);

        Assert.Equal(new(EventRejectionKind.Overload, "the agent is stopping"), answers.Single().Rejection);
    }

    [Fact]
    public void A_new_node_knows_the_key_as_soon_as_it_has_joined()
    {
        EventId id = Send(_sender, Order("a")).Id;
        SerfHost added = _world.Add("new", ClusterWorld.Plain, store: new MemoryDirectory());
        long join = added.Join([_worker], ignoreOld: true);
        while (!added.Completed.ContainsKey(join))
        {
            _world.Run(0.0001);
        }

        Assert.Equal(new EventReceipt(id, IsRepeat: true), Send(added, Order("a")));
    }

    [Fact]
    public void A_restarted_node_refuses_a_key_until_it_has_the_jobs_that_it_has_missed()
    {
        _world.Kill(_sender);
        EventId id = Send(_worker, Order("a")).Id;
        SerfHost restarted = _world.Add("sender", ClusterWorld.Plain with { ExpectsPeers = true }, store: _disk);
        List<Answer> early = Begin(restarted, Order("a"));
        _world.Run(4);
        Assert.Equal(EventRejectionKind.Overload, early.Single().Rejection?.Kind);

        List<Answer> postponed = Begin(restarted, Order("a"));
        restarted.Join([_worker]);
        _world.Run(3);

        Assert.Equal(new Answer(new EventReceipt(id, IsRepeat: true), null), postponed.Single());
    }

    [Fact]
    public void A_name_without_any_handler_is_left_to_the_host_to_create()
    {
        List<Answer> answers = Begin(_sender, Order("a") with { WireName = ByteString.FromText("new") });

        Assert.Equal(EventRejectionKind.NoQueue, answers.Single().Rejection?.Kind);
    }

    [Fact]
    public void Two_nodes_that_send_it_with_the_same_Lamport_time_make_one_job()
    {
        List<Answer>[] answers = [Begin(_sender, Order("a")), Begin(_worker, Order("a"))];
        _world.Run(5);

        Assert.Equal(answers[0].Single(), answers[1].Single());
        Assert.Equal(1, _worker.Serf.Jobs.Queues.CountOpen(_queue));
    }

    [Fact]
    public void A_job_with_a_key_has_no_target_and_no_trace_and_every_node_matches_its_filters()
    {
        ByteString trace = ByteString.FromText("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");

        Send(_sender, Order("a") with { Trace = trace });

        UserEvent job = Assert.Single(_worker.Delivered.OfType<UserEvent>());
        Assert.Equal((_queue, null, null), (job.MergeName, job.Target, job.Trace));
        Assert.True(EventTarget.In(job.WireName).Selects(_queue, Tags.Empty));
        Assert.True(Send(_sender, Order("a")).IsRepeat);
    }

    [Fact]
    public void A_key_that_cannot_be_used_is_refused_with_the_reason_and_nothing_is_sent()
    {
        EventOrder order = Order("a");
        Tags filters = SerfHost.TagsOf([.. Enumerable.Range(0, 7).Select(static number => ($"t{number}", ""))]);
        ByteString signed = Signature.Read(new byte[Signature.Size])!.AddTo(_queue);

        AssertUnusable(_sender, order with { WireName = ByteString.FromText("news") }, "knows no queue \"news\"");
        AssertUnusable(_sender, order with { WireName = signed }, "a signed job");
        AssertUnusable(_sender, order with { Payload = new byte[9100] }, "too large to have a key");
        AssertUnusable(_sender, order with { WireName = new EventTarget([], filters).AddTo(_queue) }, "6 tag filters");
        AssertUnusable(Join("plain", store: null), order, "an event store");
        Join("original", store: null, ClusterWorld.Plain with { AnnouncedRelease = default(ProgramRelease) });
        AssertUnusable(_sender, order, "original does not show it");

        Assert.Empty(_worker.Delivered.OfType<UserEvent>());
    }

    private static EventOrder Order(string key) => new(_queue, [1]) { Key = ByteString.FromText(key) };

    private SerfHost Join(string name, MemoryDirectory? store, SerfOptions? options = null)
    {
        SerfHost host = _world.Add(name, options ?? ClusterWorld.Plain, store: store);
        host.Serf.Jobs.WorkQueue.Configure([], 1, _world.Now);
        host.Join([_worker]);
        _world.Run(2);
        return host;
    }

    private void AssertUnusable(SerfHost host, EventOrder order, string reason)
    {
        List<Answer> answers = Begin(host, order);
        _world.Run(2);
        Assert.Equal(EventRejectionKind.UnusableKey, answers.Single().Rejection?.Kind);
        Assert.Contains(reason, answers[0].Rejection!.Text, StringComparison.Ordinal);
    }

    private EventReceipt Send(SerfHost host, EventOrder order)
    {
        List<Answer> answers = Begin(host, order);
        _world.Run(2);
        Assert.Null(Assert.Single(answers).Rejection);
        return answers[0].Receipt;
    }

    private List<Answer> Begin(SerfHost host, EventOrder order)
    {
        List<Answer> answers = [];
        host.Serf.Send(order, (receipt, rejection) => answers.Add(new Answer(receipt, rejection)), _world.Now);
        return answers;
    }

    private sealed record Answer(EventReceipt Receipt, EventRejection? Rejection);
}
