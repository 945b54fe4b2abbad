using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Swim.FailureDetection;

/// <summary>
/// Probes many members at the same time. Probing one member at a time would take minutes when most members
/// are silent. A bulk probe follows a probe that has failed, if relays did not answer either: they may be dead,
/// or this node may not be receiving packets.
/// </summary>
internal sealed class BulkProbe(SwimContext node, Prober probes, LocalHealth health, OutgoingPacket packet)
    : IProbeOwner
{
    private const int MemberCountMax = 64;

    // Members that have never answered may be forged, all with the address of one victim.
    private const int UnverifiedCountMax = 16;

    private const int SuspectCountMin = 3;

    // Probe intervals between two bulk probes. When many packets are lost, probes fail all the time.
    private const int Pause = 5;

    // Relays that sent no nack. Whether that lowers this node's health depends on their own answers.
    private readonly List<NodeAddress> _silent = [];
    private readonly List<ByteString> _alive = [];
    private readonly List<ByteString> _failed = [];
    private Instant _nextAt;
    private int _openCount;
    private int _unverifiedCount;

    bool IProbeOwner.IsExtra => true;

    /// <param name="failed">The probe that has failed.</param>
    /// <returns>True if the bulk probe also judges this node's health.</returns>
    public bool Begin(Probe failed, Instant now)
    {
        if (now < _nextAt || _openCount > 0 || !node.Options.WatchesNeighbour)
        {
            return false;
        }

        _silent.Clear();
        foreach (NodeAddress relay in failed.Asked)
        {
            if (!failed.NackSources.Contains(relay))
            {
                _silent.Add(relay);
            }
        }

        // Without silent relays, only a single member has failed, unless other members have found more
        // failures.
        if (_silent.Count == 0 && node.Members.CountOf(MemberState.Suspect) < SuspectCountMin)
        {
            return false;
        }

        // On an overloaded machine, suspects may only be waiting for the processor. If each member then probed all
        // others, they would go on waiting, and the suspicions would renew themselves.
        if (_silent.Count == 0 && node.Lag.Lateness(now) >= LocalLag.OverloadLateness)
        {
            return false;
        }

        _nextAt = now + (node.Options.ProbeInterval * Pause);
        _alive.Clear();
        _failed.Clear();
        _failed.Add(failed.Name);
        _unverifiedCount = 0;
        foreach (NodeAddress relay in _silent)
        {
            Probe(node.Members.FindAt(relay), now);
        }

        SwimMember? target = node.Members.Find(failed.Name.Span);
        foreach (SwimMember member in node.Sampler.Pick([], MemberCountMax, PickRule.Gossip, now, target))
        {
            // Suspects, too: this node may confirm the suspicion.
            Probe(member.IsGone ? null : member, now);
        }

        return _openCount > 0;
    }

    void IProbeOwner.Ended(Probe probe, ProbeEnd end, Instant now)
    {
        if (end != ProbeEnd.Abandoned)
        {
            (end == ProbeEnd.Answered ? _alive : _failed).Add(probe.Name);
        }

        if (end == ProbeEnd.Answered && _silent.Contains(probe.Address))
        {
            // The relay is alive, but its nack did not come.
            health.Apply(1);
        }

        if (--_openCount > 0)
        {
            return;
        }

        if (_alive.Count == 0)
        {
            // All other members are silent, so this node is probably partitioned.
            health.Apply(_silent.Count);
        }

        Report(now);
    }

    // Most gossip would go to dead members.
    private void Report(Instant now)
    {
        foreach (ByteString name in _alive)
        {
            if (node.Members.Find(name.Span) is not { IsGone: false } member || !node.Requests.MayRepair(now))
            {
                continue;
            }

            packet.Begin(member);
            foreach (ByteString failed in _failed)
            {
                if (node.Members.Find(failed.Span) is { State: MemberState.Suspect } suspect)
                {
                    packet.TryAdd(node.Encode(node.Accuse(failed.Span, suspect.Incarnation)));
                }
            }

            packet.Send();
        }
    }

    private void Probe(SwimMember? member, Instant now)
    {
        if (member is not null && probes.HasRoom && !probes.IsUnderWay(member, this)
            && (!member.IsUnverified || _unverifiedCount++ < UnverifiedCountMax) && node.Requests.MayRepair(now))
        {
            _openCount++;
            probes.Begin(this, member, now);
        }
    }
}
