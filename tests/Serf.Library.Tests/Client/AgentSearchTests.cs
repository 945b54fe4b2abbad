using System;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native;
using Serf.Native.Client;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>How a client finds its agent, and what it says if it finds none.</summary>
public sealed class AgentSearchTests
{
    private static readonly TimeSpan _long = TimeSpan.FromMinutes(1);

    [Fact]
    public void Only_a_client_without_an_address_looks_for_the_sockets_of_a_setup()
    {
        SerfClientOptions unset = new();
        Assert.Equal(("127.0.0.1:7373", "local"), (unset.Address, unset.Target));
        Assert.Equal("127.0.0.1:7373", new SerfClientOptions { Address = "127.0.0.1:7373" }.Target);
        Assert.Equal(
            ["unix:///run/serf/serf.sock", "unix:///home/anna/.serf/serf.sock", "127.0.0.1:7373"],
            AgentSearch.LocalAddresses("/home/anna").Select(static address => address.ToString()));
        Assert.Equal(2, AgentSearch.LocalAddresses("/" + new string('x', 200)).Count);
    }

    [Fact]
    public async Task The_first_agent_that_answers_is_kept()
    {
        using AgentProcess first = new(AgentProcess.Ours, "a");
        using AgentProcess second = new(AgentProcess.Ours, "b");
        first.RpcAddress = $"unix://{first.Folder}/rpc";
        AgentSearch search = new([AgentAddress.Parse(first.RpcAddress), AgentAddress.Parse(second.RpcAddress)]);
        string both = (await Assert.ThrowsAsync<ClusterException>(ConnectAsync)).Message;
        Assert.Contains(first.RpcAddress + ": the socket does not exist", both, StringComparison.Ordinal);
        Assert.Contains(second.RpcAddress, both, StringComparison.Ordinal);

        await second.StartAsync();
        await ConnectAsync();
        await first.StartAsync();
        second.Kill();
        await Assert.ThrowsAsync<ClusterException>(ConnectAsync);

        async Task ConnectAsync() => (await search.ConnectAsync("", _long, CancellationToken.None)).Close();
    }

    [Fact]
    public void A_closed_socket_names_the_setting_that_opens_it() => Assert.Contains(
        "rpc_group", AgentAddress.Parse("unix:///a").Describe(new SocketException((int)SocketError.AccessDenied)),
        StringComparison.Ordinal);

    [Fact]
    public async Task No_exception_shows_a_token()
    {
        string secret = new('s', 120);
        using AgentProcess agent = new(AgentProcess.Ours, "a");
        await AgentFaultTests.StartAsync(agent, """{"rpc_auth": "right"}""");
        SerfClientOptions[] mistakes =
        [
            new() { Address = secret }, new() { Address = "serf1:" + secret }, new() { Address = "unix://" + secret },
            new() { Address = secret + "@" + agent.RpcAddress }, new() { Address = agent.RpcAddress, Token = secret },
        ];
        foreach (SerfClientOptions options in mistakes)
        {
            Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => SerfCluster.ConnectAsync(options));
            Assert.DoesNotContain(secret, failure.ToString(), StringComparison.Ordinal);
        }
    }
}
