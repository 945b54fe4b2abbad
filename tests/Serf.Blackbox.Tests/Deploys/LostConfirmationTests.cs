using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>The client's agent is killed between the record of a deploy and its confirmation.</summary>
public sealed class LostConfirmationTests : DeployCluster
{
    [Fact]
    public void A_deploy_succeeds_if_its_agent_returns_with_the_record()
    {
        Machine ops = Server("ops");
        Machine web = Server("web", Web);
        SerfProcess deploy = DeployUntilRecord(ops, dropsRecord: false);
        AwaitRow(web, 0, "app v2 v1 1 of 1");

        ops.Kill();
        ops.Start();

        AssertEnds(0, "(?s)Lost the agent.*Kept app v2\\. New nodes run it", ResultOf(deploy));
    }

    [Fact]
    public void A_deploy_whose_record_is_not_found_says_that_it_may_be_kept()
    {
        Machine web = Server("web", Web);
        SerfProcess deploy = DeployUntilRecord(web, dropsRecord: true);

        web.Kill();
        web.Start();

        AssertEnds(
            1, "\napp v2 may be kept; 'serf kept' tells whether it is. Last known: web runs v2.\n", ResultOf(deploy));
    }

    private SerfProcess DeployUntilRecord(Machine entry, bool dropsRecord)
    {
        Ship(entry, "v1");
        string path = PathOf("relay");
        RecordRelay relay = Keep(new RecordRelay(path, entry.Socket, dropsRecord));
        SerfProcess deploy = BeginAs("anna", entry, "deploy", $"-rpc-addr=unix://{path}", "app", "v2", "--", "true");
        Eventually.True("the client sends the record", Patience, () => relay.HasSeenRecord, deploy.Describe);
        return deploy;
    }
}
