using System;
using Serf.Agent.Api.Http.Endpoints;
using Serf.Agent.Configuration;
using Serf.Agent.Store;
using Serf.Agent.Telemetry;
using Serf.Host;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Server;

namespace Serf.Agent.Api.Http;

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

    protected override bool QueuesClients => true;

    /// <summary>Creates the HTTP port from the settings.</summary>
    /// <param name="guard">The guard of the RPC port, which has the same token.</param>
    /// <exception cref="SerfException">The port cannot be opened.</exception>
    public static HttpServer Open(
        AgentOptions options, IClientAgent agent, TokenGuard guard, IPastEvents past, AgentMetrics metrics,
        NodeMailbox mailbox)
    {
        string address = options.Get(Settings.HttpAddress);
        ClientListener listener = ClientListener.Open(address, SocketAccess.ModeOf(options, Settings.HttpMode));
        NodeAddress bound = SocketText.Address(listener.Socket.LocalEndPoint);
        if ((OpenPort.WarningOf(options, bound, RightsOf(options)) ?? LocalWarningOf(options)) is { } warning)
        {
            agent.Log.Write(LogLevel.Warn, "agent.http: " + warning);
        }

        ByteString node = ByteString.FromText(options.Get(Settings.NodeName));
        HttpGate gate = new(
            agent.AuthKey,
            [node.ToString(), .. options.Get(Settings.HttpHosts)],
            UnixEndPoint.HasScheme(address))
        {
            AllowsControl = options.Get(Settings.HttpControl),
            ReadToken = agent.ReadAuthKey,
        };
        EventFeeds feeds = new(past, node, agent.Members);
        RunTotals runs = new();
        MetricsPage page = new(agent, node, metrics, runs);
        HttpRouter site = new(agent, gate, guard, feeds, page, new SystemEntropy()) { Room = HttpRoom.OfThisProcess() };
        return new HttpServer(listener, site, feeds, runs, agent.Log, mailbox)
        {
            ConnectionCountMax = site.Room.ConnectionCount,
        };
    }

    /// <summary>Checks the settings without opening the port.</summary>
    /// <exception cref="SerfException">With the text of <see cref="Open"/>.</exception>
    public static void Check(AgentOptions options, ILog log)
    {
        string address = options.Get(Settings.HttpAddress);
        _ = SocketAccess.ModeOf(options, Settings.HttpMode);
        if (address.Length > 0)
        {
            ClientListener.Check(address);
            if ((OpenPort.WarningOf(options, address, RightsOf(options)) ?? LocalWarningOf(options)) is { } warning)
            {
                log.Write(LogLevel.Warn, warning);
            }
        }
    }

    internal override IClientSession NewSession(ClientConnection connection, Instant now) =>
        new HttpSession(site, connection, now) { IsBrief = ConnectionCount >= site.Room.LastingCountMax };

    protected override void Accepted(ClientConnection connection)
    {
        // Most clients make only one request. A line for each would fill the log.
    }

    // A loopback port without a token is usual, unless it gives away the keys or defeats the RPC socket.
    private static string? LocalWarningOf(AgentOptions options) =>
        !options.Config.Has(Settings.RpcAuth) && !UnixEndPoint.HasScheme(options.Get(Settings.HttpAddress))
        && (options.Get(Settings.HttpControl) || UnixEndPoint.HasScheme(options.Get(Settings.RpcAddress)))
            ? $"Every user on this machine can {RightsOf(options)}: set a token (rpc_auth) or use a Unix socket for "
                + "http_addr"
            : null;

    private static string RightsOf(AgentOptions options) => options.Get(Settings.HttpControl)
        ? "control this agent and read the gossip keys over HTTP"
        : "read the cluster and send events over HTTP";
}
