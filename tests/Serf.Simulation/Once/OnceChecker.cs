using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Once;

/// <summary>
/// No key of <c>serf once</c> starts twice in one cluster. Which machines are one cluster follows from who has met
/// whom, and never from the sets of voters: a set that was founded wrongly would excuse its own second start.
/// </summary>
internal sealed class OnceChecker
{
    public const string Starts = "starts of keys";
    public const string Examinations = "examinations of the voters";

    public static readonly Excuse OnceAgainInOtherCluster = new(
        nameof(OnceAgainInOtherCluster), "docs/protocol/once.md",
        "A key that both clusters have run before that, or in the moment of the merger, has run twice.", Starts, 0.05);

    public static readonly Excuse OnceAgainAfterReset = new(
        nameof(OnceAgainAfterReset), "docs/cron.md", "A command that only the lost ones voted for can run again",
        Starts, 0.01);

    public static readonly Excuse OnceVotersReset = new(
        nameof(OnceVotersReset), "docs/cron.md", "make the live members the voters, when most are gone for good",
        Examinations, 0.15);

    /// <summary>No voter has vanished, but faults have kept the voters from removing one that retired.</summary>
    public static readonly Excuse OnceResetAfterRetirement = new(
        nameof(OnceResetAfterRetirement), "docs/protocol/once.md",
        "The voters decide a retirement or removal too. Until a majority of them is up, the node keeps its place.",
        Examinations, 0.06);

    /// <summary>Members have gone without a word before there was any set, so an operator removes them.</summary>
    public static readonly Excuse OnceFirstSetHeldUp = new(
        nameof(OnceFirstSetHeldUp), "docs/protocol/once.md",
        "Once all have answered that they know no set, and miss no member that might, it makes the first set",
        Examinations, 0.02);

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(250);

    // A machine that has seen a member for this long has learnt of its cluster, and has written that to its disk.
    private static readonly TimeSpan _meetingTime = TimeSpan.FromSeconds(2);

    // Clusters whose machines have all seen each other for this long have handed over their keys.
    private static readonly TimeSpan _mergerTime = TimeSpan.FromSeconds(10);

    private readonly SimWorld _world;
    private readonly Func<IEnumerable<SimHost>> _voters;

    // By slot. A machine with an empty disk belongs to none.
    private readonly Dictionary<int, Cluster> _clusters = [];
    private readonly Dictionary<(int Slot, int Other), Instant> _contacts = [];
    private readonly Dictionary<string, List<Start>> _starts = [];
    private int _clusterCount;
    private int _resetCount;

    /// <param name="voters">The running nodes that can vote, and whose disks can be written.</param>
    public OnceChecker(SimWorld world, Func<IEnumerable<SimHost>> voters)
    {
        (_world, _voters) = (world, voters);
        world.Schedule(_interval, Watch);
    }

    public bool HasStarted(string key) => _starts.ContainsKey(key);

    /// <summary>The machine has lost its disk.</summary>
    public void Wipe(int slot) => _clusters.Remove(slot);

    /// <summary>The voters of a calm cluster have no majority, and an operator is about to reset them.</summary>
    /// <param name="books">The votes of all living machines.</param>
    /// <param name="hasVanished">The disk of this voter is gone, without a word to the others.</param>
    /// <param name="isGone">Its disk is gone, in whatever way.</param>
    /// <param name="hasHadSet">A machine that has vanished has known a set of voters.</param>
    /// <returns>The reason why that must not be needed, or null.</returns>
    public string? Reset(
        List<VoteStore> books, Predicate<Voter> hasVanished, Predicate<Voter> isGone, bool hasHadSet = false)
    {
        // There was a set, and no survivor knows it, so all voters have lost their disks.
        bool areAllGone = VoterMajority.LatestOf(books) is null && (_starts.Count > 0 || hasHadSet);
        if (!areAllGone && !VoterMajority.WouldExist(books, isGone))
        {
            return $"the voters {VoterMajority.LatestOf(books)} need a reset, although most have their disks";
        }

        _world.Report.Excuses.Use(
            VoterMajority.WouldExist(books, hasVanished) ? OnceVotersReset : OnceResetAfterRetirement);
        _resetCount++;
        foreach ((string key, List<Start> starts) in _starts)
        {
            List<Vote> votes = books.ConvertAll(book => book.Find(ByteString.FromText(key)));
            foreach (Start start in starts.Where(start => !votes.Exists(start.IsIn)))
            {
                start.LostAtReset ??= _resetCount;
            }
        }

        return null;
    }

