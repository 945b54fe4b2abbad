using Serf.Primitives;

namespace Serf.Cluster.Gossip;

/// <summary>
/// A request that <see cref="MemberSender"/> repeats until enough members have responded. A derived class says
/// what is enough: all members for results, a majority for votes.
/// </summary>
internal abstract class PendingRequest(ulong token, Instant now)
{
    /// <summary>Responses carry it. Those with another token belong to an earlier request.</summary>
    public ulong Token { get; protected set; } = token;

    /// <summary>How often the request was sent since the last <see cref="SendAnew"/>.</summary>
    public int SendCount { get; private set; }

    /// <summary>When the request is sent next.</summary>
    public Instant SendAt { get; set; } = now;

    /// <summary>The request has changed: it is sent at once, and the delays start over.</summary>
    protected void SendAnew(Instant now) => (SendCount, SendAt) = (0, now);

    /// <summary>Counts a transmission, and schedules the next one.</summary>
    protected void ScheduleRepeat(Instant at) => (SendCount, SendAt) = (SendCount + 1, at);
}
