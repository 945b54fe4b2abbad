using System;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Invites;

/// <summary>A server with one agent on a socket and one on the default port, and commands without an address.</summary>
public sealed class DefaultAgentTests : BlackboxTest
{
    private const string Trial = """
        serf agent -node=trial -bind=127.0.0.1:7947 > trial.log 2>&1 &
        serf wait -rpc-addr=127.0.0.1:7373 > /dev/null
        """;

    private const string SetUp = """
        serf agent -config-dir="$HOME/.serf" > serf.log 2>&1 &
        serf wait -rpc-addr="unix://$HOME/.serf/serf.sock" > /dev/null
        """;

    [Fact]
    public void A_socket_of_the_operator_does_not_take_commands_from_the_port()
    {
        Require.Isolation("ip");
        Servers servers = Keep(new Servers(Folder, 1));
        servers.On(1, """
            mkdir /run/serf
            serf agent -rpc-addr=unix:///run/serf/serf.sock > serf.log 2>&1 &
            serf wait
            """);
        servers.On(1, Trial);

        Assert.StartsWith("trial ", servers.On(1, "serf members"), StringComparison.Ordinal);
    }

    [Fact]
    public void The_socket_of_init_wins_also_if_the_user_may_not_open_it()
    {
        Require.Isolation("ip", "setpriv");
        Servers servers = Keep(new Servers(Folder, 1));
        servers.On(1, $"serf init\n{SetUp}\n{Trial}");
        Assert.StartsWith("web1 ", servers.On(1, "serf members"), StringComparison.Ordinal);

        string refusal = servers.On(1, """
            chmod 0 .serf/serf.sock
            ! setpriv --bounding-set=-all --inh-caps=-all serf members 2>&1
            """);
        Assert.Contains("permission denied; run this command with sudo", refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void The_port_is_used_only_while_a_flag_has_moved_the_agent_of_init_there()
    {
        Require.Isolation("ip");
        Servers servers = Keep(new Servers(Folder, 1));
        servers.On(1, """
            serf init
            serf agent -config-dir=.serf -rpc-addr 127.0.0.1:7373 > serf.log 2>&1 &
            serf wait -rpc-addr=127.0.0.1:7373
            serf members | grep '^web1 '
            kill $!
            wait
            """);
        servers.On(1, Trial);

        Assert.Contains("start this one", servers.On(1, "! serf members 2>&1"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_start_warns_of_variables()
    {
        Require.Isolation("ip");
        Servers servers = Keep(new Servers(Folder, 1));
        string log = servers.On(1, $$"""
            serf init
            export SERF_AGENT_TAGS='pod=$(POD)'
            {{SetUp}}
            serf leave
            wait
            cat serf.log
            """);

        Assert.Contains("variables are not expanded (SERF_AGENT_TAGS)", log, StringComparison.Ordinal);
    }
}
