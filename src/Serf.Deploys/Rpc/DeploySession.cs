using System;
using System.Collections.Generic;
using Serf.Cluster.Rpc;
using Serf.Deploys.Kept;

namespace Serf.Deploys.Rpc;

/// <summary>The commands for kept events and for the claims to turns.</summary>
/// <param name="deploys">Null if the agent has none.</param>
/// <param name="kept">Lists the kept names with their verdicts.</param>
internal sealed class DeploySession(RpcConnection connection, DeploysExtension? deploys, Func<List<KeptStatus>> kept)
    : IRpcCommands
{
    private static readonly RpcTable<DeploySession> _table = new()
    {
        { RpcDeployCommands.Kept, static session => session.ListKept() },
        { RpcDeployCommands.Claim, static (session, request) => session.Claim(request) },
    };

    public RpcTable Table => _table;

    public void Closed() => deploys?.Claims.Release(this);

    private void ListKept()
    {
        List<RpcKept> names = kept().ConvertAll(static one => new RpcKept(one));
        bool isFetching = deploys is not null
            && (deploys.Kept.Exchange.IsFetching || deploys.Kept.Copies.IsSearching(connection.Host.Clock));
        connection.Reply("", new KeptReply(names, isFetching, deploys?.Kept.Cluster.Span.ToArray() ?? []));
    }

    private void Claim(ClaimRequest request) => connection.Reply(deploys is null
        ? "this node holds no claims"
        : deploys.Claims.Hold(this, request.Claim ?? [], new(request.Key ?? []), connection.Host.Clock));
}
