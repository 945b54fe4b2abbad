using System;
using Serf.Cluster.Results;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Results;

public sealed class PendingResultsTests : IResultSink
{
    [Fact]
    public void Verify_finds_a_node_that_is_asked_again_without_a_success()
    {
        (ByteString done, ByteString silent) = (ByteString.FromText("done"), ByteString.FromText("silent"));
        Instant later = default(Instant) + TimeSpan.FromSeconds(1);
        PendingResults pending = new(new EventId(1, 1), token: 1, this, begunAt: default)
        {
            Follows = true,
            Retry = default,
            OutputSizeMax = 0,
            End = Instant.Never,
        };
        pending.Select([done, silent]);
        pending.AddReport(done, new EventReport(RunState.Ended, []), isFinal: true, now: default);
        pending.BeginVerification(later);
        Assert.Equal([done], pending.Unverified);
        pending.Verify();

        pending.Unverified.Add(silent);

        Assert.Throws<InvariantException>(pending.Verify);
    }

    void IResultSink.Reported(ByteString node, EventReport report)
    {
    }

    void IResultSink.Ended()
    {
    }
}
