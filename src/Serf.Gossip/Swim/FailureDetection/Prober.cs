using System;
using System.Collections.Generic;
using Microsoft.Extensions.ObjectPool;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Gossip.Eager;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Swim.FailureDetection;

/// <summary>Asks members whether they are alive (<c>docs/protocol/membership.md#probe-round</c>). Each is
/// pinged directly, then through other members and over a stream. Without an answer it is
/// suspected.</summary>
internal sealed class Prober(
    SwimContext node,
    PingSender sender,
    LocalHealth health,
    GossipRateLimiter rates,
    FailureClaimHandler failureClaims,
    StreamTable streams)
    : SwimPart(node), IStreamHandler
{
    /// <summary>
    /// Members that are probed at the same time: all that died at once, in a cluster where few are left.
    /// </summary>
    private const int ProbeCountMax = 256;

    /// <summary>
    /// Members that are asked in turn whether a host refuses their packets too. Nine tenths of a cluster may
    /// have died at once, and those members do not answer.
    /// </summary>
    private const int RelayCountMax = 64;

    // A handshake, the ping, and a margin.
    private const double StreamPingRoundTripCount = 2.5;

    // Protocol versions that introduced pings over streams, and nacks.
    private const byte ProtocolStreamPing = 3;
    private const byte ProtocolNack = 4;

    // Relays that ping a member before the verdict: as many as would deliver a suspicion to it by gossip.
    // Fewer are asked when many members die at once, because a firewall is then an unlikely cause.
    private const int LastRelayCount = 48;
    private const int OutageRelayCount = 4;
    private const int OutageDeathCount = 3;

    // At each hop of an indirect ping and its ack, a node may wait for the processor as long as this one does.
    private const int IndirectHopCount = 4;

    private readonly List<Probe> _all = [];
    private readonly List<SwimMember> _relays = [];
    private readonly DeadlineIndex<Probe> _deadlines = new();
    private readonly DefaultObjectPool<Probe> _pool =
        new(new DefaultPooledObjectPolicy<Probe>(), ProbeCountMax);

    public override Instant Deadline => _deadlines.Earliest;

    /// <summary>Set once, before the start.</summary>
    public BulkProbe BulkProbe { get; set; } = null!;

    public bool HasRoom => _all.Count < ProbeCountMax;

    /// <param name="user">Null for any.</param>
    public bool IsUnderWay(SwimMember member, IProbeOwner? user = null)
    {
        foreach (Probe probe in _all)
        {
            if ((user is null || ReferenceEquals(probe.User, user)) && probe.Name == member.Name)
            {
                return true;
            }
        }

        return false;
    }

    /// <param name="isConfirmation">The host has refused a packet.</param>
    public void Begin(IProbeOwner user, SwimMember target, Instant now, bool isConfirmation = false)
    {
        Probe probe = _pool.Get();
        LagExtension allowance = new(
            Node.Lag, Node.Options.ProbeInterval * Math.Max(1, Node.Options.AwarenessMaxMultiplier));
        probe.Begin(user, target, sender.NextNumber(), isConfirmation, allowance, now);
        probe.End = now + health.Scale(isConfirmation ? Node.Options.ProbeTimeout : Node.Options.ProbeInterval);
        TimeSpan timeout = Node.Requests.PingTimeoutOf(probe.Address);
        probe.End += timeout - Node.Options.ProbeTimeout;
        probe.DirectEnd = Instant.Min(now + timeout, probe.End);
        if (!isConfirmation)
        {
            probe.End = Instant.Max(
                probe.End, probe.DirectEnd + (Node.Requests.RoundTripTo(probe.Address) * StreamPingRoundTripCount));
        }

        _all.Add(probe);
        if (health.Score > 0)
        {
            Node.Metrics.Add(Metric.DegradedProbe, 1);
        }

        probe.WasSendRefused = target.State == MemberState.Alive
            ? !sender.SendPing(probe.Address, probe.Name.Span, probe.Number)
            : !sender.SendPingToSuspect(target, probe.Number);
        if (probe.WasSendRefused)
        {
            Node.ThrottledLog.Write(now, LogLevel.Err, $"memberlist: Failed to send UDP ping: {probe.Name}");
        }

        if (isConfirmation || (probe.WasSendRefused && MayBeginIndirect(probe, now)))
        {
            BeginIndirect(probe, now);
        }

        _deadlines.Set(probe, probe.PhaseEnd);
    }

    /// <returns>
    /// True if the ack answers a probe. The number decides, because a node with several addresses may answer
    /// from another address.
    /// </returns>
    public bool HandleAck(in Ack ack, Instant now)
    {
        if (Find(ack.SequenceNumber) is not { } probe)
        {
            return false;
        }

        SwimMember? target = Node.Members.Find(probe.Name.Span);
        if (target is not null && probe.Phase == Probe.Step.Direct && now <= probe.DirectEnd)
        {
            Node.Requests.RecordAck(probe.Address, probe.Number, now);
            rates.RecordResponse(target, probe.Address, isInTime: true);
            Node.Observer.PingCompleted(target, now - probe.BegunAt, ack.Payload, now);
            Node.Observer.HealthReported(target, now - probe.BegunAt, new NodeHealth(ack.Clock, ack.DiskError), now);
        }

        if (target is { State: MemberState.Suspect } && Node.Packet.Source != probe.Address)
        {
            failureClaims.Forward(target, Node.Packet.Source);
        }

        // A node that lags reads an answer late.
        Succeed(probe, now);
        return true;
    }

    public void HandleNack(in Nack nack, Instant now)
    {
        NodeAddress source = Node.Packet.Source;
        if (Find(nack.SequenceNumber) is not { } probe || probe.NackSources.Contains(source)
            || probe.NackSources.Count > Node.Options.IndirectChecks)
        {
            return;
        }

        probe.NackSources.Add(source);
        if (probe.Witnesses.Remove(source) && nack.IsRejected && Node.Members.FindAt(source) is { } witness)
        {
            probe.Witness = witness.Name;
        }

        Judge(probe, now);
    }

    /// <summary>The host at the address has refused a packet of this node.</summary>
    /// <param name="isConfirming">
    /// The member at the address gets a confirmation probe, so the first probe can end.
    /// </param>
    public void HandleRefusal(in NodeAddress address, bool isConfirming, Instant now)
    {
        for (int index = _all.Count - 1; index >= 0; index--)
        {
            Probe probe = _all[index];
            if (probe.Address != address)
            {
                if (probe.IsConfirmation && probe.Witnesses.Remove(address))
                {
                    if (probe.Witnesses.Count == 0 && probe.Phase == Probe.Step.Indirect)
                    {
                        AskAnother(probe, now);
                    }

                    Judge(probe, now);
                }
            }
            else if (probe.IsConfirmation)
            {
                probe.IsRefused = true;
                Judge(probe, now);
            }
            else if (isConfirming)
            {
                End(probe, ProbeEnd.Refused, now);
            }
            else if (probe.Phase == Probe.Step.Direct && MayBeginIndirect(probe, now))
            {
                BeginIndirect(probe, now);
                _deadlines.Set(probe, probe.PhaseEnd);
            }
        }
    }

    public override void Advance(Instant now)
    {
        while (_deadlines.First is { } probe && probe.Deadline <= now)
        {
            probe.Extend();
            if (probe.PhaseEnd <= now)
            {
                EndPhase(probe, now);
            }
            else
            {
                _deadlines.Set(probe, probe.PhaseEnd);
            }
        }
    }

    void IStreamHandler.Connected(SwimStream stream, Instant now)
    {
        if (Find(stream.PingNumber) is { } probe)
        {
            streams.Send(stream, sender.Encode(probe.Name.Span, probe.Number));
        }
    }

    void IStreamHandler.Complete(SwimStream stream, Instant now)
    {
        string? error = null;
        Probe? probe = Find(stream.PingNumber);
        if (stream.Reader.Type != MessageType.Ack)
        {
            error = $"unexpected msgType ({(int)stream.Reader.Type}) from ping";
        }
        else if (WireCodec.Read(stream.Reader.Body, out Ack ack) != ReadStatus.Ok
            || ack.SequenceNumber != stream.PingNumber)
        {
            error = "sequence number does not match the ping's";
        }
        else if (probe is not null)
        {
            probe.HasStreamContact |= now <= probe.End;
            failureClaims.NotifyOverStream(probe.Name, now);
        }

        streams.Close(stream, error, now);
        if (probe is { IsConfirmation: true, HasStreamContact: true })
        {
            Succeed(probe, now);
        }
    }

    void IStreamHandler.Ended(SwimStream stream, string? error, Instant now)
    {
        if (stream.IsRefused && Find(stream.PingNumber) is { } probe)
        {
            probe.IsStreamRefused = true;
            Judge(probe, now);
        }

        // A dial that fails is an ordinary sign of a failed member.
        if (error is not null && stream.IsConnected)
        {
            Node.ThrottledLog.Write(
                now, LogLevel.Err, $"memberlist: Failed fallback TCP ping: {error} from={stream.Peer}");
        }
    }

    private Probe? Find(uint number)
    {
        foreach (Probe probe in _all)
        {
            if (probe.Number == number)
            {
                return probe;
            }
        }

        return null;
    }

    private bool MayBeginIndirect(Probe probe, Instant now) =>
        !probe.User.IsExtra || Node.Requests.MayProbeIndirectly(now);

    private void BeginIndirect(Probe probe, Instant now)
    {
        probe.Phase = Probe.Step.Indirect;
        SwimMember? target = Node.Members.Find(probe.Name.Span);
        foreach (SwimMember relay in
            Node.Sampler.Pick(_relays, Node.Options.IndirectChecks, PickRule.Alive, now, target))
        {
            Ask(probe, relay);
        }

        if (probe.IsConfirmation && probe.Witnesses.Count == 0)
        {
            AskAnother(probe, now);
        }

        probe.NeedsStream = !Node.Options.DisableTcpPings && probe.Versions.ProtocolMax >= ProtocolStreamPing;
        if (probe.NeedsStream && now < probe.End && streams.CanDial)
        {
            SwimStream stream = new(StreamKind.Ping, probe.Address, Node.Options)
            {
                PingNumber = probe.Number,
            };
            probe.Stream = streams.Dial(stream, probe.End);
        }
    }

    private void Ask(Probe probe, SwimMember relay)
    {
        bool wantsNack = relay.Versions.ProtocolMax >= ProtocolNack;
        probe.NacksExpected += wantsNack ? 1 : 0;
        probe.Asked.Add(relay.Address);
        if (wantsNack && relay.IsEager)
        {
            probe.Witnesses.Add(relay.Address);
        }

        sender.SendIndirectPing(relay, probe.Name.Span, probe.Address, probe.Number, wantsNack);
    }

    // Other members may have died together with this member. Their hosts refuse packets too, so keep asking
    // until a live relay is found.
    private void AskAnother(Probe probe, Instant now)
    {
        if (probe.Asked.Count >= RelayCountMax)
        {
            return;
        }

        SwimMember? target = Node.Members.Find(probe.Name.Span);
        foreach (SwimMember relay in Node.Sampler.Pick(_relays, probe.Asked.Count + 1, PickRule.Eager, now, target))
        {
            if (!probe.Asked.Contains(relay.Address))
            {
                Ask(probe, relay);
                return;
            }
        }
    }

    private void EndPhase(Probe probe, Instant now)
    {
        switch (probe.Phase)
        {
            case Probe.Step.Direct when !MayBeginIndirect(probe, now):
                End(probe, ProbeEnd.Abandoned, now);
                break;
            case Probe.Step.Direct:
                Node.Log.Write(
                    LogLevel.Debug, $"memberlist: Failed UDP ping: {probe.Name} (timeout reached)");
                if (Node.Members.Find(probe.Name.Span) is { } target)
                {
                    rates.RecordResponse(target, probe.Address, isInTime: false);
                }

                probe.End = Instant.Max(probe.End, now + (IndirectHopCount * Node.Lag.Lateness(now)));
                BeginIndirect(probe, now);
                _deadlines.Set(probe, probe.PhaseEnd);
                break;
            case Probe.Step.Verdict:
                bool isDead = failureClaims.DeclareDead(probe, now);
                End(probe, isDead ? ProbeEnd.Failed : ProbeEnd.Answered, now);
                break;
            case Probe.Step.Indirect when probe.HasStreamContact:
                if (Node.Requests.RecordStreamAck(probe.Address, probe.BegunAt, now))
                {
                    Node.Log.Write(
                        LogLevel.Warn,
                        $"memberlist: Was able to connect to {probe.Name} over TCP but UDP probes failed, " +
                        "network may be misconfigured");
                }

                Succeed(probe, now);
                break;
            case Probe.Step.Indirect when probe.IsPortClosed:
                BeginVerdict(probe, now);
                break;
            default:
                Fail(probe, now);
                break;
        }
    }

    // A witness must have been refused too, if there is one.
    private void Judge(Probe probe, Instant now)
    {
        if (probe.Phase == Probe.Step.Indirect && probe.IsPortClosed
            && (probe.Witnesses.Count == 0 || !probe.Witness.IsEmpty))
        {
            BeginVerdict(probe, now);
        }
    }

    // Members that reach the suspect pass the suspicion on to it. The suspect can refute until the end.
    private void BeginVerdict(Probe probe, Instant now)
    {
        probe.Phase = Probe.Step.Verdict;
        probe.End = now + (Node.Options.ProbeTimeout / 2);
        _deadlines.Set(probe, probe.PhaseEnd);
        Node.Log.Write(LogLevel.Info, $"memberlist: Suspect {probe.Name} has failed, connection refused");
        probe.HasAccused = !Node.Members.IsLargeEagerCluster;
        if (probe.HasAccused)
        {
            failureClaims.Suspect(probe.Name, probe.Incarnation, now);
            return;
        }

        // In a large cluster, gossip about each suspect would delay the verdicts. More relays look for it.
        bool isOutage = failureClaims.RecentDeathCount >= OutageDeathCount
            || probe.Asked.Count > Node.Options.IndirectChecks;
        int count = isOutage ? OutageRelayCount : LastRelayCount;
        foreach (SwimMember relay in
            Node.Sampler.Pick(_relays, count, PickRule.Alive, now, Node.Members.Find(probe.Name.Span)))
        {
            sender.SendIndirectPing(relay, probe.Name.Span, probe.Address, probe.Number, wantsNack: false);
        }
    }

    private void Fail(Probe probe, Instant now)
    {
        if (!BulkProbe.Begin(probe, now))
        {
            health.Apply(
                probe.NacksExpected > 0 ? Math.Max(0, probe.NacksExpected - probe.NackSources.Count) : 1);
        }

        Node.Log.Write(LogLevel.Info, $"memberlist: Suspect {probe.Name} has failed, no acks received");
        failureClaims.Suspect(probe.Name, probe.Incarnation, now);
        End(probe, ProbeEnd.Failed, now);
    }

    private void Succeed(Probe probe, Instant now)
    {
        // After a refused packet the answer says nothing about this node's own health.
        health.Apply(probe.WasSendRefused || probe.IsRefused ? 0 : -1);
        Node.Observer.ProbeAnswered(now);
        End(probe, ProbeEnd.Answered, now);
    }

    private void End(Probe probe, ProbeEnd end, Instant now)
    {
        streams.Drop(probe.Stream);
        Node.Metrics.Add(Metric.ProbeTime, (now - probe.BegunAt).TotalMilliseconds);
        if (end != ProbeEnd.Answered || (probe.Phase != Probe.Step.Direct && !probe.IsConfirmation))
        {
            Node.Metrics.Add(Metric.PingLost, 1);
        }

        _all.Remove(probe);
        _deadlines.Remove(probe);
        probe.User.Ended(probe, end, now);
        _pool.Return(probe);
    }
}
