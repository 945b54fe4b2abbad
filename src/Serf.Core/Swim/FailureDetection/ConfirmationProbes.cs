using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.Membership;

namespace Serf.Swim.FailureDetection;

/// <summary>
/// A host whose agent is gone refuses packets and connections. A refused packet is evidence, but no proof:
/// the agent may be restarting, or the host's firewall may reject UDP. The member therefore gets a second
/// look (another probe, over TCP too) one second later
/// (<c>docs/protocol/extensions.md#refused-packets</c>).
/// </summary>
internal sealed class ConfirmationProbes(SwimContext node, Prober probes) : SwimPart(node), IProbeOwner
{
    /// <summary>Members whose hosts have refused a packet, and that are checked a second time.</summary>
    private const int SecondLookCountMax = 1024;

    // A restart that takes less than this time goes unnoticed.
    private static readonly TimeSpan _restartTime = TimeSpan.FromSeconds(1);

    // Probe intervals for which refusals are ignored for a member that other members can reach.
    private const int WallTime = 10;

    private readonly Dictionary<ByteString, Look> _looks = new(ByteString.Comparer);
    private readonly DeadlineIndex<Look> _deadlines = new();

    public override Instant Deadline => _deadlines.Earliest;

    /// <summary>The host at the address has refused a packet.</summary>
    public void HandleRefusal(in NodeAddress address, Instant now)
    {
        bool isLookedAt = false;
        if (Node.Members.FindAt(address) is { } member && !ReferenceEquals(member, Node.Self))
        {
            member = Node.Members.EnsureWritable(member);
            member.RefusedAt = now;
            isLookedAt = IsLookedAt(member, now);
        }

        probes.HandleRefusal(address, isLookedAt, now);
    }

    public override void Advance(Instant now)
    {
        while (_deadlines.First is { } look && look.Deadline <= now)
        {
            if (look.IsFirewalled || Node.Members.Find(look.Name.Span) is not { IsGone: false } member)
            {
                Forget(look);
            }
            else if (member.State == MemberState.Suspect && now < DecisionEnd(member, now))
            {
                // Another member has already checked, and will decide in a moment.
                _deadlines.Set(look, DecisionEnd(member, now));
            }
            else if (probes.HasRoom)
            {
                _deadlines.Remove(look);
                probes.Begin(this, member, now, isSecondLook: true);
            }
            else
            {
                _deadlines.Set(look, now + (Node.Options.ProbeTimeout / 10));
            }
        }
    }

    void IProbeOwner.Ended(Probe probe, ProbeEnd end, Instant now)
    {
        if (_looks.TryGetValue(probe.Name, out Look? look))
        {
            look.IsFirewalled = end == ProbeEnd.Answered && probe.IsRefused;
            if (look.IsFirewalled)
            {
                _deadlines.Set(look, now + (Node.Options.ProbeInterval * WallTime));
            }
            else
            {
                Forget(look);
            }
        }
    }

    // The verdict comes late when a machine is overloaded. More checks would only add to the load.
    private Instant DecisionEnd(SwimMember suspect, Instant now) =>
        suspect.StateChange + Node.Options.ProbeTimeout + Node.Lag.Pause(now);

    private bool IsLookedAt(SwimMember member, Instant now)
    {
        if (_looks.TryGetValue(member.Name, out Look? known))
        {
            return !known.IsFirewalled;
        }

        // Many nodes send gossip to a dead member before they hear of its death. Only the nodes that probe it
        // take a second look; otherwise all of them would do so at once.
        if (!probes.IsUnderWay(member) || _looks.Count >= SecondLookCountMax)
        {
            return false;
        }

        Look look = new(member.Name);
        _looks.Add(member.Name, look);
        _deadlines.Set(look, now + _restartTime);
        return true;
    }

    private void Forget(Look look)
    {
        _looks.Remove(look.Name);
        _deadlines.Remove(look);
    }

    private sealed class Look(ByteString name) : DeadlineEntry
    {
        public ByteString Name => name;

        /// <summary>
        /// Other members reach the member, so the refusal comes from something between the member and this
        /// node.
        /// </summary>
        public bool IsFirewalled { get; set; }
    }
}
