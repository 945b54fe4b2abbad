using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Xunit;

namespace Serf.Jobs.Tests.Handlers;

/// <summary>A turn of the handlers looks at no idle queue.</summary>
public sealed class AwakeHandlersTests : IHandlerHost, IJobObserver, IHandlerCheckpoints, IWorkQueue
{
    private readonly HandlerScheduler _scheduler;
    private readonly Dictionary<string, IJobHandler> _asking = [];

    public AwakeHandlersTests()
    {
        _scheduler = new(this, this, queueDepthMax: 100) { Concurrency = 2 };
        _scheduler.Table.Supplier = new JobSlots(_scheduler, this, this);
        _scheduler.Table.Checkpoints = this;
        Configure(queueCount: 200);
    }

    long IHandlerHost.Now => 5000;

    long IHandlerHost.WallTime => 0;

    bool IHandlerHost.IsEnding => false;

    private IEnumerable<string> Awake => _scheduler.Table.Awake.Queues.Select(queue => queue.Command);

    [Fact]
    public void A_handler_rests_until_it_gets_a_job()
    {
        Assert.Equal(["plain"], Awake);
        Assert.Equal(200, _asking.Count);

        Give(7);

        Assert.Equal(["plain", "run7"], Awake);
        Assert.NotNull(_scheduler.Table.Queues.Single(queue => queue.Command == "run7").Running);
    }

    [Fact]
    public void Resting_scripts_ask_for_jobs_only_while_a_process_is_free()
    {
        Give(1);
        Give(2);
        Assert.Empty(_asking);

        HandlerQueue running = _scheduler.Table.Queues.Single(queue => queue.Command == "run1");
        running.Complete(running.RunningInvocation!, RunOutcome.Success);
        Turn();

        Assert.Equal(199, _asking.Count);
    }

    [Fact]
    public void Resting_handlers_stop_asking_at_a_reload_that_removes_them_and_at_a_stop()
    {
        Configure(queueCount: 3);
        Assert.Equal(["job0", "job1", "job2"], _asking.Keys.Order());

        _scheduler.LeavesStored = true;
        Turn();

        Assert.Empty(_asking);
    }

    void IHandlerHost.Post(Action work) => work();

    void IHandlerHost.Start(HandlerQueue queue, HandlerInvocation invocation)
    {
    }

    string IHandlerHost.TimeText(long moment) => throw new NotSupportedException();

    IOrphanedHandler? IHandlerHost.FindOrphan(int process, ulong start, bool isWorker) => null;

    void IHandlerObserver.Report(LogLevel level, string text) => Assert.Fail(text);

    void IJobObserver.RunOnWorkQueue(Action<IWorkQueue, Instant> work) => work(this, default);

    void IHandlerObserver.Respond(QueryEvent query, byte[] output) => throw new NotSupportedException();

    void IHandlerObserver.Drained() => throw new NotSupportedException();

    HandlerCheckpoint IHandlerCheckpoints.Create(HandlerKey key) => new UnsavedCheckpoint(key);

    byte[] IHandlerCheckpoints.Open(HandlerCheckpoint checkpoint, IReadOnlyCollection<HandlerKey> configured) => [];

    void IHandlerCheckpoints.SetAside(IReadOnlyCollection<HandlerKey> configured)
    {
    }

    void IWorkQueue.Want(IJobHandler handler, List<ByteString> names, int count, Instant now)
    {
        _asking.Remove(names[0].ToString());
        if (count > 0)
        {
            _asking.Add(names[0].ToString(), handler);
        }
    }

    void IWorkQueue.Remove(IJobHandler handler, Instant now) =>
        Assert.True(_asking.Remove(_asking.Single(one => one.Value == handler).Key));

    void IWorkQueue.Finish(JobLease lease, RunOutcome outcome, bool isOver, Instant now) => Assert.True(isOver);

    void IWorkQueue.Flush(Action onSent) => onSent();

    void IWorkQueue.Release(JobLease lease, Instant now, string? reason) => throw new NotSupportedException();

    void IWorkQueue.SetTrouble(IJobHandler handler, HandlerTrouble trouble, string failure, Instant now) =>
        throw new NotSupportedException();

    void IWorkQueue.Inherit(List<ByteString> names, ulong first, Predicate<ulong> isOpen, Instant now) =>
        throw new NotSupportedException();

    void IWorkQueue.OnHandlerResumed(List<EventFilter> filters, ulong first, Instant now)
    {
    }

    private void Configure(int queueCount)
    {
        IEnumerable<string> rules = Enumerable.Range(0, queueCount).Select(number => $"one:job{number}=run{number}");
        _scheduler.Configure([.. rules.Append("user=plain").SelectMany(static text => HandlerRule.Parse(text))], end: 0);
        Turn();
    }

    private void Give(int number)
    {
        Assert.True(_asking.Remove($"job{number}", out IJobHandler? handler));
        UserEvent job = new(1, ByteString.FromText($"job{number}"), null, coalesce: false);
        handler.Give([new HandlerInvocation(job, default, default!) { Grant = new Lease() }]);
        Turn();
    }

    private void Turn()
    {
        _ = _scheduler.ActivateDue();
        _ = _scheduler.StartReady();
        _ = _scheduler.ActivateDue();
    }

    private sealed class Lease() : JobLease(0);
}
