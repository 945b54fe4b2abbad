using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Rpc;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Nodes;

// Configured join addresses, joins that do not want the past, and a name that another has.
internal sealed partial class SimHost
{
    private const int SeedCount = 3;

    public void NoteNameLost()
    {
        Require(_world.Duel is null ? "a node gave up its name, which nobody else has" : null);
        _world.Duel?.Lost(this);
    }

    // Messages from before this join are not wanted.
    private void NoteJoin(IReadOnlyList<JoinTarget> targets)
    {
        _joinedHosts.Clear();
        _joinFloor = ulong.MaxValue;
        foreach (JoinTarget target in targets)
        {
            if (_world.At(target.Address) is { } host)
            {
                _joinedHosts.Add(host);

                // Events that wait for the host's disk are not sent yet.
                _joinFloor = ulong.Min(_joinFloor, host.Serf.SentEventClock);
            }
        }
    }

    // A node that has other members wants everything that happens in its cluster, joins or not.
    private void NoteDial(in NodeAddress target)
    {
        if (Serf.Swim.AliveCount > 1 && _world.At(target) is { } host && _joinedHosts.Contains(host))
        {
            _joinFloor = 0;
        }
    }

    private void EndJoin(int count)
    {
        if (!_world.Options.IgnoresOld)
        {
            return;
        }

        // Whatever it refuses now was sent before this.
        _world.Events.Skip(this);
        foreach (SimHost host in _joinedHosts)
        {
            if (host.IsStopped)
            {
                // Another process may have answered.
                return;
            }
        }

        if (count > 0 && _joinedHosts.Count > 0 && _joinFloor > 0)
        {
            // A node that was a member before its start gets what it has missed. Events that wait to be merged
            // were accepted earlier.
            ulong floor = ulong.Min(_joinFloor, (_snapshot?.LastStay?.EventTime ?? _joinFloor) + 1);
            _world.Report.See(CoveragePoint.OldEventsIgnored);
            _world.Schedule(_world.Options.Serf.UserCoalescePeriod, () => _oldEvents.Joined(floor));
        }
    }

    // Where the first nodes were started; they may have moved, or be gone.
    private static JoinTarget[] Seeds()
    {
        JoinTarget[] seeds = new JoinTarget[SeedCount];
        for (int slot = 0; slot < seeds.Length; slot++)
        {
            NodeAddress address = NodeAddress.FromIPv4(0x0A000001 + (uint)slot, 7946);
            seeds[slot] = new JoinTarget(address.ToString(), address, null);
        }

        return seeds;
    }

    private sealed class SeedJoins(SimHost host, SimWorld world) : IJoins
    {
        public string? NotReadyReason => host.Serf.State == LifecycleState.Alive ? null : RpcNames.Leaving;

        // The world repeats the joins that fail.
        public Instant NextDeadline => Instant.Never;

        public void Advance(Instant now)
        {
        }

        public void Join(IReadOnlyList<string> addresses, bool replay, CallCompleted onCompleted) =>
            host.Serf.BeginJoin(JoinAddress.Resolve(addresses, host.Address.Port, LookUp), !replay, onCompleted, world.Now);

        public void JoinSeeds()
        {
            host.Require(world.Options.Serf.HasSeeds ? null : "seeds are wanted of a host that has none");
            world.Report.See(CoveragePoint.SeedsWanted);
            world.Schedule(TimeSpan.Zero, () => host.Enter(() => host.Serf.JoinSeeds(Seeds(), world.Now)));
        }

        public void Leave()
        {
            host.IsLeaving = true;
            host._self.Leave();
        }

        private static string? LookUp(string name, ushort port, out List<NodeAddress> addresses, out bool isUnknown)
        {
            isUnknown = !JoinAddress.TryReadAddress(name, port, out NodeAddress found);
            addresses = isUnknown ? [] : [found];
            return isUnknown ? "the simulator has no name service" : null;
        }
    }
}
