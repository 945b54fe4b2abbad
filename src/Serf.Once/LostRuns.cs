using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>Fails the runs whose node goes down before their end (<c>docs/protocol/once.md#lost-runs</c>).</summary>
internal sealed class LostRuns(NodeContext node, OnceRunTracker tracker) : NodePart(node)
{
    // Stored, and compared when the node returns.
    private const string IsDown = "no result, because its node is down";
    private const string WasDown = "no result, because its node went down during the run";

    // A command outlives a restart of its agent, and its client reports again well within this time.
    private static readonly TimeSpan _restartTime = TimeSpan.FromSeconds(10);

    // The last run of each job, while it has no end. The oldest first.
    private readonly List<Run> _runs = [];

    public override Instant Deadline => Earliest(_runs, static run => run.LostAt);

    private OnceResults? Results => Node.Effects.OnceResults;

    public void Start(Instant now) => _runs.AddRange(
        (Results?.OwnRuns.All ?? []).Select(mark => new Run(mark, Node.Name) { LostAt = now + _restartTime }));

    public void OnStarted(string key, ulong call, ByteString node)
    {
        if (Results is not { } results)
        {
            return;
        }

        OnceMark mark = new(key, call, Node.Effects.WallTime);
        _runs.RemoveAll(run => run.Mark.Name == mark.Name);
        _runs.Add(new Run(mark, node));
        _runs.RemoveRange(0, Math.Max(_runs.Count - OnceMarks.CountMax, 0));
        if (node == Node.Name)
        {
            results.OwnRuns.Put(mark);
        }
        else
        {
            results.OwnRuns.Remove(own => own.Name == mark.Name);
        }
    }

    /// <param name="isLost">Its node is back, and has no result.</param>
    public void OnEnded(ulong call, bool isLost)
    {
        if (isLost && _runs.Find(run => run.Mark.Id == call) is { } lost)
        {
            Results?.AddLoss(lost.Mark, $"{lost.Node}", WasDown, Node.Effects.WallTime);
        }

        _runs.RemoveAll(run => run.Mark.Id == call);
        Results?.OwnRuns.Remove(own => own.Id == call);
    }

    /// <param name="member">Not this node.</param>
    public void OnMemberChanged(ClusterMember member, Instant now)
    {
        bool isLive = OncePeers.IsLive(member);
        foreach (Run run in _runs.FindAll(run => run.Node == member.Name && !run.WasMissed))
        {
            run.LostAt = isLive ? Instant.Never : Instant.Min(run.LostAt, now + _restartTime);
        }

        // It may only have been cut off. If its run is lost, it now says so itself.
        if (isLive)
        {
            Results?.Ends.Withdraw($"{member.Name}", IsDown);
        }
    }

    public override void Advance(Instant now)
    {
        foreach (Run run in _runs.FindAll(run => run.LostAt <= now))
        {
            run.LostAt = Instant.Never;
            run.WasMissed = true;
            if (run.Node == Node.Name)
            {
                tracker.EndUnlessResumed(run.Mark, WasDown, now);
            }
            else
            {
                Results?.AddLoss(run.Mark, $"{run.Node}", IsDown, Node.Effects.WallTime);
            }
        }
    }

    public override void Verify() => Invariant.Holds(_runs.Count <= OnceMarks.CountMax);

    private sealed record Run(OnceMark Mark, ByteString Node)
    {
        public Instant LostAt { get; set; } = Instant.Never;

        /// <summary>It may have ended unheard, so a later absence of its node says nothing about it.</summary>
        public bool WasMissed { get; set; }
    }
}