    /// <summary>A call has won its key.</summary>
    /// <param name="ticket">Names the call in the votes.</param>
    /// <returns>The reason why it must not, or null.</returns>
    public string? Begin(string key, SimHost host, OnceTicket? ticket = null)
    {
        Cluster cluster = ClusterOf(host) ?? Oldest(_voters().Where(other => Sees(host, other))) ?? Found();
        _clusters[host.Slot] = cluster;
        cluster.HasKeys = true;
        List<Start> earlier = _starts.GetValueOrDefault(key, []);
        _starts[key] = [.. earlier, new Start(host.Name, cluster, ticket)];
        _world.Report.Excuses.Count(Starts);
        List<Start> own = earlier.FindAll(start => start.Cluster.Merged == cluster);
        if (own.Find(static start => start.LostAtReset is null) is { } first)
        {
            return $"{key} has started twice: on {first.Node} and on {host.Name}";
        }

        if (own is [.., { LostAtReset: int reset }])
        {
            _world.Report.Excuses.UseFor(OnceAgainAfterReset, reset);
        }
        else if (earlier is [.., Start last])
        {
            // The same two clusters are one cause, whichever of them has run the key first.
            (int one, int other) = (cluster.Number, last.Cluster.Merged.Number);
            _world.Report.Excuses.UseFor(OnceAgainInOtherCluster, (Math.Min(one, other), Math.Max(one, other)));
        }

        return null;
    }

    private Cluster? ClusterOf(SimHost host) => _clusters.GetValueOrDefault(host.Slot)?.Merged;

    private Cluster Found() => new(_clusterCount++);

    // One with keys comes first, because it has something to lose.
    private Cluster? Oldest(IEnumerable<SimHost> hosts) =>
        hosts.Select(ClusterOf).OfType<Cluster>().MinBy(static cluster => (!cluster.HasKeys, cluster.Number));

    private bool Sees(SimHost host, SimHost other) =>
        host != other && !host.IsPaused && !other.IsPaused
        && _world.Network.Passes(host, other) && _world.Network.Passes(other, host)
        && host.StatusOf(other.Name) == MemberStatus.Alive && other.StatusOf(host.Name) == MemberStatus.Alive;

    private bool HasSeen(SimHost host, SimHost other, TimeSpan time) =>
        _contacts.TryGetValue((host.Slot, other.Slot), out Instant since) && _world.Now - since >= time;

    private void Watch()
    {
        _world.Schedule(_interval, Watch);
        SimHost[] hosts = [.. _voters()];
        NoteContacts(hosts);
        foreach (SimHost host in hosts.Where(host => ClusterOf(host) is not { HasKeys: true }))
        {
            SimHost[] met = [.. hosts.Where(other => HasSeen(host, other, _meetingTime))];
            if (met.Length > 0)
            {
                _clusters[host.Slot] = Oldest([host, .. met]) ?? Found();
            }
        }

        bool isWhole = hosts.All(host => ClusterOf(host) is not null && hosts.All(
            other => ClusterOf(other) == ClusterOf(host) || HasSeen(host, other, _mergerTime)));
        if (isWhole && Oldest(hosts) is { } oldest)
        {
            Array.ForEach(hosts, host => ClusterOf(host)!.MergeInto(oldest));
        }
    }

    private void NoteContacts(SimHost[] hosts)
    {
        Dictionary<(int Slot, int Other), Instant> before = new(_contacts);
        _contacts.Clear();
        foreach (SimHost host in hosts)
        {
            Cluster? own = ClusterOf(host);
            foreach (SimHost other in hosts.Where(other => (own is null || ClusterOf(other) != own) && Sees(host, other)))
            {
                _contacts[(host.Slot, other.Slot)] = before.GetValueOrDefault((host.Slot, other.Slot), _world.Now);
            }
        }
    }

    private sealed record Start(ByteString Node, Cluster Cluster, OnceTicket? Ticket)
    {
        /// <summary>The number of the first reset at which no living machine had voted for it, or null.</summary>
        public int? LostAtReset { get; set; }

        public bool IsIn(Vote vote) => vote.Accepted != default && vote.Winner.Call == Ticket?.Call;
    }

    private sealed class Cluster(int number)
    {
        private Cluster? _successor;

        public int Number => number;

        public bool HasKeys { get; set; }

        /// <summary>The cluster that this one has become a part of, or itself.</summary>
        public Cluster Merged => _successor?.Merged ?? this;

        public void MergeInto(Cluster other) => _successor = other == this ? null : other;
    }
}
