using Serf.Cluster.Health;
using Serf.Jobs.Alarms;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Jobs.Tests.Alarms;

public sealed class QueueAlarmsTests
{
    [Theory]
    [InlineData("mail", "mail")]
    [InlineData("a; b", "'a; b'")]
    [InlineData("it's", "NAME")]
    [InlineData("-delete", "NAME")]
    public void A_remedy_can_be_pasted_whatever_the_queue_is_called(string name, string word) => Assert.Equal(
        $"Mend the cause, and run: serf queue -retry-failed {word}    "
            + $"To discard them: serf queue -clear -state=failed {word}",
        Failed(name).Remedy);

    [Fact]
    public void An_earlier_client_does_not_take_a_queue_for_the_deploy_of_the_same_name()
    {
        RpcAlarm sent = RpcAlarm.Of(Failed("mail"));

        Assert.Equal("", sent.Name);
        Assert.Equal(("mail", false), (sent.ToAlarm().Name, sent.ToAlarm().IsOfRollout));
    }

    private static Alarm Failed(string name) => Assert.Single(
        QueueAlarms.Of([new QueueCondition(new QueueSummary(ByteString.FromText(name), true, 0, 0, 2, 0, 0, 0, []))]));
}
