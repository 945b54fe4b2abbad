using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Persistence;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Records;

/// <summary>A batch of a version that has not been kept since.</summary>
/// <param name="Time">Its Lamport time.</param>
/// <param name="IsLast">The node has been sent no other version of the name since.</param>
internal sealed record UnkeptBatch(string Node, ulong Time, bool IsLast)
{
    public static UnkeptBatch Read(ref VarintReader fields) =>
        new(ByteText.FromBytes(fields.Text()), fields.Number(), fields.Number() != 0);

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(ByteText.ToBytes(Node), output);
        Varint.Write(Time, output);
        Varint.Write(IsLast ? 1UL : 0, output);
    }
}

/// <summary>
/// Remembers which nodes were sent a version that has not been kept since. A node that has crashed shows no record,
/// and another run replaces it, so a repeated rollout asks here (<c>docs/protocol/rollouts.md#unkept-batches</c>).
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

    /// <returns>The batches in a node's answer.</returns>
    public static List<UnkeptBatch> In(IReadOnlyList<HandlerResult> results)
    {
        if (results is not [{ Command: ResultName, IsShortened: false } result])
        {
            return [];
        }

        VarintReader fields = new(result.Output);
        return fields.Items(UnkeptBatch.Read, EntryCountMax);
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
            _entries.RemoveAll(entry => entry.Probe == probe && entry.Batch.Time < step.LamportTime);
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
                _entries[index].Batch.Write(output);
            }
        }

        return output.Length == 0 ? null : new(ResultName, 1, "", default, 0, output.Written.ToArray(), IsOver: true);
    }

    private void Add(UserEvent batch)
    {
        EventId probe = RecordProbe.BatchesOf(batch);
        List<string> nodes =
        [
            .. (batch.Target?.Nodes ?? []).Where(node => batch.Name.Length + node.Length <= NamesSizeMax)
                .Select(static node => node.ToString()),
        ];
        HashSet<string> named = [.. nodes];
        bool IsEarlier(Entry entry) =>
            entry.Name == batch.Name && entry.Batch.Time <= batch.LamportTime && named.Contains(entry.Batch.Node);

        _entries.RemoveAll(entry => entry.Probe == probe && IsEarlier(entry));
        _entries.FindAll(IsEarlier).ForEach(static entry => entry.Batch = entry.Batch with { IsLast = false });
        nodes.ForEach(node => _entries.Add(new Entry(batch.Name, probe, new(node, batch.LamportTime, IsLast: true))));
        if (_entries.Count > EntryCountMax)
        {
            _entries.RemoveRange(0, _entries.Count - EntryCountMax);
        }
    }

    private sealed class Entry(ByteString name, EventId probe, UnkeptBatch batch)
    {
        public ByteString Name => name;

        public EventId Probe => probe;

        public UnkeptBatch Batch { get; set; } = batch;

        public static Entry Read(ref VarintReader fields) =>
            new(ByteString.Copy(fields.Text()), new(0, fields.Number()), UnkeptBatch.Read(ref fields));

        public void Write(ByteBuffer output)
        {
            Varint.WriteText(name.Span, output);
            Varint.Write(probe.Hash, output);
            Batch.Write(output);
        }
    }
}
