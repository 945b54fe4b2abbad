using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>Reports whether this instance is in a cluster of the expected size, and can take its jobs.</summary>
internal sealed class SerfHealthCheck(ISerfCluster cluster, int aliveMin) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken) =>
        Task.FromResult(Check());

    private HealthCheckResult Check()
    {
        ClusterState state = cluster.State;
        if (state != ClusterState.Joined)
        {
            string problem = state == ClusterState.Stopped ? "The node has stopped"
                : state == ClusterState.Joining ? "The node has not joined a cluster yet"
                : "Not connected to the agent";
            return HealthCheckResult.Unhealthy(problem, cluster.Completion.Exception?.InnerException);
        }

        if (cluster is ClusterFront { Backend: IJobBackend { HandlerRefusal: { } refusal } })
        {
            return HealthCheckResult.Unhealthy(refusal);
        }

        int alive = 0;
        foreach (Member member in cluster.Members)
        {
            alive += member.State == MemberState.Alive ? 1 : 0;
        }

        return alive < aliveMin
            ? HealthCheckResult.Degraded($"Alive members: {alive}, expected: {aliveMin}")
            : HealthCheckResult.Healthy($"Alive members: {alive}");
    }
}
