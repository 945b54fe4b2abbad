using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Makes the first set of a lineage (<c>docs/protocol/once.md#the-first-set</c>): when no member knows a set,
/// and when an operator starts afresh.
/// </summary>
internal sealed class VoterFounder(
    NodeContext node, VoteBook book, OncePeers peers, VoterGossip gossip, LegacyVoters legacy,
    IMemberView members)
    : NodePart(node)
{
    private static readonly TimeSpan _pauseMin = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan _pauseMax = TimeSpan.FromSeconds(5);

    // A status is evidence for this long. A reset waits this long for the members' answers.
    private static readonly TimeSpan _statusLifetime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _resetTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _resetInterval = TimeSpan.FromMilliseconds(200);

    // A node that has lost its disk believes that it is new, until its cluster finds it again.
    private static readonly TimeSpan _aloneTime = TimeSpan.FromSeconds(3);

    // The time in which a call lets this node be the only voter, and whether the call has said so.
    private (Instant From, Instant Until, bool IsTold)? _alone;
    private Instant _startedAt = Instant.Never;
    private TimeSpan _pause = _pauseMin;
    private Instant _askAt;
    private Reset? _reset;

    // The only voter has another name now, as a container has after each start.
    private bool IsRenamed => book.Set?.Voters is [{ } only] && only.Id == book.Id && only.Name != Node.Name;

    /// <summary>A member has come, gone or changed.</summary>
    public void NoteMember(Instant now)
    {
        _startedAt = Instant.Min(_startedAt, now);
        if (book.Set is null)
        {
            (_pause, _askAt, DueAt) = (_pauseMin, Instant.Min(_askAt, now + _pauseMin), now);
        }
    }

    /// <summary>A member has sent its status.</summary>
    /// <param name="hasStore">If not, it cannot make the first set, and another member is first.</param>
    public void Take(bool hasStore, Instant now)
    {
        DueAt = book.Set is null ? now : DueAt;
        if (!hasStore)
        {
            NoteMember(now);
        }
    }

    /// <summary>A call needs voters. If the node is alone, it may become the only one.</summary>
    public void NoteCall(in OnceOrder order, Instant now)
    {
        if ((book.Set is null || IsRenamed) && order.VoterCountMin <= 1)
        {
            bool isTold = order.VoterCountMin == 1;
            Instant from = isTold ? now : Instant.Min(_startedAt + _aloneTime, now + (order.Timeout / 2));
            (_alone, DueAt) = ((from, now + order.Timeout, isTold), now);
        }
    }

    /// <inheritdoc cref="SerfNode.BeginVoterReset"/>
    public void BeginReset(Action<string?, string> ended, Instant now)
    {
        if (_reset is not null)
        {
            ended("another reset is in progress", "");
            return;
        }

        _reset = new Reset(ended, now);
        DueAt = now;
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        if (_reset is not null)
        {
            AdvanceReset(_reset, now);
            return;
        }

        if (book.IsUntested)
        {
            DueAt = now + _pauseMin;
            return;
        }

        List<ClusterMember> others = peers.Live;
        if (others.Count == 0 && (book.Set is null || IsRenamed))
        {
            AdvanceAlone(now);
        }

        if (book.Set is not null || others.Count == 0)
        {
            return;
        }

        // Only the first member by name founds, and only when every member says that it knows of no set, and
        // of no member that might have one.
        bool mayFound = Node.IsAlive && Node.Name < others[0].Name && legacy.Missing().Count == 0;
        Instant since = now + -_statusLifetime;
        if (mayFound && others.TrueForAll(
            member => peers.StatusOf(member.Name, since) is { Set: null } status
                && !status.Has(VoterTraits.MissesMember)))
        {
            Found(others, generation: 0, now);
            return;
        }

        if (_askAt <= now)
        {
            gossip.Ask(mayFound ? others : [others[0], .. peers.Some(others[1..], 1)], now);
            (_askAt, _pause) = (now + _pause, _pause * 2 < _pauseMax ? _pause * 2 : _pauseMax);
        }

        DueAt = _askAt;
    }

    private void AdvanceAlone(Instant now)
    {
        if (_alone is not { } alone || now >= alone.Until)
        {
            return;
        }

        bool isExpecting = !alone.IsTold && Node.Options.ExpectsPeers && !members.HasOtherAlive;
        if (now < alone.From || isExpecting || legacy.Missing().Count > 0)
        {
            DueAt = now + _resetInterval;
            return;
        }

        Node.Log.Write(
            alone.IsTold ? LogLevel.Info : LogLevel.Warn,
            "serf: Once: this node knows no other member with an event store, and is the only voter. If it "
            + "belongs to a cluster that it has not met, their commands can run again here");
        Found([], book.Set?.Generation ?? 0, now);
    }

    private void Found(List<ClusterMember> others, ulong generation, Instant now)
    {
        List<Voter> voters = others
            .FindAll(member => member.Name.Length <= Limits.OnceWinnerSizeMax
                && peers.StatusOf(member.Name)!.Has(VoterTraits.Fit))
            .ConvertAll(member => new Voter(member.Name, peers.StatusOf(member.Name)!.Id));
        if (Node.Name.Length <= Limits.OnceWinnerSizeMax && book.Fault is null)
        {
            voters.Insert(0, gossip.Self);
        }

        voters = voters[..Math.Min(voters.Count, Limits.VoterCountMax)];
        voters.Sort(static (left, right) => left.Name.CompareTo(right.Name));
        if (voters.Count > 0)
        {
            VoterSet set = new(Node.Chance.NextUInt64(), Epoch: 1, [.. voters])
            {
                Generation = generation,
                FoundedAt = (ulong)Node.WallTime,
                InheritsVotes = generation > 0 || book.IsInherited,
                PeakCount = voters.Count,
            };
            gossip.Adopt(set, isAnnounced: true, now);
        }
    }

    private void AdvanceReset(Reset reset, Instant now)
    {
        List<ClusterMember> others = peers.Live;
        List<ClusterMember> silent =
            others.FindAll(member => peers.StatusOf(member.Name, reset.BegunAt) is null);
        DueAt = now + _resetInterval;
        gossip.Ask(
            reset.Lineage is null ? silent : others.FindAll(member => book.Set!.Has(member.Name)), now);
        if (reset.Lineage is not null && book.Set!.Lineage == reset.Lineage
            && HasMajority(book.Set, reset.BegunAt))
        {
            EndReset(null);
        }
        else if (now >= reset.BegunAt + _resetTimeout)
        {
            EndReset(reset.Lineage is null
                ? $"{silent[0].Name} is alive, but does not answer"
                : "the new voters have not confirmed it in time");
        }
        else if (reset.Lineage is null && silent.Count == 0)
        {
            ByteString old = legacy.Missing().Find(name => peers.Find(name)?.Status == MemberStatus.Alive);
            string? refusal =
                book is { Set: { } set, HasEarlierVoters: false } && HasMajority(set, reset.BegunAt)
                    ? $"a majority of the voters {set} answers, so there is no need"
                : !old.IsEmpty
                    ? $"{old} runs an earlier release: use 'serf force-leave' for the voters that are gone"
                : null;
            if (refusal is null)
            {
                Found(others, (book.Set?.Generation ?? 0) + 1, now);
                _reset = reset with { Lineage = book.Set?.Lineage };
            }

            if (_reset!.Lineage is null)
            {
                EndReset(refusal ?? "no member can vote");
            }
        }
    }

    private bool HasMajority(VoterSet set, Instant since) =>
        Array.FindAll(set.Voters, voter => voter == gossip.Self ? gossip.Votes && book.Fault is null
            : peers.StatusOf(voter.Name, since) is { } status && status.Id == voter.Id
                && status.Has(VoterTraits.Fit) && status.Set?.Stamp == set.Stamp
                && status.ReadyEpoch == set.Epoch).Length
        >= VoterSet.MajorityOf(set.Voters.Length);

    private void EndReset(string? error)
    {
        (Action<string?, string> ended, string voters) = (_reset!.Ended, $"{book.Set}");
        _reset = null;
        Node.Later(_ => ended(error, voters));
    }

    private sealed record Reset(Action<string?, string> Ended, Instant BegunAt)
    {
        /// <summary>Null until the new set is made.</summary>
        public ulong? Lineage { get; init; }
    }
}
