using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Cluster.Results;

namespace Serf.Deploys.Rollouts;

/// <summary>One record for each server of which a rollout has heard.</summary>
internal sealed class ServerTable(EventOutcome outcome)
{
    private readonly SortedDictionary<string, ServerProgress> _servers = new(StringComparer.Ordinal);

    /// <summary>In the order of their names.</summary>
    public List<ServerProgress> All => [.. _servers.Values];

    /// <summary>Those that have a place in the batches, in that order.</summary>
    public List<ServerProgress> Rest =>
    [
        .. _servers.Values.Where(static one => one.HasPlace)
            .OrderBy(static one => one.Rank).ThenBy(static one => one.Member.Name),
    ];

    public static List<string> NamesOf(List<ServerProgress> servers) => servers.ConvertAll(static one => one.Name);

    public static List<RpcMember> MembersOf(List<ServerProgress> servers) =>
        servers.ConvertAll(static one => one.Member);

    /// <summary>A server that is new here is <see cref="ServerStage.Outside"/>.</summary>
    public ServerProgress Of(string name)
    {
        if (!_servers.TryGetValue(name, out ServerProgress? server))
        {
            server = new ServerProgress(name, outcome);
            _servers.Add(name, server);
        }

        return server;
    }

    public ServerProgress Of(RpcMember member) => Of(MemberSelection.NameOf(member));

    public List<ServerProgress> Where(Predicate<ServerProgress> isWanted) => All.FindAll(isWanted);

    public List<ServerProgress> At(ServerStage stage) => Where(one => one.Stage == stage);
}
