using System;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Once;
using Serf.Host;
using Serf.Rpc.Server;

namespace Serf.Agent;

// The agent's side of `serf once`. On the node thread.
internal sealed partial class SerfAgent
{
    VoteStore? ISerfEffects.Votes => _store?.Votes;

    string? IClientAgent.Once(in OnceParameters parameters, OnceClient client) =>
        _node.BeginOnce(parameters, client, MonotonicClock.Now);

    string? IClientAgent.ReportOnceRun(
        in OnceParameters parameters, OnceTicket ticket, OnceRunState state, string detail, Func<bool> isThere) =>
        _node.ReportOnceRun(parameters, ticket, state, detail, isThere, MonotonicClock.Now);

    void IClientAgent.ResetVoters(Action<string?, string> onCompleted) => _node.BeginVoterReset(
        (error, voters) =>
        {
            if (error is null)
            {
                Audit(new HistoryEntry(Now, "reset-voters", _node.Name.ToString(), Detail: "now " + voters));
            }

            onCompleted(error, voters);
        },
        MonotonicClock.Now);
}
