using System;
using Serf.Cluster.Signing;

namespace Serf.Simulation.Agents;

/// <summary>The file of <see cref="UsedSignatures"/> in one life of an agent.</summary>
internal sealed class SignatureDisk(SimAgent agent) : ISignatureFile
{
    private byte[] _content = agent.Machine.Signatures;
    private long _addedCount;

    public long SavedCount { get; private set; }

    // In half of the cases the disk thread is too busy to save a signature by itself. It syncs the events first.
    public long Add(ReadOnlySpan<byte> bytes, bool replaces)
    {
        SimCluster cluster = agent.Machine.Cluster;
        _content = replaces ? [.. bytes] : [.. _content, .. bytes];
        double seconds = cluster.Random.Below(2) * cluster.Random.Between(0, 5);
        cluster.After(seconds, () => agent.Store?.RunSynced(() => Save()));
        return ++_addedCount;
    }

    public string? Save()
    {
        if (agent.Machine.IsSignatureFileFull)
        {
            return StoreDisk.Full;
        }

        (agent.Machine.Signatures, SavedCount) = (_content, _addedCount);
        return null;
    }
}
