using Serf.Simulation.Agents;

namespace Serf.Simulation.Faults;

/// <summary>Disks run full or return wrong bytes, and agents die in the middle of writing or removing a file.</summary>
internal static class DiskFaults
{
    public static void Begin(SimCluster cluster)
    {
        SimRandom random = cluster.Random;
        cluster.Machines.ForEach(machine => machine.Files.Garbles = random.Below(8) == 0);
        cluster.Repeat(random.Swarm(0.1, 0.4), agent =>
        {
            cluster.See("disk filled");
            DiskParts parts = random.Below(2) == 0 ? DiskParts.All : (DiskParts)random.Below((int)DiskParts.All);
            agent.Machine.FillDisk(parts, random.Between(0, 8));
        });
        cluster.Repeat(random.Swarm(0.2, 1), agent => agent.Machine.Files.StepsLeft = 1 + random.Below(12));
    }

    /// <returns>Null, or whose disk has no room.</returns>
    public static string? FindFull(SimCluster cluster) =>
        cluster.Machines.Find(machine => machine.DiskFullUntil >= cluster.World.Now) is { } full
            ? $"the disk of {full} is full"
            : null;

    public static void End(SimCluster cluster)
    {
        foreach (FileDisk disk in cluster.Machines.Select(static machine => machine.Files))
        {
            disk.GarbledUntil = disk.Garbles ? cluster.World.Now : disk.GarbledUntil;
            (disk.Garbles, disk.StepsLeft) = (false, int.MaxValue);
        }
    }
}
