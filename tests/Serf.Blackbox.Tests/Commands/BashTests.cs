using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>On Fedora and its relatives, <c>/bin/sh</c> is bash, which takes more from its environment.</summary>
public sealed class BashTests : CommandCluster
{
    [Theory]
    [InlineData("TMOUT=0.000001", "0.000001")]
    [InlineData("BASH_FUNC_read%%=() { false; }", "none")]
    public void A_variable_of_the_agent_does_not_end_a_command(string variable, string timeout)
    {
        Require.MountNamespaces();
        string[] flags = [AllowsAnna, $"-event-store={PathOf("web1.store")}"];
        string[] inside = ["unshare", "-m", "sh", "-c", "mount --bind /bin/bash /bin/sh && exec env \"$@\"", "sh", variable];
        Agent web = Joined(new Agent(Binaries.Ours, "web1", NextAddress(), flags, inside: inside), other: null);

        AssertEnds(0, $"web1 | {timeout}", RunAsAnna(web, "echo ${TMOUT-none}"));
    }
}
