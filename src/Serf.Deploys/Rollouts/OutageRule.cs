using System;
using System.Linq;
using Serf.Cluster.Results;

namespace Serf.Deploys.Rollouts;

/// <summary>
/// The further rule of an automatic rollback: <b>an outage takes no further server</b>.
/// </summary>
/// <remarks>
/// <see cref="BatchRule"/> gives each version one batch of serving servers, and the deploy has used up its own. If a
/// database has failed, the rollback would take a second batch that nobody has asked for, and on two servers the last
/// one. A server that fails both versions does not show whether it is broken, or the database is. A server in service
/// does, so the rollback asks one. If none can tell, it goes on as if a person had typed it.
/// </remarks>
internal sealed class OutageRule(ServerTable servers, OutageCheck check)
{
    /// <param name="send">What a rollback would send that a person has typed.</param>
    public BatchDecision Limit(BatchDecision send)
    {
        // The batch takes no server.
        if (!send.Servers.Take(send.Room).Any(static one => BatchRule.CostsServer(one.Service)))
        {
            return send;
        }

        // The version has passed since it last failed, which says more than a check.
        ulong failedAt = LastBatchOf(HasFailed);
        if (LastBatchOf(static one => one.HasSucceeded) > failedAt)
        {
            return send;
        }

        // Nothing points to an outage, and one sick server must not stop the rollback by being the one that is asked.
        if (failedAt == 0 && !servers.All.Exists(IsUpWithoutService))
        {
            return send;
        }

        if (!check.IsAsked)
        {
            return new(NextAction.AskServer, []);
        }

        // The check has passed, or no server can tell.
        if (check.Answer is not { HasPassed: false })
        {
            return send;
        }

        // These cost nothing, and a success there would show that the version works.
        if (send.Servers.FindAll(static one => !BatchRule.CostsServer(one.Service)) is [_, ..] free)
        {
            return send with { Servers = free };
        }

        // The outage may end before their timeout.
        if (servers.Where(static one => one.IsPending) is [_, ..] pending)
        {
            return new(NextAction.AwaitVerdicts, pending);
        }

        return new(NextAction.StopForOutage, servers.Rest);
    }

    private static bool IsUpWithoutService(ServerProgress server) =>
        server is { TakesPart: true, IsAlive: true } && BatchRule.IsOutOfService(server.Service);

    // Or it has not passed so far. No outage explains a refusal, or a server that has gone down.
    private static bool HasFailed(ServerProgress server) => (server.IsPending || server.IsUnsuccessful)
        && !BatchRule.HasStartedNothing(server) && server.Report?.State != RunState.Down;

    /// <returns>The Lamport time of the last batch that such a server has had; 0 for none.</returns>
    private ulong LastBatchOf(Predicate<ServerProgress> isMeant) =>
        servers.Where(isMeant).Select(static one => one.Batch?.Id.Time ?? 0).DefaultIfEmpty().Max();
}
