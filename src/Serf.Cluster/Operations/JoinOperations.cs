using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Operations;

/// <summary>
/// The joins that the host asks for, run one at a time (<c>docs/protocol/cluster.md#joining-a-cluster</c>).
/// </summary>
internal sealed class JoinOperations(
    NodeContext node, IMemberView members, PeerClient peers, IntentTracker intents)
    : NodePart(node)
{
    /// <summary>Addresses of one join that are contacted at the same time.</summary>
    private const int ExchangeCountMax = 32;

    private const string NotMember = "Serf can't Join after Leave or Shutdown";

    // How long to wait for an address before trying the next one in parallel. A silent address therefore
    // delays the join only briefly.
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(250);

    private readonly Queue<Join> _joins = new();

    public override Instant Deadline =>
        Node.IsAlive && _joins.TryPeek(out Join? join) ? join.NextContact : Instant.Never;

    public void Begin(
        IReadOnlyList<JoinTarget> targets, bool ignoreOld, CallCompleted onCompleted, Instant now,
        Action<string>? onFailed)
    {
        if (!Node.IsAlive)
        {
            onCompleted(NotMember, 0, now);
            return;
        }

        _joins.Enqueue(new Join(targets, ignoreOld, onCompleted) { OnFailed = onFailed });
        if (_joins.Count == 1)
        {
            Advance(now);
        }
    }

    /// <returns>
    /// Whether the exchange belongs to a join that skips old events; null if it is not part of a join that
    /// the host asked for.
    /// </returns>
    public bool? IgnoresOld(StreamId exchange) =>
        _joins.TryPeek(out Join? join) && join.Exchanges.ContainsKey(exchange) ? join.IgnoreOld : null;

    /// <summary>
    /// The exchange belongs to a join, but this node is in the cluster already: the target was a member when
    /// the exchange began, or has become one through another exchange.
    /// </summary>
    public bool LeadsToOwnCluster(StreamId exchange) =>
        _joins.TryPeek(out Join? join) && join.ToMembers.Contains(exchange);

    /// <summary>Call this after each state. A rejoin or a peer's own exchange may be faster than the join.</summary>
    public void RecordMembers()
    {
        if (!_joins.TryPeek(out Join? join))
        {
            return;
        }

        foreach ((StreamId open, NodeAddress address) in join.Exchanges)
        {
            if (members.HasAliveAt(address))
            {
                join.ToMembers.Add(open);
            }
        }
    }

    public override void Advance(Instant now)
    {
        while (_joins.TryPeek(out Join? join))
        {
            Contact(join, now);
            if (join.Exchanges.Count > 0)
            {
                return;
            }

            _joins.Dequeue();

            // Do not cancel a leave that has begun in the meantime: a newer join would turn it into a
            // failure.
            if (join.Count > 0 && Node.IsAlive)
            {
                intents.RepeatJoin(now);
            }

            Complete(join);
        }
    }

    /// <summary>Ends all joins: the node is shut down.</summary>
    public void Abandon()
    {
        while (_joins.TryDequeue(out Join? join))
        {
            Complete(join);
        }
    }

    private void Contact(Join join, Instant now)
    {
        while (Node.IsAlive && join.NextContact <= now)
        {
            int index = join.Next++;
            JoinTarget target = join.Targets[index];
            if (target.Error is not null)
            {
                Fail(join, index, target.Error);
                continue;
            }

            bool isMember = members.HasAliveAt(target.Address);
            StreamId exchange = StreamId.None;
            exchange = peers.Join(
                target.Address, now, (outcome, at) => End(join, index, exchange, outcome, at));
            if (exchange == StreamId.None)
            {
                Fail(join, index, $"failed to join {target.Text}: the node does not run");
                continue;
            }

            join.Exchanges.Add(exchange, target.Address);
            if (isMember)
            {
                join.ToMembers.Add(exchange);
            }

            join.ContactAt = now + _timeout;
        }
    }

    private void End(Join join, int index, StreamId exchange, PeerOutcome outcome, Instant now)
    {
        join.Exchanges.Remove(exchange);
        JoinTarget target = join.Targets[index];
        if (outcome.Error is null)
        {
            join.Count++;
            join.HasReachedOthers |=
                !outcome.IsItself && target.Address != Node.Swim.Options.AdvertiseAddress;
        }
        else
        {
            Fail(join, index, $"failed to join {target.Text}: {VisibleText.Of(outcome.Error)}");
        }

        join.ContactAt = now;
        Advance(now);
    }

    private void Fail(Join join, int index, string error)
    {
        join.Errors[index] = error;
        join.OnFailed?.Invoke(error);
        Node.Log.Write(LogLevel.Debug, "memberlist: " + error);
    }

    private void Complete(Join join)
    {
        string? error = null;
        string[] errors = Array.FindAll(join.Errors, static error => error is not null)!;
        if (join.Count == 0 && errors.Length > 0)
        {
            error = Describe(errors);
        }
        else if (join.Count == 0 && (join.Next < join.Targets.Count || join.Exchanges.Count > 0))
        {
            error = NotMember;
        }

        for (int index = 0; index < join.Errors.Length && !join.HasReachedOthers; index++)
        {
            // A name that does not exist yet has no node to contact.
            if (join.Errors[index] is { } silence && !join.Targets[index].IsUnknown)
            {
                Node.Later(_ => Node.Effects.JoinUnanswered(silence));
                break;
            }
        }

        Node.Complete(join.OnCompleted, error, join.HasReachedOthers ? join.Count : 0);
    }

    // Clients see this text. The line breaks and the empty line at its end are the original's.
    private static string Describe(string[] errors) =>
        (errors.Length == 1 ? "1 error occurred:\n" : $"{errors.Length} errors occurred:\n")
        + string.Concat(Array.ConvertAll(errors, static error => $"\t* {error}\n")) + "\n";

    private sealed class Join(IReadOnlyList<JoinTarget> targets, bool ignoreOld, CallCompleted onCompleted)
    {
        public CallCompleted OnCompleted { get; } = onCompleted;

        public Action<string>? OnFailed { get; init; }

        public IReadOnlyList<JoinTarget> Targets { get; } = targets;

        public bool IgnoreOld { get; } = ignoreOld;

        /// <summary>The error of each target, or null.</summary>
        public string?[] Errors { get; } = new string?[targets.Count];

        /// <summary>Exchanges under way.</summary>
        public Dictionary<StreamId, NodeAddress> Exchanges { get; } = [];

        /// <summary>Exchanges with nodes that were members already.</summary>
        public HashSet<StreamId> ToMembers { get; } = [];

        /// <summary>Index of the next target.</summary>
        public int Next { get; set; }

        /// <summary>When the next target is contacted at the latest.</summary>
        public Instant ContactAt { get; set; }

        /// <summary>Targets that have answered.</summary>
        public int Count { get; set; }

        /// <summary>A node other than this one has answered.</summary>
        public bool HasReachedOthers { get; set; }

        public Instant NextContact =>
            Next == Targets.Count || Exchanges.Count >= ExchangeCountMax
                ? Instant.Never
                : ContactAt;
    }
}
