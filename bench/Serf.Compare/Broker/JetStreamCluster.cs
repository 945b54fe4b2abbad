using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>Three NATS servers, whose streams have a replica in the files of each: the yardstick of a broker.</summary>
internal sealed class JetStreamCluster : IDisposable
{
    /// <summary>The remark on a measurement without the servers.</summary>
    public const string Missing = "JetStream is left out: nats-server is not installed";

    public const int ServerCount = 3;

    private static readonly string? _program = SearchPath.Find("nats-server");
    private static readonly Lazy<string> _copy = new(() => MemoryCopies.Of(_program!, "nats"));
    private static readonly TimeSpan _limit = TimeSpan.FromSeconds(30);

    private readonly ProductionSetup _files = new();
    private readonly List<ChildProcess> _servers = [];
    private readonly Dictionary<string, int> _leaders = [];

    public JetStreamCluster()
    {
        try
        {
            _servers.AddRange(Enumerable.Range(0, ServerCount).Select(Start));

            // Servers drop requests until they have elected a leader.
            _ = Call("STREAM.NAMES", "{}", patience: TimeSpan.FromMilliseconds(200));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public static bool IsInstalled => _program is not null;

    public static string Version => Command.Run(_limit, _program!, "--version").Output.Trim();

    public IReadOnlyList<ChildProcess> Servers => _servers;

    /// <summary>The server of a client. Clients are spread evenly.</summary>
    public static IPEndPoint EndpointOf(int client) => new(Node.IpOf(client % ServerCount), Node.RpcPort);

    public string PathOf(string name) => _files.PathOf(name);

    public NatsConnection Open(int client)
    {
        IPEndPoint server = EndpointOf(client);
        for (long start = Stopwatch.GetTimestamp(); ; Thread.Sleep(2))
        {
            if (LoopbackSocket.TryConnect(server.Address.GetAddressBytes(), server.Port) is { } socket)
            {
                return new NatsConnection(socket);
            }

            if (_servers[client % ServerCount].Look() || Stopwatch.GetElapsedTime(start) > _limit)
            {
                throw new TimeoutException(
                    $"NATS does not answer: {File.ReadAllText(PathOf($"{client % ServerCount}.log"))}");
            }
        }
    }

    /// <summary>Creates a stream for the subject of the same name.</summary>
    /// <returns>A publisher at the stream's leader, which saves each message a hop.</returns>
    public JetStreamPublisher CreateStream(string name, string retention)
    {
        JsonNode? cluster = Call($"STREAM.CREATE.{name}", $$"""
            {"name":"{{name}}","subjects":["{{name}}"],"storage":"file",
            "retention":"{{retention}}","num_replicas":{{ServerCount}}}
            """.ReplaceLineEndings(""))["cluster"];
        if (cluster?["replicas"] is not JsonArray { Count: ServerCount - 1 } || (string?)cluster["leader"] is not ['s', char leader])
        {
            throw new InvalidOperationException($"The stream {name} lacks replicas: {cluster?.ToJsonString()}");
        }

        _leaders[name] = leader - '0';
        return new JetStreamPublisher(OpenLeaderOf(name), name);
    }

    public NatsConnection OpenLeaderOf(string stream) => Open(_leaders[stream]);

    /// <summary>The leader of the stream is first.</summary>
    public ChildProcess[] ServersOf(string stream) => [.. _servers[_leaders[stream]..], .. _servers[.._leaders[stream]]];

    /// <summary>Repeats a request of the JetStream API until it succeeds.</summary>
    /// <param name="patience">How long each attempt may take.</param>
    public JsonNode Call(string subject, string body, TimeSpan? patience = null)
    {
        string answer = "no answer";
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < _limit; Thread.Sleep(100))
        {
            using NatsConnection connection = Open(0);
            string inbox = $"_INBOX.{Guid.NewGuid():N}";
            connection.Send($"SUB {inbox} 1\nPUB $JS.API.{subject} {inbox} {body.Length}\n{body}\n");
            JsonNode? reply = null;
            while (reply is null && connection.HasInputWithin(patience ?? TimeSpan.FromSeconds(5)))
            {
                connection.Read(payload => reply = JsonNode.Parse(answer = Encoding.UTF8.GetString(payload)));
            }

            if (reply is not null && reply["error"] is null)
            {
                return reply;
            }
        }

        throw new TimeoutException($"NATS, {subject}: {answer}");
    }

    public void Dispose()
    {
        _servers.ForEach(server => server.Dispose());
        _files.Dispose();
    }

    private static string RouteOf(int server) => $"nats://{Node.IpOf(server)}:{Node.GossipPort}";

    private ChildProcess Start(int server) => ChildProcess.Start(
        [
            _copy.Value, "--name", $"s{server}", "--addr", $"{Node.IpOf(server)}", "--port", $"{Node.RpcPort}",
            "--jetstream", "--store_dir", PathOf($"{server}"), "--cluster_name", "cmp", "--cluster", RouteOf(server),
            "--routes", string.Join(',', Enumerable.Range(0, ServerCount).Where(other => other != server).Select(RouteOf)),
        ],
        PathOf($"{server}.log"));
}
