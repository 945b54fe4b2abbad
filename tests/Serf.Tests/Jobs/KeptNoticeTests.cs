using Serf.Cluster.Results;
using Serf.Jobs.Formats;
using Xunit;

namespace Serf.Tests.Jobs;

public sealed class KeptNoticeTests
{
    // A worker of an earlier release ends the job without a report, before or after this node's last one.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_paused_node_says_so_also_if_the_job_has_left_its_queue(bool wasQueued)
    {
        OutcomeVerdict verdict = wasQueued ? OutcomeVerdict.JobQueued : OutcomeVerdict.JobWithoutResult;

        Assert.Equal("This node is paused until then", KeptNotice.Of(verdict, null, false, "until then", "cancel"));
        Assert.Null(KeptNotice.Of(verdict, null, false, "", "cancel"));
    }
}
