using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Persistence;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers.Records;

/// <summary>
/// Remembers which nodes were last sent a version that has not been kept since. A node that has crashed in its batch
/// cannot show its record, so a repeated rollout asks the others (<c>docs/protocol/rollouts.md#asking-for-records</c>).
/// </summary>
internal sealed class UnkeptBatches
{
    public const string FileName = "unkept-batches";

    private const string ResultName = "-batches";

    // Of all names. A rollout stops at its failures, so the newest entries are those that matter.
    private const int EntryCountMax = 4096;
    private const int AnswerSizeMax = 4096;

    // Of the kept name and the node together.
    private const int NamesSizeMax = 1000;

    // The oldest first.
    private readonly List<Entry> _entries = [];

    public static FileFormat Format { get; } = new ChecksumFormat(
        version: 1, sizeMax: EntryCountMax * (NamesSizeMax + 32),
        "Only other members know which nodes an unfinished rollout has reached");

    /// <summary>Replaces the body of the file; null without a file.</summary>
    public Action<byte[]>? Save { get; set; }

    /// <returns>The nodes in an answer, each with the Lamport time of its batch.</returns>
    public static List<(string Node, ulong Time)> In(IReadOnlyList<HandlerResult> results)
    {
        if (results is not [{ Command: ResultName, IsShortened: false } result])
        {
            return [];
        }

        VarintReader fields = new(result.Output);
        return fields.Items(static (ref entry) => (ByteText.FromBytes(entry.Text()), entry.Number()), EntryCountMax);
    }

    public void Load(ReadOnlySpan<byte> body)
    {
        VarintReader fields = new(body);
        _entries.AddRange(fields.Items(Entry.Read, EntryCountMax));
    }

    public byte[] Encode()
    {
        using ByteBuffer output = new();
        _entries.ForEach(entry => entry.Write(output));
        return output.Written.ToArray();
    }

    /// <param name="step">Any step of a kept rollout, from a listed signer.</param>
    public void Take(UserEvent step)
    {
        if (step.Role is EventRole.KeptBatch or EventRole.DeployBatch && RecordProbe.Counts(step))
        {
            Add(step);
            Save?.Invoke(Encode());
        }
        else if (step is { Role: EventRole.TableStep, Keep.Step: KeepStep.Record })
        {
            EventId probe = RecordProbe.BatchesOf(step);
            _entries.RemoveAll(entry => entry.Probe == probe && entry.Time < step.LamportTime);
            Save?.Invoke(Encode());
        }
    }

    /// <returns>Null unless the probe is <see cref="RecordProbe.BatchesOf"/> such a version.</returns>
    public HandlerResult? Answer(EventId probe)
    {
        using ByteBuffer output = new();
        for (int index = _entries.Count - 1; index >= 0 && output.Length < AnswerSizeMax; index--)
        {
            if (_entries[index].Probe == probe)
            {
                Varint.WriteText(_entries[index].Node.Span, output);
                Varint.Write(_entries[index].Time, output);
            }
        }

        return output.Length == 0 ? null : new(ResultName, 1, "", default, 0, output.Written.ToArray(), IsOver: true);
    }

    private void Add(UserEvent batch)
    {
        HashSet<ByteString> named = new(batch.Target!.Nodes, ByteString.Comparer);
        _entries.RemoveAll(
            entry => entry.Name == batch.Name && entry.Time <= batch.LamportTime && named.Contains(entry.Node));
        EventId probe = RecordProbe.BatchesOf(batch);
        foreach (ByteString node in batch.Target.Nodes)
        {
            if (batch.Name.Length + node.Length <= NamesSizeMax)
            {
                _entries.Add(new Entry(batch.Name, probe, node, batch.LamportTime));
            }
        }

        if (_entries.Count > EntryCountMax)
        {
            _entries.RemoveRange(0, _entries.Count - EntryCountMax);
        }
    }

    private sealed record Entry(ByteString Name, EventId Probe, ByteString Node, ulong Time)
    {
        public static Entry Read(ref VarintReader fields) => new(
            ByteString.Copy(fields.Text()), new(0, fields.Number()), ByteString.Copy(fields.Text()), fields.Number());

        public void Write(ByteBuffer output)
        {
            Varint.WriteText(Name.Span, output);
            Varint.Write(Probe.Hash, output);
            Varint.WriteText(Node.Span, output);
            Varint.Write(Time, output);
        }
    }
}
