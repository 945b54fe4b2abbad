using System.IO;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>The command of a retry may interrupt what its server serves under another name.</summary>
public sealed class RetryTurnTests : DeployCluster
{
    [Fact]
    public void Retries_take_turns_only_on_servers_that_serve_another_name()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web, "-tag=site=yes");
        Server("web3", Web);
        AssertEnds(0, "Kept site s1", Anna(web1, "deploy", "-tag=site=yes", "site", "s1", "--", "true"));
        string[] faults = [Write("fail-web2-v1", ""), Write("fail-web3-v1", "")];
        Ship(web1, "v1", "-batch=3", "-expect=1");
        string hold = Write("hold", "");
        SerfProcess patching = BeginAs(
            "anna", web1, "run", "-n", "-batch=1", "-node=web1", "--", $"echo begun; while [ -e {hold} ]; do sleep 0.05; done");
        patching.WaitForOutput("begun");
        File.Delete(faults[1]);

        AwaitMatch(web1, 1, "Waiting: the installation of app v1 on web2, for the command", "kept");
        AwaitMatch(web1, 0, "web3", "members", "-tag=kept.app=v1");

        File.Delete(faults[0]);
        File.Delete(hold);
        AwaitMatch(web1, 0, "app v1 .*3 of 3", "kept");
    }
}
