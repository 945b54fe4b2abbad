using System;
using Serf.Primitives;
using Serf.Rpc.Server;
using Xunit;

namespace Serf.Core.Tests.Rpc;

public sealed class EarlyCreateTests
{
    [Fact]
    public void A_queue_is_created_when_the_node_has_heard_of_the_others()
    {
        FakeAgent agent = new();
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
