using Serf.Blackbox.Events;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Deploys;

public sealed class KeptFatalFailureTests : KeptCluster
{
    [Fact]
    public void A_new_node_does_not_retry_a_fatal_failure_until_the_rollout_is_repeated()
    {
        Agent web1 = Web("web1", null);
        RollOut(web1, "v1");
        string script = $"cat >> {PathOf("tries")}; test -e {PathOf("mended")} || exit 65";
        Agent web2 = Node("web2", web1, "-tag=role=web", $"-event-handler=user:deploy,retries:2,fatal:65={script}");
        AwaitRow(web1, 1, "deploy v1 - 1 of 2; web2: failed");
        Write("mended", "");

        // After an ordinary failure, a new agent tries again at once.
        End(web2, Signal.Kill);
        AwaitTag(Return("web2", web1), "deploy", "kept-failed");
        Assert.Single(Recorded("tries"));

        RollOut(web1, "v1");
        AwaitRow(web1, 0, "deploy v1 - 2 of 2");
    }
}
