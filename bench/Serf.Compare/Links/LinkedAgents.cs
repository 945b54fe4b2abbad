using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Links;

/// <summary>An encrypted agent with an event store on each host. The receivers handle the event <c>deploy</c>.</summary>
internal sealed class LinkedAgents : IDisposable
{
    private const string Probe = "probe";

    private readonly Binary _binary;
    private readonly LimitedNetwork _network;
    private readonly string _folder;
    private readonly List<ChildProcess> _agents = [];
    private readonly List<Socket> _sockets = [];
    private readonly List<RpcClient> _clients = [];

    public LinkedAgents(Binary binary, LimitedNetwork network, string folder)
    {
        (_binary, _network, _folder) = (binary, network, folder);
        string key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        try
        {
            foreach (LinkedHost host in network.Hosts)
            {
                string[] role = host == network.Sender
                    ? []
                    : [$"-join={network.Sender.Address}", "-event-handler=user:deploy=true"];
                _agents.Add(host.Start(
                    [
                        binary.Path, "agent", $"-node=n{host.Number}", $"-bind={host.Address}", $"-encrypt={key}",
                        $"-rpc-addr=127.0.0.1:{Node.RpcPort}", $"-event-store={folder}/store{host.Number}", Alarms.Flag,
                        .. role,
                    ],
                    LogOf(host)));
                _sockets.Add(host.Connect(Node.RpcPort));
                _clients.Add(new RpcClient(_sockets[^1]));
            }

            _clients.ForEach(client =>
                LimitedNetwork.Await("all members are alive", () => client.Members() == (_clients.Count, 0, 0)));
            _clients[1..].ForEach(client => client.OpenStream($"user:{Probe}"));
            Thread.Sleep(TimeSpan.FromSeconds(2));
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>How often an agent has suspected another one, or declared it failed.</summary>
    public int AlarmCount => _network.Hosts.Sum(host => File.ReadLines(LogOf(host)).Count(line =>
        line.Contains("EventMemberFailed", StringComparison.Ordinal) || line.Contains("Suspect ", StringComparison.Ordinal)));

    /// <returns>Seconds from the start of the command until it has the results of all handlers.</returns>
    public double Deploy(string? path) => LimitedNetwork.Run(
    [
        .. _network.Sender.Inside, _binary.Path, "event", $"-rpc-addr=127.0.0.1:{Node.RpcPort}", "-wait",
        "-coalesce=false", .. path is null ? [] : new[] { $"-file={path}" }, "deploy",
    ]).Taken.TotalSeconds;

    /// <returns>Milliseconds until another event of the sender has reached a client of every receiver.</returns>
    public double TimeEvent()
    {
        byte[] record = new byte[4096];
        long start = Stopwatch.GetTimestamp();
        _clients[0].SendEvent(Probe, []);
        _sockets[1..].ForEach(socket => socket.Receive(record));
        return Stopwatch.GetElapsedTime(start).TotalMilliseconds;
    }

    public void Dispose()
    {
        _clients.ForEach(client => client.Dispose());
        _agents.ForEach(agent => agent.Dispose());
    }

    private string LogOf(LinkedHost host) => $"{_folder}/agent{host.Number}.log";
}
