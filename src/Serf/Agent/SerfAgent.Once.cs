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
}
