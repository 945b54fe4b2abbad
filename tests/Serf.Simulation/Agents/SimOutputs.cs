using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Cluster;
using Serf.Cluster.Results.Output;
using Serf.Deploys;
using Serf.Primitives;

namespace Serf.Simulation.Agents;

/// <summary>The output files of one machine. They belong to the thread of its handlers.</summary>
internal sealed class SimOutputs(Machine machine) : IOutputStore
{
    private readonly Dictionary<EventId, OutputRecord> _records = [];
    private readonly HashSet<EventId> _awaited = [];

    /// <summary>The bytes that it keeps of one output.</summary>
    public int RingSize { get; set; } = 16 << 20;

    /// <summary>It responds to requests with nonsense.</summary>
    public bool IsFaulty { get; set; }

    private SimRandom Random => machine.Cluster.Random;

    public OutputRecord Of(EventId id) => _records.GetValueOrDefault(id) ?? (_records[id] = new OutputRecord());

    /// <summary>The output of handlers was in memory. That of commands is in files, which are never synced.</summary>
    public void Close(bool isPowerLost)
    {
        _awaited.Clear();
        foreach (OutputRecord record in _records.Values.Where(static record => record.Size is not null))
        {
            if (!record.IsOfCommand)
            {
                record.Size = null;
                record.NoteEnd(isPowerLost);
            }
            else if (isPowerLost && !record.HasResult && Random.Below(2) == 0)
            {
                record.Size = Random.Below(record.Size!.Value + 1);
            }

            (record.Series, record.SeriesStart) = (Random.Seed() | 1, record.Size ?? 0);
        }
    }

    public void Remove(EventId id) => Of(id).Size = null;

    public void Append(UserEvent userEvent, byte[] bytes)
    {
        OutputRecord record = Of(userEvent.Id);
        if (record.Size is null)
        {
            record.Starts.Add(record.Printed.Count);
            (record.Size, record.Series, record.SeriesStart) = (0, Random.Seed() | 1, 0);
        }

        record.IsOfCommand = userEvent.Command is not null;
        record.Printed.AddRange(bytes);
        record.Size += bytes.Length;
        if (_awaited.Remove(userEvent.Id))
        {
            SimAgent agent = machine.Agent!;
            agent.Post(now => agent.Host.Serf.OnOutput(userEvent.Id, now));
        }
    }

    public void Read(EventId id, long offset, int sizeMax, Action<OutputPiece, Instant> found)
    {
        SimAgent agent = machine.Agent!;
        agent.Handlers.Post(() =>
        {
            OutputPiece piece = IsFaulty ? Invent(offset, sizeMax) : Find(id, offset, sizeMax);
            agent.Post(now => found(piece, now));
        });
    }

    private OutputPiece Find(EventId id, long offset, int sizeMax)
    {
        OutputRecord record = Of(id);
        if (offset == (record.Size ?? 0))
        {
            _awaited.Add(id);
        }

        if (record.Size is not { } size)
        {
            return default;
        }

        int start = (int)Math.Min(Math.Max(offset, size - RingSize), size);
        byte[] bytes = CollectionsMarshal.AsSpan(record.Printed)
            .Slice(record.Starts[^1] + start, Math.Min(sizeMax, size - start)).ToArray();
        machine.Cluster.See("long piece", bytes.Length > OutputResponder.PacketSize);
        return new(start, bytes, size) { Series = record.Series, SeriesStart = record.SeriesStart };
    }

    // It promises more without end, and sends single bytes, nothing, or a new beginning.
    private OutputPiece Invent(long offset, int sizeMax)
    {
        const long Size = 1L << 50;
        byte[] single = new byte[Math.Min(sizeMax, 1)];
        machine.Cluster.See("faulty piece");
        return (machine.Slot % 3) switch
        {
            0 => new(offset, single, Size),
            1 => new(offset, default, Size),
            _ => new(Random.Below(2) * offset, single, Random.Below(2) == 0 ? Size : offset + 2)
            {
                Series = (ulong)Random.Below(2),
            },
        };
    }
}
