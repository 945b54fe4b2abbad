using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Cluster.Kept;

/// <summary>The records of kept events, and their file (<c>docs/protocol/kept.md#table</c>).</summary>
internal sealed class KeptTable
{
    /// <summary>Names, with the deleted ones. Each side of a partition may have kept eight.</summary>
    public const int EntryCountMax = 64;

    public const string FileName = "kept";

    // Release 1.19 takes a longer list for damage. Eight names with all their versions fit.
    private const int RecordCountMax = 2 * EntryCountMax;

    public static FileFormat Format { get; } = new ChecksumFormat(
        version: 1, sizeMax: EntryCountMax * 3 * Limits.UserEventSizeMax, "Members will replace it");

    /// <summary>Ordered by name.</summary>
    public List<KeptEntry> Entries { get; } = [];

    /// <summary>Equal for tables with the same latest records; 0 without any.</summary>
    public ulong Sum
    {
        get
        {
            ulong sum = 0;
            Entries.ForEach(entry => sum += entry.Latest?.Id.Mixed ?? 0);
            return sum;
        }
    }

    /// <summary>The records, deletions and attempts that follow, as <see cref="WriteRecords"/> writes them.</summary>
    public static List<UserEvent> ReadRecords(ref VarintReader parts)
    {
        List<UserEvent> records = [];
        for (ulong count = parts.Number(RecordCountMax); count > 0; count--)
        {
            UserEvent record = new(0, ByteString.Copy(parts.Text()), parts.Text().ToArray(), coalesce: false);
            if (record.IsKeptRecord && record.WireName.Length + record.Payload!.Length <= Limits.UserEventSizeMax)
            {
                records.Add(record);
            }
        }

        return records;
    }

    public KeptEntry? Find(ByteString name) => Entries.Find(entry => entry.Name == name);

    /// <returns>Null if there is no room for the name.</returns>
    public KeptEntry? Use(ByteString name)
    {
        if (Find(name) is { } found)
        {
            return found;
        }

        if (Entries.Count == EntryCountMax)
        {
            KeptEntry? oldest = Entries.Where(static one => one.IsDeleted).MinBy(static one => one.Serial);
            if (oldest is null)
            {
                return null;
            }

            Entries.Remove(oldest);
        }

        KeptEntry entry = new(name);
        Entries.Insert(Entries.FindLastIndex(one => one.Name < name) + 1, entry);
        return entry;
    }

    /// <summary>The steps of all names, as far as a file or a response has room. The least needed are last.</summary>
    public List<UserEvent> Records()
    {
        IEnumerable<UserEvent?> steps = Entries.Select(static entry => entry.Latest)
            .Concat(Entries.Select(static entry => entry.Before))
            .Concat(Entries.Select(static entry => entry.Record is null ? null : entry.Deletion))
            .Concat(Entries.SelectMany(static entry => entry.Versions.Skip(2)))
            .Concat(Entries.Select(static entry => entry.LastDeploy))
            .Concat(Entries.Select(static entry => entry.LastRollback));
        return [.. steps.OfType<UserEvent>().Take(RecordCountMax)];
    }

    /// <summary>Asserts the size and the order of the table, and the invariants of its entries.</summary>
    public void Verify()
    {
        Invariant.Holds(Entries.Count <= EntryCountMax);
        for (int index = 0; index < Entries.Count; index++)
        {
            Invariant.Holds(index == 0 || Entries[index - 1].Name < Entries[index].Name);
            Entries[index].Verify();
        }
    }

    public void WriteRecords(ByteBuffer output)
    {
        List<UserEvent> records = Records();
        Varint.Write((ulong)records.Count, output);
        foreach (UserEvent record in records)
        {
            Varint.WriteText(record.WireName.Span, output);
            Varint.WriteText(record.Payload, output);
        }
    }

    /// <returns>The body of the file.</returns>
    public byte[] Encode()
    {
        using ByteBuffer output = new();
        WriteRecords(output);
        foreach (KeptEntry entry in Entries)
        {
            Varint.WriteText(entry.Name.Span, output);
            Varint.Write(entry.BegunSerial, output);
            Varint.Write(entry.BegunContent, output);
            Varint.Write(entry.Content, output);
            Varint.WriteText(ByteString.FromText(entry.Label).Span, output);
        }

        return output.Written.ToArray();
    }

    public void Load(ReadOnlySpan<byte> body)
    {
        VarintReader parts = new(body);
        ReadRecords(ref parts).ForEach(record => Use(record.Name)?.Add(record));
        while (!parts.Rest.IsEmpty && Use(ByteString.Copy(parts.Text())) is { } entry)
        {
            (entry.BegunSerial, entry.BegunContent, entry.Content) = (parts.Number(), parts.Number(), parts.Number());
            entry.Label = ByteString.Copy(parts.Text()).ToString();
            entry.SerialAtStart = entry.Content == 0 ? 0 : entry.Serial;
        }
    }
}
