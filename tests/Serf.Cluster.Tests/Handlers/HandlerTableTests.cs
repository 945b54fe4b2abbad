using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Handlers;

public sealed class HandlerTableTests
{
    [Fact]
    public void A_client_does_not_inherit_the_busy_slot_of_another_with_its_name()
    {
        // Without checkpoints, the table calls neither of these.
        HandlerTable table = new(observer: null!, host: null!, queueDepthMax: 1);
        (HandlerRule first, HandlerRule second) = (RuleOf("a"), RuleOf("b"));
        table.Configure([first], end: 0);
        HandlerQueue busy = Assert.Single(table.Queues);
        busy.IsActive = true;

        table.Configure([], end: 0);
        table.Configure([second], end: 0);
        HandlerQueue added = Assert.Single(table.Queues, static queue => queue.Filters.Count > 0);
        table.Configure([second], end: 0);

        Assert.Same(first.Client, busy.Client);
        Assert.Same(second.Client, added.Client);
        Assert.Equal([added, busy], table.Queues);
    }

    private static HandlerRule RuleOf(string queue) =>
        new(new("one", ByteString.FromText(queue)), "client", IsWorker: true) { Client = new IdleClient() };

    private sealed class IdleClient : JobClient
    {
        public override void Begin(int run, HandlerInvocation invocation, IReadOnlyList<HandlerInvocation> next) =>
            Assert.Fail("No job runs.");

        public override void Cancel(int run, string reason) => Assert.Fail("No job runs.");

        public override void BeginGap() => Assert.Fail("No job runs.");

        public override void End() => Assert.Fail("No job runs.");
    }
}
