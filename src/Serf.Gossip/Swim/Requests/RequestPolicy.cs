using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Swim.Requests;

/// <summary>
/// Decides for all requests to a peer how long to wait, whether to try again, and when TCP replaces UDP
/// (<c>docs/protocol/requests.md</c>). A peer that has not been measured yet is taken to be like the others.
/// </summary>
internal sealed class RequestPolicy(SwimContext node)
{
    // In a large cluster, each node pings all others in time, but has requests for few of them.
    private const int PingedLinkCountMax = 128;
    private const int LinkCountMax = 16384;

    // Unanswered pings, and timeouts since the first of them, after which packets are taken not to pass.
    private const int SilentPingCount = 2;
    private const int SilentTimeoutCount = 4;

    // The least time beyond the round trip, and the longest delay, for a request that a handler or a client waits
    // for, and for any other.
    private static readonly (TimeSpan Margin, TimeSpan Max) _urgent =
        (TimeSpan.FromMilliseconds(20), TimeSpan.FromMilliseconds(500));

    private static readonly (TimeSpan Margin, TimeSpan Max) _background =
        (TimeSpan.FromMilliseconds(100), TimeSpan.FromMilliseconds(3200));

    // As in RFC 6298.
    private static readonly TimeSpan _unmeasuredTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _timeoutMax = TimeSpan.FromSeconds(3);

    // A transfer fails when no byte has come for this time and two timeouts. It is longer after a failure.
    private static readonly Backoff _stall = new(TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(6));
    private static readonly TimeSpan _linkLifetime = TimeSpan.FromMinutes(5);

    private readonly Dictionary<NodeAddress, PeerLink> _links = [];
    private readonly RetryBudget _budget = new(node.Lag);
    private RoundTripEstimator _all;
    private Instant _sweptAt;

    public TimeSpan RoundTripTo(in NodeAddress peer) => EstimateOf(peer).Smoothed;

    /// <summary>The time after which an answer is overdue.</summary>
    public TimeSpan TimeoutOf(in NodeAddress peer) => RetryDelay(peer, attempt: 0, isUrgent: true);

    /// <summary>The same for a verdict on the peer, which must not rest on the round trips of others.</summary>
    public TimeSpan SafeTimeoutOf(in NodeAddress peer) =>
        _links.GetValueOrDefault(peer)?.RoundTrip.HasSample == true ? TimeoutOf(peer) : _unmeasuredTimeout;

    /// <summary>The configured timeout of a ping, or more if the peer's acks usually take that long.</summary>
    public TimeSpan PingTimeoutOf(in NodeAddress peer)
    {
        // Not the variation, or one late ack would slow down the detection of a failure.
        TimeSpan needed = 1.5 * (_links.GetValueOrDefault(peer)?.RoundTrip.Smoothed ?? default);
        return needed > node.Options.ProbeTimeout ? needed : node.Options.ProbeTimeout;
    }

    /// <summary>The time for which a transfer may bring no byte. It grows while transfers fail.</summary>
    public TimeSpan StallTimeoutOf(in NodeAddress peer) =>
        _stall.DelayAfter(_links.GetValueOrDefault(peer)?.FailureCount ?? 0) + (2 * TimeoutOf(peer));

    /// <summary>The time until an unanswered request is sent again.</summary>
    /// <param name="attempt">How often it was sent before this time.</param>
    /// <param name="isUrgent">A handler or a client waits for the answer.</param>
    public TimeSpan RetryDelay(in NodeAddress peer, int attempt, bool isUrgent = false)
    {
        (TimeSpan margin, TimeSpan max) = isUrgent ? _urgent : _background;
        TimeSpan timeout = EstimateOf(peer).Timeout(margin);
        timeout = timeout < _timeoutMax ? timeout : _timeoutMax;
        return new Backoff(timeout, timeout > max ? timeout : max).DelayAfter(attempt);
    }

    /// <summary>Whether the budget allows a request. One that it refuses counts as lost.</summary>
    /// <inheritdoc cref="RetryDelay" path="/param"/>
    public bool MaySend(int attempt, Instant now)
    {
        if (attempt == 0)
        {
            _budget.Deposit();
        }

        return attempt == 0 || TryWithdraw(cost: 1, now);
    }

    /// <summary>Whether the budget allows a connection for a retry or a repair.</summary>
    public bool MayDial(Instant now) => TryWithdraw(RetryBudget.ConnectionCost, now);

    /// <summary>Whether the budget allows a packet that only speeds up what would happen anyway.</summary>
    public bool MayRepair(Instant now) => TryWithdraw(cost: 1, now);

    /// <summary>Whether the budget allows the indirect pings and the TCP ping of an extra probe.</summary>
    public bool MayProbeIndirectly(Instant now) =>
        TryWithdraw(node.Options.IndirectChecks + RetryBudget.ConnectionCost, now, isProbe: true);

