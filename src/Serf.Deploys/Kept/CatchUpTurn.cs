using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Deploys.Kept;

/// <summary>
/// Waits until this node may leave service to catch up with a record (<c>docs/protocol/turns.md#rules</c>).
/// </summary>
/// <param name="onGranted">Runs when <see cref="TryTake"/> would succeed.</param>
internal sealed class CatchUpTurn(
    NodeContext node, IMemberView members, CatchUpTurn.Asker ask, Action<Instant> onGranted)
    : NodePart(node)
{
    // Nodes that return together must first hear of each other.
    private static readonly TimeSpan _settleTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _pollInterval = TimeSpan.FromSeconds(1);

    // Rollouts that follow each other without a gap must not keep a node on an old version for ever.
    private static readonly TimeSpan _waitMax = TimeSpan.FromHours(1);

    private Wait? _wait;

    /// <summary>Asks the members for their claims. Returns null, or why that has not begun.</summary>
    public delegate string? Asker(TurnSurvey survey, Action<Instant> onEnded, Instant now);

    /// <summary>Null unless the node wants a turn, or has one.</summary>
    public TurnClaim? Claim => _wait?.Claim;

    /// <summary>Asks for a turn, unless that was done before.</summary>
    /// <returns>Whether the node has it.</returns>
    public bool TryTake(UserEvent record, Instant now)
    {
        if (_wait?.Record != record)
        {
            _wait = new Wait(record, now + _waitMax);
            DueAt = now + _settleTime;
        }

        return _wait!.IsGranted;
    }

    public void Release()
    {
        _wait = null;
        DueAt = Instant.Never;
    }

    public override void Advance(Instant now)
    {
        Invariant.Holds(_wait is { IsGranted: false }, "only a node that waits asks for the claims");
        Wait wait = _wait;
        DueAt = ask(wait.Survey, at => Decide(wait, at), now) is null ? Instant.Never : now + _pollInterval;
    }

    private void Decide(Wait wait, Instant now)
    {
        if (wait != _wait)
        {
            return;
        }

        List<ClusterMember> selected = members.FindOthers(one => wait.Record.Suits(one.Tags));
        int aliveCount = 1 + selected.FindAll(static one => one.Status == MemberStatus.Alive).Count;
        int batchSize = Math.Max(NodeCount.Parse(wait.Record.Details!.Batch)?.Of(aliveCount) ?? aliveCount, 1);
        List<TurnClaim> others = wait.Survey.Claims.FindAll(claim => wait.Survey.Asks(claim.Node)).FindAll(claim =>
            claim.Covers(Node.Name, Node.Tags) || selected.Exists(one => claim.Covers(one.Name, one.Tags)));
        List<TurnClaim> ahead =
            TurnRules.AheadOfCatchUp(Node.Name.ToString(), others, batchSize, isOverdue: now >= wait.OverdueAt);
        if (ahead.Count > 0)
        {
            List<TurnClaim>? watched = TurnRules.WatchedByCatchUp(ahead, others, batchSize);
            WaitFor(wait, (watched ?? ahead)[0]);
            wait.Survey.Scope =
                watched is null ? null : [Node.Name.ToString(), .. watched.ConvertAll(static one => one.Node)];

            // Those that ask many members from the end of a long queue do so seldom.
            int askedCount = watched?.Count ?? members.Count;
            DueAt = now + _pollInterval + TimeSpan.FromMilliseconds(askedCount * (ahead.Count / batchSize));
        }
        else if (wait.Claim.Stage == TurnStage.Waiting)
        {
            // Only the answers of all members to an active claim can show that there is room.
            wait.Survey.Scope = null;
            wait.Claim = wait.Claim with { Stage = TurnStage.Active, WaitsFor = "" };
            DueAt = now;
        }
        else
        {
            wait.IsGranted = true;
            onGranted(now);
        }
    }

    private void WaitFor(Wait wait, TurnClaim other)
    {
        if (wait.Claim.WaitsFor != other.Title)
        {
            Node.Log.Write(
                LogLevel.Info, $"serf: The kept event {wait.Claim.Name} {wait.Claim.Label} waits for {other.Title}");
        }

        wait.Claim = wait.Claim with { Stage = TurnStage.Waiting, WaitsFor = other.Title };
    }

    private sealed class Wait(UserEvent record, Instant overdueAt)
    {
        public UserEvent Record => record;

        public Instant OverdueAt => overdueAt;

        public TurnSurvey Survey { get; } = new();

        public TurnClaim Claim { get; set; } = Installations.ClaimOf(record, TurnStage.Waiting);

        public bool IsGranted { get; set; }
    }
}
