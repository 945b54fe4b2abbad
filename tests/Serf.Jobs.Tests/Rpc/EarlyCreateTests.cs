using System;
using Serf.Jobs.Rpc;
using Serf.Primitives;
using Xunit;

namespace Serf.Jobs.Tests.Rpc;

public sealed class EarlyCreateTests
{
    [Fact]
    public void A_queue_is_created_when_the_node_has_heard_of_the_others()
    {
        FakeJobsHost agent = new();
        Action? hear = null;
        QueueResult? result = null;
        agent.Queues.OnAwait = next => hear = next;

        new QueueOperations(agent, "").Create(ByteString.FromText("mail"), ended => result = ended);

        Assert.DoesNotContain("create mail", agent.Calls);
        hear!();
        Assert.Contains("create mail", agent.Calls);
        Assert.Null(result!.Refusal);
    }
}
