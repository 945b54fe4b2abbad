using System;
using System.Collections.Generic;
using System.IO;
using System.Net.Sockets;
using Serf.Cli.Client;
using Serf.Cli.Platform;
using Serf.Setup.Node;
using Xunit;

namespace Serf.Tests.Cli.Platform;

public sealed class AgentSearchTests : IDisposable
{
    private const string Port = "127.0.0.1:7373";

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-search-").FullName;
    private readonly List<Socket> _sockets = [];
    private readonly List<string> _down = [];
    private readonly List<string> _denied = [];
    private readonly StringWriter _warnings = new();

    public void Dispose()
    {
        _sockets.ForEach(static socket => socket.Dispose());
        _warnings.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData("""{ "rpc_addr": "unix://@/serf.sock", "keyring_file": "@/keyring" }""", true)]
    [InlineData("""{ "rpc_addr": "unix://@/../a/serf.sock" }""", true)]
    [InlineData("""{ "rpc_addr": "unix://@/serf.sock", }""", true)]
    [InlineData("""{ "rpc_addr": "unix://@/other.sock" }""", false)]
    [InlineData("""{ "keyring_file": "@/keyring" }""", false)]
    [InlineData(null, false)]
    public void A_socket_wins_over_the_port_only_if_the_setup_made_it(string? config, bool wins)
    {
        NodePlace place = Place("a", config);
        Assert.Equal(wins ? place.RpcAddress : Port, Connect(new([place], Port)));

        _down.Add(Port);
        Assert.Equal(place.RpcAddress, Connect(new([place], Port)));
        Assert.Empty(_warnings.ToString());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_stopped_agent_of_a_setup_is_named_and_only_another_setup_replaces_it(bool hasCrashed)
    {
        NodePlace place = SetUp("a");
        NodePlace other = SetUp("b");
        _down.Add(place.RpcAddress);
        if (!hasCrashed)
        {
            File.Delete(place.SocketPath);
        }

        RpcClientException error = Assert.Throws<RpcClientException>(() => Connect(new([place], Port)));
        Assert.True(error.IsAway);
        Assert.StartsWith(place.RpcAddress, error.Message, StringComparison.Ordinal);
        Assert.EndsWith($"serf agent -config-dir={place.ConfigDirectory}", error.Message, StringComparison.Ordinal);

        Assert.Equal(other.RpcAddress, Connect(new([place, other], Port)));
        Assert.Contains($"no agent answers at {place.RpcAddress}", _warnings.ToString(), StringComparison.Ordinal);

        File.WriteAllText(place.ConfigDirectory + "/own.json", $$"""{ "rpc_addr": "{{Port}}" }""");
        Assert.Equal(Port, Connect(new([place], Port)));
    }

    [Fact]
    public void A_command_keeps_to_its_agent_while_that_is_down()
    {
        NodePlace place = SetUp("a");
        AgentSearch search = new([place], Port);
        Assert.Equal(place.RpcAddress, Connect(search));

        _down.Add(place.RpcAddress);
        Assert.True(Assert.Throws<RpcClientException>(() => Connect(search)).IsAway);
    }

    [Fact]
    public void Who_may_not_open_the_socket_of_a_setup_gets_only_another_setup_and_is_told()
    {
        NodePlace service = SetUp("a");
        NodePlace home = SetUp("b");
        _denied.Add(service.RpcAddress);

        RpcClientException refusal =
            Assert.Throws<RpcClientException>(() => Connect(new([service, Place("c", null)], Port)));
        Assert.True(refusal.IsDenied);
        Assert.Contains("sudo", refusal.Message, StringComparison.Ordinal);

        Assert.Equal(home.RpcAddress, Connect(new([service, home], Port)));
        Assert.Contains($"may not open {service.RpcAddress}", _warnings.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Without_any_agent_the_error_stays_and_a_hint_names_the_variable()
    {
        _down.Add(Port);

        RpcClientException failure = Assert.Throws<RpcClientException>(() => Connect(new([], Port)));

        Assert.Equal(Port, failure.Message);
        Assert.Contains("SERF_RPC_ADDR", failure.NextStep, StringComparison.Ordinal);
        using AgentPoll<string> poll = new(() => throw failure, static _ => "");
        Assert.Equal(failure.NextStep, Assert.Throws<RpcClientException>(poll.Need).NextStep);
    }

    private string Connect(AgentSearch search) => search.Connect(
        address => _down.Contains(address) || _denied.Contains(address)
            ? throw new RpcClientException(address, isAway: true) { IsDenied = _denied.Contains(address) }
            : address,
        _warnings);

    private NodePlace SetUp(string name) => Place(name, """{ "rpc_addr": "unix://@/serf.sock" }""");

    private NodePlace Place(string name, string? config)
    {
        NodePlace place = NodePlace.In(Directory.CreateDirectory(Path.Combine(_folder, name)).FullName);
        _sockets.Add(new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified));
        _sockets[^1].Bind(new UnixDomainSocketEndPoint(place.SocketPath));
        if (config is not null)
        {
            File.WriteAllText(place.ConfigPath, config.Replace("@", place.ConfigDirectory, StringComparison.Ordinal));
        }

        return place;
    }
}
