using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>The members that take part in <c>serf once</c>, and how to send to them.</summary>
internal sealed class OncePeers(NodeContext node, IMemberView members, MemberSender sender)
{
    // A member is silent once it has had the time to answer this many requests.
    private const int SilentRequestCount = 4;

    // A status is evidence for this long, and for the time that it takes to get the next one.
    private static readonly TimeSpan _statusLifetime = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ByteString, StatusRequest> _requests = new(ByteString.Comparer);
    private readonly Dictionary<ByteString, (VoterStatus Status, Instant At)> _statuses =
        new(ByteString.Comparer);

    /// <summary>
    /// The other live members that agree on voters, except those known to have no event store.
    /// </summary>
    public List<ClusterMember> Live => members.FindOthers(member => IsLive(member) && MayVote(member));

    /// <summary>Of any status and release, this node included.</summary>
    public int MemberCount => members.Count;

    /// <summary>How often a part that waits for statuses calls <see cref="Ask"/>.</summary>
    public TimeSpan AskInterval => node.Requests.TimeoutOf(default);

    public static bool IsLive(ClusterMember? member) =>
        member is { Status: MemberStatus.Alive or MemberStatus.Leaving, SharesWork: true };

    public ClusterMember? Find(ByteString name) => members.Find(name.Span);

    /// <summary>False also for a member that has not sent its status.</summary>
    public bool HasDefaultStore(ByteString name) =>
        name == node.Name ? node.HasDefaultStore : StatusOf(name)?.Has(VoterTraits.DefaultStore) == true;

    /// <inheritdoc cref="HasDefaultStore"/>
    public bool HasConfiguredStore(ByteString name) =>
        !HasDefaultStore(name) && (name == node.Name || StatusOf(name) is { Id: not 0 });

    /// <summary>Another member has a configured store, and could vote now.</summary>
    public bool HasFitConfiguredStore() => Live.Exists(member => member.Status == MemberStatus.Alive
        && HasConfiguredStore(member.Name) && StatusOf(member.Name)!.Has(VoterTraits.Fit));

    public bool MayVote(ClusterMember member) => StatusOf(member.Name)?.Id != 0 && !member.LacksStore;

    /// <returns>
    /// The member's latest status; null if it has sent none since it came, or since the time.
    /// </returns>
    public VoterStatus? StatusOf(ByteString name, Instant? since = null) =>
        _statuses.TryGetValue(name, out (VoterStatus Status, Instant At) last) && !(last.At < since)
            ? last.Status
            : null;

    /// <returns>Null unless the member has just sent its status.</returns>
    public VoterStatus? RecentStatusOf(ByteString name, Instant now) => StatusOf(name, now + -StatusLifetimeOf(name));

    public TimeSpan StatusLifetimeOf(ByteString name) => _statusLifetime + (2 * RetryDelay(name, attempt: 0));

    public TimeSpan RetryDelay(ByteString name, int attempt, bool isUrgent = true) =>
        node.Requests.RetryDelay(AddressOf(name), attempt, isUrgent);

    /// <summary>The longest round trip to a voter, and at least the usual one to any member.</summary>
    public TimeSpan RoundTripTo(VoterSet? set)
    {
        long ticks = node.Requests.RoundTripTo(default).Ticks;
        foreach (Voter voter in set?.Voters ?? [])
        {
            ticks = Math.Max(ticks, node.Requests.RoundTripTo(AddressOf(voter.Name)).Ticks);
        }

        return new TimeSpan(ticks);
    }

    /// <summary>The time after which a member that is asked again and again must have answered.</summary>
    public TimeSpan PatienceWith(ByteString name)
    {
        TimeSpan sum = default;
        for (int attempt = 0; attempt < SilentRequestCount; attempt++)
        {
            sum += RetryDelay(name, attempt);
        }

        return new TimeSpan(Math.Max(sum.Ticks, node.Requests.SafeTimeoutOf(AddressOf(name)).Ticks));
    }

