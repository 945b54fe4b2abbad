using System;
using Serf.Cluster.Persistence;

namespace Serf.Simulation.Agents;

/// <summary>The directory of the file <c>rollouts</c>, which is on the disk of the event store.</summary>
internal sealed class RecordDisk(Machine machine) : IStateDirectory
{
    public byte[]? ReadAll(string file, int sizeMax) => ((IStateDirectory)machine.StateFiles).ReadAll(file, sizeMax);

    public string? Replace(string file, ReadOnlySpan<byte> content)
    {
        byte[] bytes = content.ToArray();
        return machine.WriteState(machine.Store!.IsFull, () => machine.StateFiles.Replace(file, bytes));
    }

    public string? AppendSynced(string file, ReadOnlySpan<byte> bytes) => throw new NotSupportedException();
}
