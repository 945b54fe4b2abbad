using System;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Agents;

/// <summary>The file of <see cref="UsedSignatures"/> in one life of an agent.</summary>
internal sealed class SignatureDisk(SimAgent agent) : ISignatureFile, ILog
{
    private readonly Journal _journal = new(agent.Machine.StateFiles, "signatures", new SignatureFormat());
    private byte[] _body = [];
    private int _savedSize;
    private long _addedCount;

    public long SavedCount { get; private set; }

    public FileContent Open() => _journal.Open(this);

    // In half of the cases the disk thread is too busy to save a signature by itself. It syncs the events first.
    public long Add(ReadOnlySpan<byte> bytes, bool replaces)
    {
        SimCluster cluster = agent.Machine.Cluster;
        (_body, _savedSize) = replaces ? (bytes.ToArray(), 0) : ([.. _body, .. bytes], _savedSize);
        double seconds = cluster.Random.Below(2) * cluster.Random.Between(0, 5);
        cluster.After(seconds, () => agent.Store?.Run(() => Save()));
        return ++_addedCount;
    }

    public string? Save()
    {
        string? error = agent.Machine.WriteState(agent.Machine.IsSignatureFileFull, WriteUnsaved);
        if (error is null)
        {
            (_savedSize, SavedCount) = (_body.Length, _addedCount);
        }

        return error;
    }

    // The simulator never damages this file.
    void ILog.Write(LogLevel level, string text) => throw new SimFailureException(text);

    private string? WriteUnsaved()
    {
        if (SavedCount == _addedCount)
        {
            return null;
        }

        return _savedSize > 0 && _journal.CanAppend ? _journal.Append(_body.AsSpan(_savedSize)) : _journal.Rewrite(_body);
    }
}
