using System;
using Serf.Simulation.Nodes;

namespace Serf.Simulation.Agents;

/// <summary>The file of votes of one machine.</summary>
internal sealed class VoteDisk(SimCluster cluster)
{
    private byte[] _unsynced = [];

    /// <summary>What a power failure would leave.</summary>
    public byte[] Content { get; set; } = [];

    public bool IsFull { get; set; }

    /// <summary>The disk reports a write as synced a second before it is.</summary>
    public bool Lies { get; set; }

    public double WriteSecondsMax { get; set; } = 0.005;

    /// <summary>Any part of an append that was not synced stays in the file.</summary>
    public void TearWrite()
    {
        Content = [.. Content, .. _unsynced[..cluster.Random.Below(_unsynced.Length + 1)]];
        _unsynced = [];
    }

    public void Write(SimHost host, byte[] bytes, bool replaces, Action<string?> ended)
    {
        _unsynced = replaces ? [] : bytes;
        cluster.After(cluster.Random.Between(0.0001, WriteSecondsMax), () => host.Enter(End));

        void End()
        {
            if (IsFull)
            {
                TearWrite();
            }
            else if (Lies)
            {
                cluster.After(1, () => host.Enter(Store));
            }
            else
            {
                Store();
            }

            _unsynced = [];
            ended(IsFull ? StoreDisk.Full : null);
        }

        void Store() => Content = replaces ? bytes : [.. Content, .. bytes];
    }
}
