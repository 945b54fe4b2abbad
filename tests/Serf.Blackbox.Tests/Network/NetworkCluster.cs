using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Endurance;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Network;

/// <summary>An agent on each host, all of one program and one profile. Each cluster has ports of its own.</summary>
public sealed class NetworkCluster : IDisposable
{
    // HashiCorp Serf cannot gossip many more events than these.
    private const double Rate = 2;

    // A sender waits for each answer, so a burst needs several.
    private const int BurstSenderCount = 16;
    private const double BurstRate = 25;

    private readonly List<NetworkAgent> _agents = [];
    private readonly int _port;

    public NetworkCluster(NetworkTopology network, string folder, bool isOurs, bool isWan)
    {
        IsOurs = isOurs;
        IsWan = isWan;
        int offset = (isOurs ? 0 : 1) + (isWan ? 2 : 0);
        _port = Agent.GossipPort + offset;

        // By default, HashiCorp Serf can take minutes to find a failed member again.
        string configuration = Path.Combine(folder, $"reconnect-{_port}.json");
        File.WriteAllText(configuration, """{ "reconnect_interval": "1s" }""");

        // A busy disk would delay events too.
        string stores = Directory.CreateDirectory(Path.Combine(folder, $"stores-{_port}")).FullName;
        NetworkHost.RunOutside("mount", "-t", "tmpfs", "stores", stores);
        for (int node = 0; node < NetworkTopology.Count; node++)
        {
            string path = Path.Combine(folder, $"{(isOurs ? "ours" : "hashicorp")}-{Profile}-{NetworkTopology.Name(node)}");
            string address = $"{NetworkTopology.Address(node)}:{_port}";
            _agents.Add(new NetworkAgent(node, network.Host(node), Agent.RpcPort + offset, path,
            [
                isOurs ? Binaries.Ours : Binaries.Peer, "agent", $"-node={NetworkTopology.Name(node)}", $"-profile={Profile}",
                $"-bind={(node == NetworkTopology.Translated ? $"0.0.0.0:{_port}" : address)}", $"-advertise={address}",
                isOurs ? $"-event-store={stores}/{node}" : $"-config-file={configuration}",
            ]));
        }
    }

    public bool IsOurs { get; }

    public bool IsWan { get; }

    public string Name => $"{(IsOurs ? "Serf.Native" : "HashiCorp Serf")}, {Profile}";

    public IReadOnlyList<NetworkAgent> Agents => _agents;

    public List<(int Node, EnduranceSender Sender)> Senders { get; } = [];

    public bool IsWhole => _agents.All(agent => agent.Alive() == NetworkTopology.Count);

    public IEnumerable<(int Node, SentEvent Event)> Confirmed => Senders.SelectMany(
        one => one.Sender.Sent.Where(sent => sent.IsConfirmed).Select(sent => (one.Node, sent)));

    /// <summary>The events that an agent has not delivered. A restart interrupts the record of them.</summary>
    public IEnumerable<(NetworkAgent Agent, SentEvent Event)> Undelivered =>
        from sent in Confirmed
        from agent in _agents
        where agent.Exits.Count == 0 && !agent.Arrivals.ContainsKey(sent.Event.Payload)
        select (agent, sent.Event);

    /// <summary>A line for each event: when it was sent, confirmed, and delivered by each agent.</summary>
    public IEnumerable<string> Timeline => Confirmed.Select(sent => sent.Event).OrderBy(sent => sent.Start).Select(sent =>
        $"{sent.Payload} sent {sent.Start:0.00} confirmed {sent.At:0.00} delivered " + string.Join(' ', _agents.Select(
            agent => agent.Arrivals.TryGetValue(sent.Payload, out double at) ? $"{at:0.00}" : "-")));

    private string Profile => IsWan ? "wan" : "lan";

    /// <summary>Joins all agents. The second round tells each one of all others, which gossip does only slowly.</summary>
    public void Join()
    {
        _agents.ForEach(agent => agent.Follow());
        foreach (NetworkAgent agent in _agents[1..].Concat(_agents[1..]))
        {
            Join(agent, 0);
        }

        Eventually.True($"{Name} is whole", TimeSpan.FromMinutes(1), () => IsWhole);
    }

    /// <summary>Starts the agents that have exited, so that one crash does not hide other findings.</summary>
    public void Restart()
    {
        foreach (NetworkAgent agent in _agents.Where(agent => agent.Restart()).ToArray())
        {
            Join(agent, agent.Node == 0 ? 1 : 0);
        }
    }

    public void StartEvents(int seed) => _agents.ForEach(agent => Send(agent, agent.Name, Rate, (seed * 100) + agent.Node));

    public EnduranceSender[] StartBurst(int node) =>
    [
        .. Enumerable.Range(Senders.Count, BurstSenderCount).Select(seed => Send(_agents[node], $"burst{seed}", BurstRate, seed)),
    ];

    public void EndEvents() => Senders.ForEach(one => one.Sender.End());

    public void Dispose()
    {
        EndEvents();
        _agents.ForEach(agent => agent.Dispose());
    }

    private void Join(NetworkAgent agent, int other)
    {
        using RpcConnection connection = agent.Connect();
        connection.Call(
            "join",
            new() { ["Existing"] = new[] { $"{NetworkTopology.Address(other)}:{_port}" }, ["Replay"] = false },
            hasReplyBody: true);
    }

    private EnduranceSender Send(NetworkAgent agent, string name, double rate, int seed)
    {
        EnduranceSender sender = new(name, agent.Connect, rate, seed);
        Senders.Add((agent.Node, sender));
        return sender;
    }
}
