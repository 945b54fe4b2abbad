using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Links;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>
/// A Valkey or Redis primary and its replicas, each with an append-only file. The primary syncs before it answers, as
/// the sender of an event does.
/// </summary>
internal sealed class RedisCluster : IDisposable
{
    /// <summary>The remark on a measurement without the servers.</summary>
    public const string Missing = "Valkey is left out: neither valkey-server nor redis-server is installed";

    private static readonly string? _program = SearchPath.Find("valkey-server") ?? SearchPath.Find("redis-server");
    private static readonly TimeSpan _limit = TimeSpan.FromSeconds(30);

    private readonly ProductionSetup _files = new();
    private readonly List<ChildProcess> _servers = [];

    public RedisCluster(int serverCount)
    {
        try
        {
            for (int server = 0; server < serverCount; server++)
            {
                _servers.Add(Start(server));
                Open(server).Dispose();
            }

            LimitedNetwork.Await("the replicas follow", () => Enumerable.Range(1, serverCount - 1).All(IsFollowing));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public static bool IsInstalled => _program is not null;

    public static string Version => LimitedNetwork.Run(_program!, "--version").Output.Split(" sha=")[0].Trim();

    /// <summary>The primary is first.</summary>
    public IReadOnlyList<ChildProcess> Servers => _servers;

    public static string PrimaryAddress => $"{Node.IpOf(0)}:{Node.RpcPort}";

    public string PathOf(string name) => _files.PathOf(name);

    /// <summary>Connects to the server of a client. Clients are spread evenly, and the first is at the primary.</summary>
    public RedisConnection Open(int client)
    {
        int server = client % _servers.Count;
        for (long start = Stopwatch.GetTimestamp(); ; Thread.Sleep(2))
        {
            if (LoopbackSocket.TryConnect(Node.IpOf(server).GetAddressBytes(), Node.RpcPort) is { } socket)
            {
                return new RedisConnection(socket);
            }

            if (_servers[server].Look() || Stopwatch.GetElapsedTime(start) > _limit)
            {
                throw new TimeoutException($"{_program} does not answer: {File.ReadAllText(_files.PathOf($"{server}.log"))}");
            }
        }
    }

    public void Dispose()
    {
        _servers.ForEach(server => server.Dispose());
        _files.Dispose();
    }

    private bool IsFollowing(int replica)
    {
        using RedisConnection connection = Open(replica);
        return connection.Call("INFO replication").Contains("master_link_status:up", StringComparison.Ordinal);
    }

    private ChildProcess Start(int server)
    {
        string[] role = server == 0
            ? ["--appendfsync", "always"]
            : ["--appendfsync", "everysec", "--replicaof", $"{Node.IpOf(0)}", $"{Node.RpcPort}"];
        return ChildProcess.Start(
            [
                _program!, "--bind", $"{Node.IpOf(server)}", "--port", $"{Node.RpcPort}",
                "--dir", Directory.CreateDirectory(_files.PathOf($"{server}")).FullName, "--save", "", "--appendonly", "yes",
                "--auto-aof-rewrite-percentage", "0", "--repl-diskless-sync-delay", "0", .. role,
            ],
            _files.PathOf($"{server}.log"));
    }
}