    /// <param name="since">Earlier requests do not count.</param>
    public bool IsSilent(ByteString name, Instant since, Instant now)
    {
        if (_requests.GetValueOrDefault(name) is not { } request)
        {
            return since + PatienceWith(name) <= now;
        }

        return request.SendCount >= SilentRequestCount && Instant.Max(since, request.Since) + PatienceWith(name) <= now;
    }

    public void Record(ByteString name, VoterStatus status, Instant now)
    {
        _statuses[name] = (status, now);
        _requests.GetValueOrDefault(name)?.SendCount = 0;
    }

    public void Forget(ByteString name)
    {
        _statuses.Remove(name);
        _requests.Remove(name);
    }

    /// <summary>Asks a member for its status, unless the same request has just been sent.</summary>
    public void Ask(ByteString name, VoterStatus own, Instant now)
    {
        StatusRequest? last = _requests.GetValueOrDefault(name);
        bool isSame = last is not null && last.Own with { Age = own.Age } == own;
        if (isSame && now < last!.SentAt + RetryDelay(name, Math.Max(last.SendCount - 1, 0)))
        {
            return;
        }

        int attempt = isSame && now < last!.SentAt + StatusLifetimeOf(name) + AskInterval ? last.SendCount : 0;
        if (TryRequest(name, own, attempt, now))
        {
            _requests[name] = new StatusRequest(own, attempt == 0 ? now : last!.Since, now) { SendCount = attempt + 1 };
        }
    }

    /// <summary>Sends a message, if the retry budget allows it.</summary>
    /// <param name="attempt">How often it was sent without an answer.</param>
    public bool TryRequest(ByteString name, OnceMessage message, int attempt, Instant now)
    {
        if (Find(name) is not { SharesWork: true } member || !sender.MaySend(member, attempt, now))
        {
            return false;
        }

        sender.Send(member, message, now);

        // A call would gain nothing for this node itself, or for a request that wants no answer.
        if (name == node.Name || message is BallotRequest { Token: 0 })
        {
            return true;
        }

        // Each phase of a ballot begins with a first attempt, and none would outlast the wait for a packet.
        if (attempt > 0 || member.Status == MemberStatus.Alive)
        {
            sender.CallIfSilent(member, message, (message as BallotRequest)?.Token ?? 0, now);
        }

        return true;
    }

    /// <summary>Up to a number of the members, chosen at random.</summary>
    public List<ClusterMember> Some(List<ClusterMember> all, int count)
    {
        ClusterMember[] shuffled = [.. all];
        node.Random.Shuffle<ClusterMember>(shuffled);
        return [.. shuffled.AsSpan(0, Math.Min(count, shuffled.Length))];
    }

    /// <summary>
    /// Sends a message that may get lost. A member that has failed or left gets it too: it may still answer.
    /// </summary>
    /// <param name="isStreamed">Uses TCP even if the message fits into a packet.</param>
    public void Send(ByteString name, OnceMessage message, Instant now, bool isStreamed = false)
    {
        if (Find(name) is { SharesWork: true } member)
        {
            sender.Send(member, message, now, isStreamed);
        }
    }

    /// <summary>Answers a request the way that it has come.</summary>
    /// <param name="call">Null for a packet.</param>
    public void Respond(ByteString name, OnceMessage response, IncomingCall? call, Instant now)
    {
        if (call is null)
        {
            Send(name, response, now);
        }
        else
        {
            call.Respond(node.Name, response);
        }
    }

    private NodeAddress AddressOf(ByteString name) => Find(name)?.Address ?? default;

    /// <param name="since">When the first of the unanswered copies was sent.</param>
    private sealed class StatusRequest(VoterStatus own, Instant since, Instant sentAt)
    {
        public VoterStatus Own => own;

        public Instant Since => since;

        public Instant SentAt => sentAt;

        /// <summary>0 once it is answered.</summary>
        public int SendCount { get; set; }
    }
}
