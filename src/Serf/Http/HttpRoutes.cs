using Serf.Dashboard.Http;
using Serf.Deploys.Http;
using Serf.Http.Endpoints;
using Serf.Http.Metrics;
using Serf.Jobs.Http;
using Serf.Primitives;
using Serf.Rpc.Server;

namespace Serf.Http;

/// <summary>The list of the classes that have paths on the HTTP port. No request matches two paths.</summary>
internal static class HttpRoutes
{
    public static HttpRoute[] All(
        IClientAgent agent, HttpGate gate, EventFeeds feeds, MetricsPage metrics, IEntropy entropy)
    {
        OpenEvents open = new(agent, feeds.Past);
        return
        [
            .. new MonitorEndpoints(agent, metrics).Routes(),
            .. new MemberEndpoints(agent, feeds).Routes(),
            .. new EventEndpoints(agent, feeds, gate, open).Routes(),
            .. new RepairEndpoints(agent, gate).Routes(),
            .. new ControlEndpoints(agent, gate).Routes(),
            .. new QueueEndpoints(agent, gate, open).Routes(),
            .. new KeptEndpoints(agent).Routes(),
            .. new DashboardEndpoints(entropy).Routes(),
        ];
    }
}
