using System.Linq;
using System.Net.Sockets;
using Serf.Agent.Handlers;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

public sealed class HandlerInboxTests
{
    [Theory]
    [InlineData("one:queue=work", HandlerInbox.GatheredCountMax)]
    [InlineData("one:queue=work user:other=work", HandlerInbox.GatheredCountMax)]
    [InlineData("one:other=work user:queue=work", 0)]
    [InlineData("*=work", 0)]
    public void Events_gather_without_a_wake_up_only_if_they_start_no_run(string handlers, int quietCount)
    {
        HandlerMatcher matcher = new([.. handlers.Split(' ').SelectMany(static one => HandlerRule.Parse(one))], hasStore: true);
        ByteString name = ByteString.FromText("queue");
        using HandlerInbox inbox = new();
        Assert.True(inbox.TrySleep());

        for (int count = 0; count <= quietCount; count++)
        {
            Assert.False(IsSignalled(inbox));
            UserEvent job = new((ulong)count, name, null, coalesce: false) { Position = (ulong)count };
            inbox.Post(new HandlerMessage(new HandlerInvocation(job, name, Tags.Empty)), !matcher.StartsRun(job));
        }

        Assert.True(IsSignalled(inbox));
    }

    private static bool IsSignalled(HandlerInbox inbox)
    {
        using Socket pipe = new(new SafeSocketHandle(inbox.Descriptor, ownsHandle: false));
        return pipe.Poll(0, SelectMode.SelectRead);
    }
}
