using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Simulation.Agents;
using Serf.Simulation.Events;

namespace Serf.Simulation.Verdicts;

/// <summary>Waits for the results of the events of all workloads, and retries some of those that have failed.</summary>
internal sealed class WaitingClients
{
    private readonly SimCluster _cluster;
    private readonly VerdictChecker _checker;
    private readonly List<Wait> _waits = [];

    public WaitingClients(SimCluster cluster)
    {
        (_cluster, _checker) = (cluster, new VerdictChecker(cluster));
        cluster.Observers.Add(_checker);
    }

    /// <summary>The faults are over, and the cluster has recovered.</summary>
    public bool IsCalm { get; set; }

    /// <summary>An agent has just accepted an event. A new node waits only once it has joined.</summary>
    public void Await(SimAgent agent, ISentEvent sent, EventId id)
    {
        if (agent.IsAvailable && (agent.Host.Serf.Swim.AliveCount > 1 || agent.Machine.IsFounder))
        {
            _cluster.See("wait on a node that is alone", agent.Host.Serf.Swim.AliveCount == 1);
            Begin(new Wait(agent, sent, id, _checker)
            {
                Counted = _checker.CountedFor(agent, sent, IsCalm),
                IsCalm = IsCalm,
                Then = Retry,
            });
        }
    }

    /// <summary>Asks any agent about some earlier events, as <c>serf history -id=ID -follow</c> does.</summary>
    public void AskAgain(int count)
    {
        foreach (Wait old in _cluster.Random.Shuffled([.. _waits]).Take(count))
        {
            Begin(new Wait(_cluster.AnyAgent()!, old.Sent, old.Id, _checker)
            {
                Counted = [],
                IsCalm = false,
                Then = wait => Scenarios.Require(_checker.ExamineHistory(wait)),
            });
        }
    }

    /// <returns>Null, or a wait that has not ended.</returns>
    public string? Unfinished() => _waits.Find(static wait => wait.IsOpen)?.ToString();

    private void Begin(Wait wait, RetryRequest retry = default)
    {
        _waits.Add(wait);
        wait.Begin(retry);
    }

    // A retry is for the members that remain.
    private void Retry(Wait failed)
    {
        SimAgent agent = failed.Agent;
        if (failed.Sent is not SentEvent sent || failed.Outcome.Verdict == OutcomeVerdict.Success || !agent.IsAvailable
            || failed.IsCalm != IsCalm || _cluster.Random.Below(2) == 0)
        {
            return;
        }

        Signature? signature = sent.Name == SentEvent.Signed
            ? SimSigner.Sign(SignatureGate.RetryOf(failed.Id), agent.WallTime, TimeSpan.FromDays(1), SimSigner.Key)
            : null;
        Wait retry = new(agent, sent, failed.Id, _checker)
        {
            Counted = [.. failed.Counted.Intersect(_checker.CountedFor(agent, sent, IsCalm))],
            IsCalm = IsCalm,
            IsRetry = true,
            Then = wait => _cluster.See("retry succeeded", wait.Outcome.Verdict == OutcomeVerdict.Success),
        };
        Begin(retry, new RetryRequest((ulong)agent.WallTime, signature));
    }
}
