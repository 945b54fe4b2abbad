using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>The sender web1 and web3 reach each other only through web2.</summary>
public sealed class BrokenLinkTests : CommandCluster
{
    [Theory]
    [InlineData(1, 3)]
    [InlineData(3, 1)]
    public void Results_and_all_output_arrive(int from, int to)
    {
        Require.Isolation("ip", "nft");
        Servers servers = Start();
        Drop(servers, from, to);

        string output = servers.On(1, $"serf run -sign={PathOf("anna")} -expires=20s -node=web3 seq 20000 > out 2> errors; cat out");

        Assert.Equal(string.Concat(Enumerable.Range(1, 20_000).Select(static number => $"web3 | {number}\n")), output);
        Assert.Matches("web3: ok .*: 2000\n", servers.On(1, "serf event -wait=30s -coalesce=false deploy"));
    }

    [Fact]
    [Trait("Client", "Native")]
    public void Ctrl_C_stops_the_command_after_the_link_has_broken()
    {
        Require.Isolation("ip", "nft");
        Servers servers = Start();
        servers.On(1, $"serf run -sign={PathOf("anna")} '{Sleep}' > out 2>&1 & echo $! > pid");
        AwaitRecorded("children", 3, Patience);
        Drop(servers, from: 1, to: 3);
        Drop(servers, from: 3, to: 1);

        string output = servers.On(1, "kill -INT $(cat pid); until grep -q serf.history out; do sleep 0.1; done; cat out");

        Assert.Matches("Stopped on 3 nodes", output);
        Assert.Matches("stopped by anna", servers.On(3, "serf history"));
    }

    [Fact]
    public void The_history_has_the_end_of_a_long_output_and_says_that_it_is_cut()
    {
        Require.Isolation("ip", "nft");
        Servers servers = Start();
        string id = Regex.Match(servers.On(1, "serf event -wait -coalesce=false deploy"), @"(?<=Event )\S+").Value;
        Drop(servers, from: 1, to: 3);

        string output = servers.On(1, $"serf history -id={id}");

        Assert.Matches("web3: ok .*: 2000\n", output);
        Assert.Matches("the output of web3 may be cut", output);
    }

    private static void Drop(Servers servers, int from, int to) =>
        servers.On(to, $"nft 'table ip t {{ chain c {{ type filter hook input priority 0; ip saddr 10.0.0.{from} drop; }}; }}'");

    private Servers Start()
    {
        Servers servers = Keep(new Servers(Folder, 3));
        for (int number = 1; number <= 3; number++)
        {
            servers.On(
                number,
                $"serf agent -bind=10.0.0.{number} -event-store=store {AllowsAnna} -event-handler='user:deploy=seq 2000' "
                    + $"{(number > 1 ? "-join=10.0.0.1" : "")} > log 2>&1 & serf wait -alive={number}");
        }

        servers.On(1, "serf wait -alive=3");
        servers.On(2, "serf wait -alive=3");
        return servers;
    }
}
