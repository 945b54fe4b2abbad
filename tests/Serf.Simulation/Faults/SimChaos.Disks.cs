using System;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;
using Serf.Simulation.Stores;

namespace Serf.Simulation.Faults;

// Snapshots, and what disks do to them.
internal sealed partial class SimChaos
{
    private static readonly TimeSpan _fullMax = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan _lastWordsMax = TimeSpan.FromMilliseconds(30);

    private readonly SimDisk?[] _disks = new SimDisk?[world.Options.NodeCount];
    private readonly SimStore?[] _stores = new SimStore?[world.Options.NodeCount];

    /// <summary>A node with a snapshot goes down, and is back before the given time.</summary>
    public void Bounce(SimHost host, Instant latest)
    {
        world.Report.See(CoveragePoint.RestartWhileParted);
        world.Remove(host);
        CrashDisks(host);
        world.Schedule(world.Random.Between(TimeSpan.Zero, latest - world.Now), () => Start(host.Slot));
    }

    /// <summary>A handler ends its agent or the machine.</summary>
    internal void EndAgent(SimHost host)
    {
        if (IsOn && MayLose() && !host.IsStopped && !host.IsLeaving)
        {
            world.Report.See(CoveragePoint.HandlerEndsAgent);
            Crash(host);
        }
    }

    private void CrashDisks(SimHost host)
    {
        if (host.Store is { } store)
        {
            bool isPowerLost = !store.IsDiskFaulty && world.Random.Happens(world.Options.PowerFailures);
            store.Crash(isPowerLost);
            _disks[host.Slot]?.Crash(isPowerLost);
            return;
        }

        _disks[host.Slot]?.Crash(world.Random.Happens(world.Options.PowerFailures));
    }

    private SimStore? StoreOf(int slot) => world.Options.Stores is { } stores && stores.Has(slot)
        && world.Now >= SimWorld.Origin + stores.TurnedOnAfter(slot)
        ? _stores[slot] ??= new SimStore(world, SimHost.NameOf(slot), stores.DefaultStores.Has(slot))
        : null;

    private SimDisk? DiskOf(int slot) =>
        world.Options.HasSnapshots ? _disks[slot] ??= new SimDisk(world) : null;

    private void FillDisk() => _disks[world.Random.Below(_disks.Length)]?.Fill(
        world.Now + world.Random.Between(TimeSpan.Zero, _fullMax));

    private void FillStore() => _stores[world.Random.Below(_stores.Length)]?.Fill(
        world.Now + world.Random.Between(TimeSpan.Zero, _fullMax));

    private void CrashAndDamage()
    {
        if (MayLose() && Draw() is { Store: { } store, IsStopped: false, IsLeaving: false } host)
        {
            store.IsDiskFaulty = true;
            Crash(host);
        }
    }

    // The node ends at any point between the call and the news of it.
    private void SendAndCrash()
    {
        if (Draw() is not { } host)
        {
            return;
        }

        for (int count = 1 + world.Random.Below(BurstCountMax); count > 0; count--)
        {
            world.Events.Send(host);
        }

        world.Schedule(world.Random.Between(TimeSpan.Zero, _lastWordsMax), () =>
        {
            if (MayLose() && !host.IsStopped && !host.IsLeaving)
            {
                Crash(host);
            }
        });
    }
}
