using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Once;

/// <summary>
/// Makes the first set of a lineage (<c>docs/protocol/once.md#the-first-set</c>): when no member knows a set,
/// and when an operator starts afresh.
/// </summary>
internal sealed class VoterBootstrap(
    NodeContext node, VoteStore store, OncePeers peers, VoterGossip gossip, KnownStores stores,
    IMemberView members)
    : NodePart(node)
{
    /// <summary>
    /// The name of a winner is only displayed, and is truncated to this size for the same reason.
    /// </summary>
    public const int WinnerSizeMax = 128;

    // After this many rounds without a set, the members wait for one that is down or has an earlier release.
    private const int UrgentAskCount = 8;

    private static readonly TimeSpan _diskInterval = TimeSpan.FromMilliseconds(20);

    // A reset waits this long for the members' answers.
    private static readonly TimeSpan _resetTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _checkInterval = TimeSpan.FromMilliseconds(200);

    // A node that has lost its disk believes that it is new, until its cluster finds it again.
    private static readonly TimeSpan _aloneTime = TimeSpan.FromSeconds(3);

    // The time in which a call lets this node be the only voter, and whether the call has said so.
    private (Instant From, Instant Until, bool IsTold)? _alone;
    private Instant _startedAt = Instant.Never;
    private int _askCount;
    private Instant _askAt;
    private Reset? _reset;

    /// <summary>Most clusters never use <c>serf once</c>, so a default store waits until it is asked.</summary>
    public bool IsWanted { get; private set; } = !node.HasDefaultStore;

    // The only voter has another name now, as a container has after each start.
    private bool IsRenamed => store.Set?.Voters is [{ } only] && only.Id == store.Id && only.Name != Node.Name;

    private bool NeedsSet => store.Set is null || IsRenamed;

    /// <summary>A member has come, gone or changed.</summary>
    public void OnMemberChanged(Instant now)
    {
        _startedAt = Instant.Min(_startedAt, now);
        if (store.Set is null)
        {
            _askCount = 0;
            _askAt = Instant.Min(_askAt, now + peers.AskInterval);
            DueAt = now;
        }
    }

    /// <summary>A member has sent its status.</summary>
    public void HandleStatus(VoterStatus status, Instant now)
    {
        IsWanted |= status.Id != 0 && status.Has(VoterTraits.WantsReply);
        if (store.Set is null)
        {
            DueAt = now;
        }

        // A member without a store cannot make the first set, so another member is first.
        if (status.Id == 0)
        {
            OnMemberChanged(now);
        }
    }

    /// <summary>A call needs voters. If the node is alone, it may become the only one.</summary>
    public void OnCall(in OnceParameters parameters, Instant now)
    {
        if (!IsWanted)
        {
            IsWanted = true;
            OnMemberChanged(now);
        }

        if (NeedsSet && parameters.VoterCountMin <= 1)
        {
            bool isTold = parameters.VoterCountMin == 1;
            Instant from = isTold ? now : Instant.Min(_startedAt + _aloneTime, now + (parameters.Timeout / 2));
            _alone = (from, now + parameters.Timeout, isTold);
            DueAt = now;
        }
    }

    /// <inheritdoc cref="OnceCoordinator.BeginReset"/>
    public void BeginReset(Action<string?, string> onCompleted, Instant now)
    {
        if (_reset is not null)
        {
            onCompleted("another reset is in progress", "");
            return;
        }

        _reset = new Reset(onCompleted, now);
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

        if (store.IsUntested)
        {
            DueAt = now + _diskInterval;
            return;
        }

        List<ClusterMember> others = peers.Live;
        if (others.Count == 0 && NeedsSet)
        {
            AdvanceAlone(now);
        }

        if (store.Set is not null || others.Count == 0 || !IsWanted)
        {
            return;
        }

        // Only the first member by name founds, and only when every member says that it knows of no set, and
        // of no member that might have one.
        bool mayFound = Node.IsAlive && Node.Name < others[0].Name && !stores.MayMissVotes;
        if (mayFound && others.TrueForAll(
            member => peers.RecentStatusOf(member.Name, now) is { Set: null } status
                && !status.Has(VoterTraits.MissesMember)))
        {
            Found(others, generation: 0, now);
            return;
        }

        if (_askAt <= now)
        {
            gossip.Ask(mayFound ? others : [others[0], .. peers.Some(others[1..], 1)], now);
            _askAt = now + peers.RetryDelay(others[0].Name, _askCount, isUrgent: _askCount < UrgentAskCount);
            _askCount++;
        }

        DueAt = _askAt;
    }

    public override void Verify() =>
        Invariant.Holds(_reset is null || DueAt != Instant.Never, "a reset will end");

    private void AdvanceAlone(Instant now)
    {
        if (_alone is not { } alone || now >= alone.Until)
        {
            return;
        }

        bool isExpecting = !alone.IsTold && Node.Options.ExpectsPeers && !members.HasOtherAlive;

        // Release 1.12 forgets the peers that leave, and ran nothing alone unless it was told to.
        bool mayHaveForgotten = !alone.IsTold && store is { IsInherited: true, Set: null };
        if (now < alone.From || isExpecting || mayHaveForgotten || stores.MayMissVotes)
        {
            DueAt = now + _checkInterval;
            return;
        }

        Node.Log.Write(
            alone.IsTold ? LogLevel.Info : LogLevel.Warn,
            "serf: Once: this node knows no other member with an event store, and is the only voter. If it "
            + "belongs to a cluster that it has not met, their commands can run again here");
        Found([], store.Set?.Generation ?? 0, now);
    }

    /// <summary>Begins a lineage with this node and other members, whose statuses it knows.</summary>
    public void Found(List<ClusterMember> others, ulong generation, Instant now)
    {
        List<Voter> voters = others
            .FindAll(member => member.Name.Length <= WinnerSizeMax
                && peers.StatusOf(member.Name)!.Has(VoterTraits.Fit))
            .ConvertAll(member => new Voter(member.Name, peers.StatusOf(member.Name)!.Id));
        if (Node.Name.Length <= WinnerSizeMax && store.Error is null)
        {
            voters.Insert(0, gossip.Self);
        }

        if (voters.Exists(voter => peers.HasConfiguredStore(voter.Name)))
        {
            voters.RemoveAll(voter => peers.HasDefaultStore(voter.Name));
        }

        List<Voter> servers = voters.FindAll(voter => peers.Find(voter.Name)!.Lifetime != NodeLifetime.Ephemeral);
        if (servers.Count > 0)
        {
            voters = servers;
        }

        voters = voters[..Math.Min(voters.Count, Limits.VoterCountMax)];
        voters.Sort(static (left, right) => left.Name.CompareTo(right.Name));
        if (voters.Count > 0)
        {
            // A peer that predicts the random number could have given it to the current lineage.
            ulong lineage = Node.Random.NextUInt64();
            if (lineage == store.Set?.Lineage)
            {
                lineage++;
            }

            VoterSet set = new(lineage, Epoch: 1, [.. voters])
            {
                Generation = generation,
                FoundedAt = (ulong)Node.WallTime,
                InheritsVotes = generation > 0 || store.IsInherited,

                // After a reset, calls with the -of of the larger cluster must work again.
                PeakCount = Math.Max(voters.Count, generation > store.Set?.Generation ? store.Set.PeakCount : 0),
            };
            gossip.Adopt(set, isAnnounced: true, now);
        }
    }

    private void AdvanceReset(Reset reset, Instant now)
    {
        List<ClusterMember> others = peers.Live;
        List<ClusterMember> silent =
            others.FindAll(member => peers.StatusOf(member.Name, reset.BegunAt) is null);
        DueAt = now + _checkInterval;
        gossip.Ask(
            reset.Lineage is null ? silent : others.FindAll(member => store.Set!.Has(member.Name)), now);
        if (reset.Lineage is not null && store.Set!.Lineage == reset.Lineage
            && HasMajority(store.Set, reset.BegunAt))
        {
            EndReset(null);
        }
        else if (now >= reset.BegunAt + _resetTimeout)
        {
            EndReset(WhyTimedOut(reset, silent));
        }
        else if (reset.Lineage is null && silent.Count == 0)
        {
            string? rejection = RejectionOf(reset);
            if (rejection is null)
            {
                Found(others, (store.Set?.Generation ?? 0) + 1, now);
                _reset = reset with { Lineage = store.Set?.Lineage };
            }

            if (_reset!.Lineage is null)
            {
                EndReset(rejection ?? "no member can vote");
            }
        }
    }

    private static string WhyTimedOut(Reset reset, List<ClusterMember> silent)
    {
        if (reset.Lineage is not null)
        {
            return "the new voters have not confirmed it in time";
        }

        // The last silent member may have answered or failed since the previous check.
        return silent is [{ } first, ..]
            ? $"{first.Name} is alive, but does not answer"
            : "the members have not answered in time; try again";
    }

    private string? RejectionOf(Reset reset) => store.Set is { } set && HasMajority(set, reset.BegunAt)
        ? $"a majority of the voters {set} answers, so there is no need"
        : null;

    private bool HasMajority(VoterSet set, Instant since) =>
        VoterRoster.HasMajority(set, voter => CanVote(voter, set, since));

    private bool CanVote(Voter voter, VoterSet set, Instant since)
    {
        if (voter == gossip.Self)
        {
            return gossip.Votes && store.Error is null;
        }

        if (peers.StatusOf(voter.Name, since) is not { } status || status.Id != voter.Id)
        {
            return false;
        }

        return status.Has(VoterTraits.Fit) && status.IsReadyIn(set);
    }

    private void EndReset(string? error)
    {
        Action<string?, string> onCompleted = _reset!.OnCompleted;
        string voters = $"{store.Set}";
        _reset = null;
        Node.Later(_ => onCompleted(error, voters));
    }

    private sealed record Reset(Action<string?, string> OnCompleted, Instant BegunAt)
    {
        /// <summary>Null until the new set is made.</summary>
        public ulong? Lineage { get; init; }
    }
}
