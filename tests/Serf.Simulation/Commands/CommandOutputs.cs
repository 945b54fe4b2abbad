using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Cluster;
using Serf.Cluster.Results.Output;
using Serf.Primitives;

namespace Serf.Simulation.Commands;

/// <summary>The output files in one life of a <see cref="CommandAgent"/>. They belong to the thread of its handlers.</summary>
internal sealed class CommandOutputs(CommandCluster cluster, CommandAgent agent) : IOutputStore
{
    private readonly HashSet<EventId> _awaited = [];

    private SimRandom Random => cluster.World.Random;

    private CommandMachine Machine => agent.Machine;

    /// <summary>The output of handlers was in memory. That of commands is in files, which are never synced.</summary>
    public void Close(bool isPowerLost)
    {
        foreach (RunRecord record in Machine.Records)
        {
            record.Size = record is not { Size: { } size, Event.Command: not null } ? null
                : isPowerLost && Random.Below(2) == 0 && record.Results.Count == 0 ? Random.Below(size + 1)
                : size;
            (record.Series, record.SeriesStart) = (Random.Seed() | 1, record.Size ?? 0);
        }
    }

    public void Append(EventId id, byte[] bytes)
    {
        RunRecord record = Machine.RecordOf(id);
        if (record.Size is null)
        {
            record.Starts.Add(record.Printed.Count);
            (record.Size, record.Series, record.SeriesStart) = (0, Random.Seed() | 1, 0);
        }

        record.Printed.AddRange(bytes);
        record.Size += bytes.Length;
        if (_awaited.Remove(id))
        {
            agent.Post(() => agent.Host.Serf.OnOutput(id, cluster.World.Now));
        }
    }

    public void Read(EventId id, long offset, int sizeMax, Action<OutputPiece, Instant> found)
    {
        agent.Host.Require(Machine is { IsOld: true, IsRolledBack: false } && !agent.IsFollowing ? "an earlier release is asked for output" : null);
        agent.Handlers.Post(() =>
        {
            OutputPiece piece = Machine.IsFaulty ? Invent(offset, sizeMax) : Find(id, offset, sizeMax);
            agent.Post(() => found(piece, cluster.World.Now));
        });
    }

    private OutputPiece Find(EventId id, long offset, int sizeMax)
    {
        RunRecord record = Machine.RecordOf(id);
        _ = offset == (record.Size ?? 0) && _awaited.Add(id);
        if (record.Size is not { } size)
        {
            return default;
        }

        int start = (int)Math.Min(Math.Max(offset, size - Machine.RingSize), size);
        byte[] bytes = CollectionsMarshal.AsSpan(record.Printed).Slice(record.Starts[^1] + start, Math.Min(sizeMax, size - start)).ToArray();
        cluster.See("long piece", bytes.Length > OutputResponder.PacketSize);
        return new(start, bytes, size) { Series = record.Series, SeriesStart = record.SeriesStart };
    }

    // It promises more without end, and sends single bytes, nothing, or a new beginning.
    private OutputPiece Invent(long offset, int sizeMax)
    {
        const long Size = 1L << 50;
        cluster.See("faulty piece");
        return (Machine.Slot % 3) switch
        {
            0 => new(offset, new byte[Math.Min(sizeMax, 1)], Size),
            1 => new(offset, default, Size),
            _ => new(Random.Below(2) * offset, new byte[Math.Min(sizeMax, 1)], Random.Below(2) == 0 ? Size : offset + 2) { Series = (ulong)Random.Below(2) },
        };
    }
}
