using Serf.Cluster.Results;
using Serf.Cluster.Rpc;

namespace Serf.Formats.Results;

/// <summary>Applies the rule for events to queries, where only a response is a success.</summary>
internal static class QueryOutcome
{
    /// <param name="kind">The kind of a node's last record for a query.</param>
    public static EventReport Of(string kind) => kind switch
    {
        RpcNames.Response => new(RunState.Ended, []),
        RpcNames.NoHandler => new(RunState.NoHandler, []),
        _ => new(RunState.Silent, []),
    };
}
