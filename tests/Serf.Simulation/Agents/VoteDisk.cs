using System;
using Serf.Cluster.Persistence;
using Serf.Once;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Agents;

/// <summary>The file of votes of one machine.</summary>
internal sealed class VoteDisk(SimCluster cluster) : IStateDirectory
{
    // The write in progress, and its agent.
    private Func<string?>? _work;
    private SimHost? _host;

    // Not null while the write fails: the bytes that it has tried to append.
    private byte[]? _torn;
    private bool _wasDamaged;

    /// <summary>What a power failure would leave; empty for no file.</summary>
    public byte[] Content { get; set; } = [];

    public bool IsFull { get; set; }

    /// <summary>The disk reports a write as synced a second before it is.</summary>
    public bool Lies { get; set; }

    public double WriteSecondsMin { get; set; } = 0.0001;

    public double WriteSecondsMax { get; set; } = 0.005;

    /// <summary>Nothing in the file can be read any more.</summary>
    public void Damage()
    {
        Content = new byte[Content.Length];
        _wasDamaged = true;
    }

    /// <summary>The write in progress fails. Any part of an append stays in the file.</summary>
    /// <returns>Its error.</returns>
    public string? TearWrite()
    {
        _torn = [];
        string? error = FinishWrite();
        Content = [.. Content, .. _torn[..cluster.Random.Below(_torn.Length + 1)]];
        _torn = null;
        return error;
    }

    /// <summary>The disk's thread in one life of an agent.</summary>
    public DiskRunner RunnerFor(SimHost host)
    {
        (_work, _host) = (null, host);
        return (work, onCompleted) =>
        {
            _work = work;
            cluster.After(
                cluster.Random.Between(WriteSecondsMin, WriteSecondsMax),
                () => host.Enter(() => onCompleted(IsFull ? TearWrite() : FinishWrite(), cluster.World.Now)));
        };
    }

    byte[]? IStateDirectory.ReadAll(string file, int sizeMax) => Content.Length == 0 ? null : Content;

    string? IStateDirectory.Replace(string file, ReadOnlySpan<byte> content)
    {
        if (file != VoteStore.FileName)
        {
            return Lies || _wasDamaged ? null : throw new SimFailureException("a torn write of votes is taken for damage");
        }

        byte[] bytes = content.ToArray();
        return _torn is null ? Store(() => Content = bytes) : StoreDisk.Full;
    }

    string? IStateDirectory.AppendSynced(string file, ReadOnlySpan<byte> bytes)
    {
        byte[] added = bytes.ToArray();
        if (_torn is null)
        {
            return Store(() => Content = [.. Content, .. added]);
        }

        _torn = added;
        return StoreDisk.Full;
    }

    private string? FinishWrite()
    {
        Func<string?>? work = _work;
        _work = null;
        return work?.Invoke();
    }

    private string? Store(Action change)
    {
        if (Lies)
        {
            SimHost host = _host!;
            cluster.After(1, () => host.Enter(change));
        }
        else
        {
            change();
        }

        return null;
    }
}