    /// <summary>No packet comes back from the peer, so only TCP may reach it.</summary>
    public bool IsSilent(in NodeAddress peer, Instant now) =>
        _links.GetValueOrDefault(peer) is { UnansweredCount: >= SilentPingCount } link
        && link.UnansweredSince + (link.RoundTrip.HasSample ? SilentTimeoutCount * TimeoutOf(peer) : _unmeasuredTimeout)
            <= now;

    /// <summary>A ping would tell whether an unanswered peer is distant, or silent.</summary>
    public bool NeedsPing(in NodeAddress peer, Instant now) =>
        LinkTo(peer).PingedAt + TimeoutOf(peer) <= now && !IsSilent(peer, now);

    public PeerLink LinkTo(in NodeAddress peer)
    {
        if (!_links.TryGetValue(peer, out PeerLink? link))
        {
            if (_links.Count >= LinkCountMax)
            {
                _links.Clear();
            }

            _links.Add(peer, link = new PeerLink());
        }

        return link;
    }

    public void RecordPing(in NodeAddress peer, uint number, Instant now)
    {
        Sweep(now);
        if (_links.Count >= PingedLinkCountMax && !_links.ContainsKey(peer))
        {
            return;
        }

        PeerLink link = LinkTo(peer);
        link.UnansweredSince = link.UnansweredCount++ == 0 ? now : link.UnansweredSince;
        link.PingedAt = now;
        if (link.TimedPing.Number == 0 || link.TimedPing.SentAt + _timeoutMax <= now)
        {
            link.TimedPing = (number, now);
        }
    }

    /// <summary>An ack has come, perhaps long after its probe has ended.</summary>
    public void RecordAck(in NodeAddress peer, uint number, Instant now)
    {
        if (!_links.TryGetValue(peer, out PeerLink? link))
        {
            return;
        }

        (link.AnsweredAt, link.UnansweredCount) = (now, 0);
        if (number != 0 && number == link.TimedPing.Number)
        {
            AddSample(link, now - link.TimedPing.SentAt);
            link.TimedPing = default;
        }
    }

    /// <summary>A member is back. The pings that it has missed do not show that packets are blocked.</summary>
    public void RecordReturn(in NodeAddress peer)
    {
        // They do if it answered over TCP meanwhile.
        if (_links.TryGetValue(peer, out PeerLink? link) && link.StreamAnsweredAt <= link.AnsweredAt)
        {
            link.UnansweredCount = 0;
        }
    }

    /// <summary>A request was answered. It must have been sent only once (Karn's rule).</summary>
    public void RecordResponse(in NodeAddress peer, Instant sentAt, Instant now)
    {
        if (!node.Packet.Source.IsNone)
        {
            AddSample(LinkTo(peer), now - sentAt);
            RecordAck(peer, number: 0, now);
        }
    }

    /// <summary>A request was answered, but it is not known which of its copies.</summary>
    public void RecordResponse(in NodeAddress peer, Instant now)
    {
        if (!node.Packet.Source.IsNone)
        {
            RecordAck(peer, number: 0, now);
        }
    }

    /// <summary>A probe was answered only over TCP.</summary>
    /// <returns>
    /// Whether packets are blocked: the peer is silent, and TCP worked before the probe began. On a full link an ack is
    /// only late, and at the end of an outage TCP may just be the first to pass.
    /// </returns>
    public bool RecordStreamAck(in NodeAddress peer, Instant probedAt, Instant now)
    {
        PeerLink link = LinkTo(peer);
        link.StreamAnsweredAt = link.StreamAnsweredAt > link.AnsweredAt ? link.StreamAnsweredAt : now;
        return link.StreamAnsweredAt <= probedAt && IsSilent(peer, now);
    }

    /// <summary>The handshake of a connection gives the first sample, unless it was repeated.</summary>
    public void RecordHandshake(in NodeAddress peer, TimeSpan time)
    {
        if (time < _unmeasuredTimeout && LinkTo(peer) is { RoundTrip.HasSample: false } link)
        {
            AddSample(link, time);
        }
    }

    private RoundTripEstimator EstimateOf(in NodeAddress peer) =>
        _links.GetValueOrDefault(peer) is { RoundTrip.HasSample: true } link ? link.RoundTrip : _all;

    private void AddSample(PeerLink link, TimeSpan sample)
    {
        link.RoundTrip.Add(sample);
        _all.Add(sample);
    }

    private bool TryWithdraw(int cost, Instant now, bool isProbe = false)
    {
        bool isAllowed = _budget.TryWithdraw(cost, now, isProbe);
        if (!isAllowed)
        {
            node.Metrics.Add(Metric.RetryThrottled, 1);
        }

        return isAllowed;
    }

    private void Sweep(Instant now)
    {
        if (now < _sweptAt + _linkLifetime)
        {
            return;
        }

        _sweptAt = now;
        foreach ((NodeAddress peer, PeerLink link) in _links)
        {
            if (link.IsUnusedFor(_linkLifetime, now))
            {
                _links.Remove(peer);
            }
        }
    }
}
