using System;
using Serf.Cluster;
using Serf.Host;
using Serf.Rpc;

namespace Serf.Agent;

// The agent's side of `serf once`. On the node thread.
internal sealed partial class SerfAgent
{
    VoteBook? ISerfEffects.Votes => _store?.Votes;

    string? IClientAgent.Once(in OnceOrder order, OnceClient client) =>
        _node.BeginOnce(order, client, MonotonicClock.Now);

    string? IClientAgent.ReportOnceRun(
        in OnceOrder order, OnceTicket ticket, RunNews news, string detail, Func<bool> isThere) =>
        _node.ReportOnceRun(order, ticket, news, detail, isThere, MonotonicClock.Now);

    void IClientAgent.ResetVoters(Action<string?, string> ended) => _node.BeginVoterReset(
        (error, voters) =>
        {
            if (error is null)
            {
                Audit(new HistoryEntry(Now, "reset-voters", _node.Name.ToString(), Detail: "now " + voters));
            }

            ended(error, voters);
        },
        MonotonicClock.Now);
}
