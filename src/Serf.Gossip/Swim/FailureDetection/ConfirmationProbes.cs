using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Swim.FailureDetection;

/// <summary>
/// A host whose agent is gone refuses packets and connections. A refused packet is evidence, but no proof:
/// the agent may be restarting, or the host's firewall may reject UDP. The member is therefore probed again
/// one second later, over TCP too (<c>docs/protocol/detection.md#refused-packets</c>).
/// </summary>
internal sealed class ConfirmationProbes(SwimContext node, Prober probes) : SwimPart(node), IProbeOwner
{
    /// <summary>Members whose hosts have refused a packet, and that are checked a second time.</summary>
    private const int ConfirmationCountMax = 1024;

    // A restart that takes less than this time goes unnoticed.
    private static readonly TimeSpan _restartTime = TimeSpan.FromSeconds(1);

    // Probe intervals for which refusals are ignored for a member that other members can reach.
    private const int FirewallIntervalCount = 10;

    private readonly Dictionary<ByteString, Confirmation> _confirmations = new(ByteString.Comparer);
    private readonly DeadlineIndex<Confirmation> _deadlines = new();

    public override Instant Deadline => _deadlines.Earliest;

    /// <summary>The host at the address has refused a packet.</summary>
    public void HandleRefusal(in NodeAddress address, Instant now)
    {
        bool isConfirming = false;
        if (Node.Members.FindAt(address) is { } member && !ReferenceEquals(member, Node.Self))
        {
            member = Node.Members.EnsureWritable(member);
            member.RefusedAt = now;
            isConfirming = IsConfirming(member, now);
        }

        probes.HandleRefusal(address, isConfirming, now);
    }

    public override void Advance(Instant now)
    {
        while (_deadlines.First is { } confirmation && confirmation.Deadline <= now)
        {
            if (confirmation.IsFirewalled || Node.Members.Find(confirmation.Name.Span) is not { IsGone: false } member)
            {
                Forget(confirmation);
            }
            else if (member.State == MemberState.Suspect && now < DecisionEnd(member, now))
            {
                // Another member has already checked, and will decide in a moment.
                _deadlines.Set(confirmation, DecisionEnd(member, now));
            }
            else if (probes.HasRoom)
            {
                _deadlines.Remove(confirmation);
                probes.Begin(this, member, now, isConfirmation: true);
            }
            else
            {
                _deadlines.Set(confirmation, now + (Node.Options.ProbeTimeout / 10));
            }
        }
    }

    void IProbeOwner.Ended(Probe probe, ProbeEnd end, Instant now)
    {
        if (_confirmations.TryGetValue(probe.Name, out Confirmation? confirmation))
        {
            confirmation.IsFirewalled = end == ProbeEnd.Answered && probe.IsRefused;
            if (confirmation.IsFirewalled)
            {
                _deadlines.Set(confirmation, now + (Node.Options.ProbeInterval * FirewallIntervalCount));
            }
            else
            {
                Forget(confirmation);
            }
        }
    }

    // The verdict comes late when a machine is overloaded. More checks would only add to the load.
    private Instant DecisionEnd(SwimMember suspect, Instant now) =>
        suspect.StateChange + Node.Options.ProbeTimeout + Node.Lag.Pause(now);

    private bool IsConfirming(SwimMember member, Instant now)
    {
        if (_confirmations.TryGetValue(member.Name, out Confirmation? known))
        {
            return !known.IsFirewalled;
        }

        // Many nodes send gossip to a dead member before they hear of its death. Only the nodes that are
        // probing it send a confirmation probe; otherwise all of them would do so at once.
        if (!probes.IsUnderWay(member) || _confirmations.Count >= ConfirmationCountMax)
        {
            return false;
        }

        Confirmation confirmation = new(member.Name);
        _confirmations.Add(member.Name, confirmation);
        _deadlines.Set(confirmation, now + _restartTime);
        return true;
    }

    private void Forget(Confirmation confirmation)
    {
        _confirmations.Remove(confirmation.Name);
        _deadlines.Remove(confirmation);
    }

    private sealed class Confirmation(ByteString name) : DeadlineEntry
    {
        public ByteString Name => name;

        /// <summary>
        /// Other members reach the member, so the refusal comes from something between the member and this
        /// node.
        /// </summary>
        public bool IsFirewalled { get; set; }
    }
}
