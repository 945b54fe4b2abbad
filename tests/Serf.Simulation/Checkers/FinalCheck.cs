using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Queries;
using Serf.Simulation.Reports;
using Serf.Swim;

namespace Serf.Simulation.Checkers;

/// <summary>
/// The examination of a calm cluster whose members agree. All nodes must answer queries and get events,
/// members that are gone are pruned everywhere by one command, and keys can be changed.
/// </summary>
internal sealed class FinalCheck(SimWorld world)
{
    private const int AskerCount = 3;
    private const int EventCount = 4;
    private static readonly TimeSpan _slack = TimeSpan.FromMilliseconds(5);

    private readonly List<SimQuery> _queries = [];
    private readonly SortedSet<int> _pruned = [];
    private SimRotation? _rotation;
    private int _judged;

    public bool HasBegun { get; private set; }

    /// <summary>Slots that nobody may list any more.</summary>
    public IReadOnlyCollection<int> Pruned => _pruned;

    public void Begin()
    {
        HasBegun = true;
        for (int asker = 0; asker < AskerCount; asker++)
        {
            SimHost host = world.DrawRunning();
            _queries.Add(world.Queries.AskInCalm(host));
            _queries.Add(world.Queries.AskInCalm(host));
        }

        for (int sent = 0; sent < EventCount; sent++)
        {
            world.Schedule(
                world.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(10)),
                () => world.Events.Send(world.DrawRunning()));
        }

        world.Events.SendEqual();
        if (world.Options.Keys is not null)
        {
            _rotation = new SimRotation(world);
        }

        if (world.Random.Below(2) == 0)
        {
            PruneGone();
        }
    }

    /// <returns>The check that is still open, or null if the cluster has passed.</returns>
    public string? Remaining()
    {
        while (_judged < _queries.Count && _queries[_judged].Checker.IsEnded)
        {
            Judge(_queries[_judged++]);
        }

        return _judged < _queries.Count
            ? $"query {_queries[_judged].Number} is open"
            : _rotation?.Remaining ?? Listed() ?? world.Events.Missing();
    }

    private void PruneGone()
    {
        for (int slot = 0; slot < world.Hosts.Count; slot++)
        {
            ByteString name = SimHost.NameOf(slot);
            if (world.Hosts[slot] is null && world.DrawRunning() is { } host && host.StatusOf(name) != MemberStatus.None)
            {
                world.Report.See(CoveragePoint.PruneInCalm);
                _pruned.Add(slot);
                host.ForceLeave(name, prune: true);
            }
        }
    }

    private SimHost? Lister(int slot) => world.Hosts.FirstOrDefault(
        host => host is not null && host.StatusOf(SimHost.NameOf(slot)) != MemberStatus.None);

    private string? Listed()
    {
        foreach (int slot in _pruned)
        {
            if (Lister(slot) is { } lister)
            {
                return $"{lister} still lists n{slot}, which was pruned";
            }
        }

        return null;
    }

    private void Judge(SimQuery query)
    {
        bool all = true;

        // The local profile sends everything half as often, and misses a node far more often.
        bool isLocal = world.Options.Swim.RetransmitMultiplier < SwimOptions.Lan.RetransmitMultiplier;
        Excuse missed = isLocal ? NodeExcuses.QueryMissedLocally : NodeExcuses.QueryMissed;
        foreach (SimHost? host in world.Hosts)
        {
            if (host is null || !query.Concerns(host.Name, host.Serf.Tags))
            {
                continue;
            }

            world.Report.Excuses.Count(missed.Unit);
            world.Report.See(CoveragePoint.QueryAskedInCalm);
            if (query.HasReached(host.Name))
            {
                query.Asker.Require(query.Checker.Incomplete(host.Name));
            }
            else
            {
                // Gossip is chance, and a query is not repeated by push/pull.
                world.Report.Excuses.Use(missed);
                all = false;
            }
        }

        Instant soon = query.ReachedAt + SimHost.PromptMax + world.Options.LatencyMax + _slack;
        bool isSoon = query.ReachedAt < query.BeganAt || query.Checker.EndedAt <= soon;
        if (!all || (query.Checker.EndedEarly && isSoon))
        {
            return;
        }

        if (_rotation?.HasRemoved(query.BeganAt, soon) == true)
        {
            world.Report.Excuses.Use(NodeExcuses.QueryLateAfterKeyRemoval);
            return;
        }

        query.Asker.Require($"query {query.Number} did not end when all had answered");
    }
}
