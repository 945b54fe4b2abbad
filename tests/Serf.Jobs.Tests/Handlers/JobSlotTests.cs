using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Xunit;

namespace Serf.Jobs.Tests.Handlers;

public class JobSlotTests
{
    [Fact]
    public void A_command_starts_its_next_job_only_after_the_last_completion_is_sent()
    {
        Agent agent = new();
        using Checkpoint checkpoint = new();
        JobSlot slot = new(agent, checkpoint, 0, work => work(agent, default))
        {
            StartsProcesses = true,
            Filters = [.. EventFilter.ParseList("one:queue"u8)],
        };
        HandlerInvocation run = new(new UserEvent(1, ByteString.FromText("queue"), null, false), default, default!)
        {
            Grant = new Lease(),
        };
        ((IJobHandler)slot).Give([run, run]);

        slot.End(slot.Begin(), RunOutcome.Success, default);

        Assert.False(slot.IsReady(0));
        agent.OnSent!();
        Assert.True(slot.IsReady(0));
    }

    private sealed class Lease() : JobLease(0);

    private sealed class Checkpoint() : HandlerCheckpoint(new HandlerKey("one:queue", "true"))
    {
        public override string? Save() => null;

        public override string? Sync() => null;

        public override void Restore()
        {
        }

        public override void Dispose()
        {
        }
    }

    private sealed class Agent : IHandlerHost, IWorkQueue
    {
        public Action? OnSent { get; private set; }

        public long Now => 0;

        public long WallTime => 0;

        public bool IsEnding => false;

        public void Post(Action work) => work();

        public void Finish(JobLease lease, RunOutcome outcome, bool isOver, Instant now) => Assert.Null(OnSent);

        public void Flush(Action onSent) => OnSent = onSent;

        public string TimeText(long moment) => throw new NotSupportedException();

        public void Start(HandlerQueue queue, HandlerInvocation invocation) => throw new NotSupportedException();

        public IOrphanedHandler? FindOrphan(int process, ulong start, bool isWorker) => throw new NotSupportedException();

        public void Want(IJobHandler handler, List<ByteString> names, int count, Instant now) => throw new NotSupportedException();

        public void Release(JobLease lease, Instant now, string? reason) => throw new NotSupportedException();

        public void SetTrouble(IJobHandler handler, HandlerTrouble trouble, string failure, Instant now) =>
            throw new NotSupportedException();

        public void Remove(IJobHandler handler, Instant now) => throw new NotSupportedException();

        public void Inherit(List<ByteString> names, ulong first, Predicate<ulong> isOpen, Instant now) => throw new NotSupportedException();

        public void OnHandlerResumed(List<EventFilter> filters, ulong first, Instant now) => throw new NotSupportedException();
    }
}
