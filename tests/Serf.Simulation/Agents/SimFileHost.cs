using System;
using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Primitives;
using Serf.Simulation.Files;
using Serf.Simulation.Stores;

namespace Serf.Simulation.Agents;

/// <summary>The thread on which a <see cref="SimAgent"/> reads and writes the files of events.</summary>
internal sealed class SimFileHost(SimAgent agent) : IFileHost
{
    public const string Directory = "/";

    /// <summary>The agent dies in the middle of a step, so it takes no further one.</summary>
    public bool IsDying { get; private set; }

    public long SizeMax => agent.Machine.FileStoreSize;

    public TimeSpan AgeMax => TimeSpan.FromDays(1);

    public ulong FirstNeeded => agent.Handlers.FirstNeeded;

    private SimCluster Cluster => agent.Machine.Cluster;

    private FileDisk Disk => agent.Machine.Files;

    private Lane Thread => field ??= Lane.ToDisk(Cluster.World, agent.Host);

    public List<StoredFiles> List() => Disk.List(id => SimStore.TimeOf(Disk.WrittenAt[id]) + agent.Machine.Skew);

    public string PathOf(ByteString id, string name) => Directory + name;

    public void Run(Func<Action<Instant>> work) => Thread.Post(() =>
    {
        Action<Instant> reply = work();
        if (!IsDying)
        {
            agent.Post(reply);
        }
    });

    public byte[] Hash(ReadOnlySpan<byte> bytes) => SentFiles.Hash(bytes);

    // Another program fills the disk, so the node does not always see that in time.
    public long Room() => Disk.IsFull && Cluster.Random.Below(2) == 0 ? 0 : Disk.Capacity - Disk.Size;

    public int Read(ByteString id, string name, long offset, Span<byte> destination) =>
        Disk.Read(id, name, offset, destination);

    public string? Write(ByteString id, string name, long offset, ReadOnlySpan<byte> bytes)
    {
        if (IsDying)
        {
            return null;
        }

        Cluster.Tell(observer => observer.OnFileWrite(agent, id));
        Disk.WrittenAt[id] = agent.Now;
        return Disk.Write(id, name, offset, Step() ? bytes : bytes[..Cluster.Random.Below(bytes.Length)]);
    }

    public string? Seal(ByteString id, string name, long size, uint mode)
    {
        if (!IsDying && Step())
        {
            Disk.Seal(id, name, size);
            Disk.SealedAt[id] = agent.Now;
        }

        return null;
    }

    public void Mark(ByteString id, bool isForCommands) => Disk.Mark(id, isForCommands);

    public string? SaveUses(ByteString id, byte[] uses) => IsDying ? null : Disk.SaveUses(id, uses);

    public void Remove(ByteString id)
    {
        if (!IsDying)
        {
            bool isUsed = agent.Handlers.Processes.Running.Exists(run => !run.IsCommand && run.Event.Files?.Id == id);
            agent.Host.Require(isUsed ? "it removes the files of a run in progress" : null);
            Cluster.See("files dropped", Disk.Has(id));
            Disk.Remove(id, isCutShort: !Step());
        }
    }

    /// <returns>False if the agent dies during this step.</returns>
    private bool Step()
    {
        if (--Disk.StepsLeft == 0)
        {
            IsDying = true;
            Cluster.See("crash in a disk step");
            Cluster.After(0, () => Cluster.Restart(agent, isOrderly: false, downSeconds: 0.5));
        }

        return !IsDying;
    }
}
