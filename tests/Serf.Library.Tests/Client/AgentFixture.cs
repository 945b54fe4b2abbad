using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;
using Serf.Library.Tests.Contract;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Client;

public sealed class NativeAgentContractTests() : ClusterContract(new AgentFixture(AgentProcess.Ours));

[Trait("Category", "Long")]
public sealed class PeerAgentContractTests() : ClusterContract(new AgentFixture(AgentProcess.Peer));

/// <summary>Each member is an agent with a client.</summary>
internal sealed class AgentFixture(string program) : ClusterFixture
{
    private readonly List<AgentProcess> _agents = [];
    private readonly List<ISerfCluster> _clients = [];

    public override Capabilities Capabilities => program == AgentProcess.Peer
        ? Capabilities.None
        : Capabilities.NoHandlerReports | Capabilities.EventTargets | Capabilities.Claims
            | Capabilities.FailureReports;

    public override int TagsSizeMax => 512;

    public override int EventSizeMax => program == AgentProcess.Peer ? 512 : base.EventSizeMax;

    public override async Task<ISerfCluster> AddAsync(string name, IReadOnlyDictionary<string, string> tags, bool votes)
    {
        AgentProcess agent = NewAgent(name);
        List<string> flags = [.. tags.Select(static tag => $"-tag={tag.Key}={tag.Value}")];
        if (votes && Capabilities.HasFlag(Capabilities.Claims))
        {
            flags.Add($"-event-store={agent.Folder}/store");
        }
        else if (Capabilities.HasFlag(Capabilities.Claims))
        {
            flags.Add("-event-store=off");
        }

        await agent.StartAsync(flags);
        ISerfCluster client = await ConnectAsync(new() { Address = agent.RpcAddress });
        if (_agents.Count > 1)
        {
            await JoinAsync(client, _agents[0].GossipAddress);
        }

        return client;
    }

    /// <summary>An agent that is not started yet.</summary>
    public AgentProcess NewAgent(string name)
    {
        _agents.Add(new AgentProcess(program, name));
        return _agents[^1];
    }

    public async Task<ISerfCluster> ConnectAsync(SerfClientOptions options)
    {
        ISerfCluster client = await SerfCluster.ConnectAsync(options);
        _clients.Add(client);
        return client;
    }

    public override Task KillAsync(string name)
    {
        _agents.Single(agent => agent.Name == name).Kill();
        return Task.CompletedTask;
    }

    public override async ValueTask DisposeAsync()
    {
        try
        {
            await Task.WhenAll(_clients.Select(static client => client.DisposeAsync().AsTask()))
                .WaitAsync(TimeSpan.FromMinutes(1));
        }
        finally
        {
            _agents.ForEach(static agent => agent.Dispose());
        }
    }
}
