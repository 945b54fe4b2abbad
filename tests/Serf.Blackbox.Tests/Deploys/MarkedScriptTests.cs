using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

public sealed class MarkedScriptTests : DeployCluster
{
    [Fact]
    public void A_deploy_refuses_a_byte_order_mark_only_in_a_shell_script()
    {
        Machine web1 = Server("web1");
        CliResult Send(string name, string text) =>
            Anna(web1, "deploy", $"-file={Write(name, "\uFEFF" + text)}", "app", "v1", "--", "true");

        AssertEnds(1, "a.sh: .*byte-order mark", Send("a.sh", "true\n"));
        AssertEnds(1, "byte-order mark", Send("b", "set -eu\n"));
        AssertEnds(1, "byte-order mark", Send("c", "#!/usr/bin/env bash\r\n"));
        AssertEnds(0, "Kept app v1", Send("d.py", "#!/usr/bin/python3\n"));
    }
}
