using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Rollouts;

/// <summary>A client's connection to one life of an agent. It makes one call at a time.</summary>
/// <param name="onLost">Runs instead of the reply, if the agent has ended.</param>
internal sealed class AgentConnection(SimAgent agent, Action onLost)
{
    private bool _isClosed;
    private TurnClaim? _claim;

    public SimAgent Agent => agent;

    private SimCluster Cluster => agent.Machine.Cluster;

    /// <summary>No reply and no report arrives any more. The agent may still do the call.</summary>
    public void Close()
    {
        if (!_isClosed)
        {
            _isClosed = true;
            agent.Enter(node => node.Deploys.Claims.Release(this));
        }
    }

    /// <summary>The client's machine is gone, and the agent does not learn of that.</summary>
    public void Vanish() => _isClosed = true;

    /// <summary>Has the agent hold the claim, and renews it until the connection is closed.</summary>
    public void Claim(TurnClaim claim, Action held)
    {
        if (_claim is null)
        {
            Cluster.World.Schedule(TurnClaim.RenewalInterval, Renew);
        }

        _claim = claim;
        Call((node, reply) =>
        {
            Hold(node);
            reply(held);
        });
    }

    /// <param name="call">Gets a way to reply, with what the client does then.</param>
    public void Call(Action<SerfNode, Action<Action>> call)
    {
        bool isAnswered = false;
        agent.Ended += Lose;
        if (agent.Host.IsStopped)
        {
            Lose();
            return;
        }

        agent.Enter(node => call(node, Reply));

        void Lose() => Reply(onLost);

        void Reply(Action next)
        {
            agent.Ended -= Lose;
            Cluster.After(0, () =>
            {
                if (!_isClosed && !isAnswered)
                {
                    isAnswered = true;
                    next();
                }
            });
        }
    }

    public void ListMembers(Action<List<RpcMember>> found) => Call((_, reply) =>
    {
        List<RpcMember> members = [.. new RpcMembers(agent.Members(), isDetailed: true)];
        reply(() => found(members));
    });

    /// <param name="ended">Gets the ID, and null or the refusal.</param>
    public void Send(EventTarget target, ByteString wireName, byte[] payload, Action<EventId, string?> ended) =>
        Call((_, reply) => agent.Publish(
            new(wireName, payload, Coalesce: false) { IsAwaited = target.Command is null },
            target,
            (receipt, rejection) => reply(() => ended(receipt.Id, rejection?.Text))));

    /// <param name="wait">The time for the runs to end; null to ask for their present state.</param>
    /// <param name="ended">Gets null, or the refusal.</param>
    public void Read(EventId id, TimeSpan? wait, Action<string, EventReport> take, Action<string?> ended) =>
        Call((_, reply) =>
        {
            Reports sink = new(this, take, () => reply(() => ended(null)));
            TimeSpan limit = wait ?? FollowRunsRequest.PollTimeout;
            FollowRunsRequest request = new($"{id}", wait is not null, Retry: false, Timeout: 0, Limits.RunOutputSizeMax);
            if (agent.Api.FollowRuns(id, request, limit, sink) is { } refusal)
            {
                reply(() => ended(refusal));
            }
        });

    private void Hold(SerfNode node) => Scenarios.Require(node.Deploys.Claims.Hold(this, _claim!.ToBytes(), key: default, agent.Now));

    private void Renew()
    {
        if (!_isClosed && !agent.Host.IsStopped)
        {
            agent.Enter(Hold);
            Cluster.World.Schedule(TurnClaim.RenewalInterval, Renew);
        }
    }

    private sealed class Reports(AgentConnection connection, Action<string, EventReport> take, Action ended)
        : IResultSink
    {
        public void Reported(ByteString node, EventReport report)
        {
            if (!connection._isClosed)
            {
                take(node.ToString(), report);
            }
        }

        public void Ended() => ended();
    }
}
