using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Tests.Agent.Handlers;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Deploys;

/// <summary>What a handler's own progress decides about kept events, without a table of records.</summary>
public sealed class KeptHandlerTests : StoredHandlerFixture
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_old_record_or_batch_that_is_sent_again_does_not_take_a_handler_back(bool restarts)
    {
        string handler = "user=" + Record("ran");
        Configure(handler);
        Send(KeepStep.Record, 10, "v1");
        Send(KeepStep.Batch, 20, "v2");
        Await(2);
        if (restarts)
        {
            Restart(handler);
        }

        Send(KeepStep.Record, 10, "v1");
        Send(KeepStep.Batch, 10, "v1");
        Send(KeepStep.Record, 30, "v3");

        Assert.Equal(["v1", "v2", "v3"], PayloadsUntil("v3"));
    }

    [Fact]
    public void A_skipped_repeat_raises_the_serial()
    {
        Configure("user=" + Record("ran"));
        Send(KeepStep.Batch, 10, "v1");
        Send(KeepStep.Batch, 30, "v1");
        Send(KeepStep.Record, 20, "v2");
        Send(KeepStep.Batch, 40, "v3");

        Assert.Equal(["v1", "v3"], PayloadsUntil("v3"));
    }

    // A node runs a record by sending it to itself.
    private void Send(KeepStep step, ulong serial, string payload) => Send(
        new EventTarget([Node], Tags.Empty).With(new KeepMark(step, serial)).AddTo(ByteString.FromText("deploy")),
        Encoding.ASCII.GetBytes(payload));

    private string[] PayloadsUntil(string last)
    {
        Until(() => Lines().Contains($"ran {last} 1"), last);
        return [.. Lines().Select(line => line.Split(' ')[1])];
    }
}
