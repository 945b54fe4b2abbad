using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary>The errors that a new user meets first name the way out.</summary>
public sealed class FirstContactTests : CommandCluster
{
    [Fact]
    public void An_unlisted_key_is_told_how_to_get_listed()
    {
        Agent web = Webs(1)[0];
        NewKey("bob");

        AssertEnds(1, "Hint: give your public key", web.Cli("deploy", $"-sign={PathOf("bob")}", "app", "v1", "--", "true"));
    }
}
