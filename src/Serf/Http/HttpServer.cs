using System;
using Serf.Agent.Api;
using Serf.Agent.Api.Rpc;
using Serf.Agent.Configuration;
using Serf.Agent.Telemetry;
using Serf.Host;
using Serf.Hosts.History;
using Serf.Http.Endpoints;
using Serf.Http.Metrics;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Server;

namespace Serf.Http;

/// <summary>
/// The HTTP port. A framework would make the program 5 MB larger and double its memory; this costs about
/// 70 kB.
/// </summary>
/// <param name="listener">The server owns it.</param>
/// <param name="feeds">Receives all events of the node.</param>
/// <param name="runs">Receives all runs of handlers.</param>
internal sealed class HttpServer(
    ClientListener listener, HttpRouter site, EventFeeds feeds, RunTotals runs, ILog log, NodeMailbox mailbox)
    : ClientServer(listener, log, mailbox)
{
    public EventFeeds Feeds => feeds;

    public RunTotals Runs => runs;

    protected override string LogPrefix => "agent.http: ";

    protected override TimeSpan SweepInterval => TimeSpan.FromSeconds(1);

    /// <summary>Creates the HTTP port from the settings.</summary>
    /// <param name="rpc">It may have the same token, and shares the memory for requests.</param>
    /// <exception cref="SerfException">The port cannot be opened.</exception>
    public static HttpServer Open(
        AgentOptions options, IClientAgent agent, RpcServer rpc, IPastEvents past, AgentMetrics metrics,
        NodeMailbox mailbox)
    {
        string address = options.Get(Settings.HttpAddress);
        uint mode = SocketAccess.ModeOf(options, Settings.HttpMode);
        ClientListener listener = ClientListener.Open(address, mode);
        ByteString node = ByteString.FromText(options.Get(Settings.NodeName));
        bool isFile = UnixEndPoint.HasScheme(address);
        bool isLocked = !agent.AuthKey.IsEmpty;
        ByteString token = isLocked ? agent.AuthKey : ByteString.FromText(agent.Dashboard.Token);
        HttpGate gate = new(token)
        {
            AllowsControl = options.Get(Settings.HttpControl),
            ReadToken = agent.ReadAuthKey,
            IsLocked = isLocked,

            // The agent's own user can always open the RPC socket.
            IsRpcOpen = () => (isFile && SocketAccess.IsOwnerOnly(mode)) || SocketAccess.IsRpcOpenToAll(options),
        };
        EventFeeds feeds = new(past, node, agent.Members);
        RunTotals runs = new();
        MetricsPage page = new(agent, node, metrics, runs);
        HttpRoute[] routes = HttpRoutes.All(agent, gate, feeds, page, new SystemEntropy());
        HttpRouter site = new(agent, gate, rpc.Guard, routes) { Room = HttpRoom.OfThisProcess(rpc.Bodies) };
        return new HttpServer(listener, site, feeds, runs, agent.Log, mailbox)
        {
            ConnectionCountMax = site.Room.ConnectionCount,
        };
    }

    /// <summary>Checks the settings without opening the port.</summary>
    /// <exception cref="SerfException">With the text of <see cref="Open"/>.</exception>
    public static void Check(AgentOptions options)
    {
        string address = options.Get(Settings.HttpAddress);
        _ = SocketAccess.ModeOf(options, Settings.HttpMode);
        if (address.Length > 0)
        {
            ClientListener.Check(address);
        }
    }

    internal override IClientSession NewSession(ClientConnection connection, Instant now) =>
        new HttpSession(site, connection, now)
        {
            Caller = site.Gate.CallerOf(connection.IsLocal),
            IsBrief = ConnectionCount >= site.Room.LastingCountMax,
        };

    protected override void Accepted(ClientConnection connection)
    {
        // Most clients make only one request. A line for each would fill the log.
    }
}
