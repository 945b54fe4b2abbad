using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Deploys.Kept;

/// <summary>The records of kept events, and their file (<c>docs/protocol/kept.md#table</c>).</summary>
internal sealed class KeptTable
{
    /// <summary>Names, with the deleted ones. With more, its sum would differ from that of 2.0.</summary>
    public const int EntryCountMax = 64;

    public const string FileName = "kept";

    // The stored format has no longer first list, so the other records follow in a second one.
    private const int FirstListCountMax = 2 * EntryCountMax;

    // The versions, a deletion and two attempts of each name.
    private const int RecordCountMax = EntryCountMax * (KeptEntry.VersionCountMax + 3);

    // Those releases do not start with a larger file.
    private const int FileSizeMax = EntryCountMax * 3 * Limits.UserEventSizeMax;
    private const int RecordsSizeMax = FileSizeMax - (EntryCountMax * 512);

    // No rollout has this serial. It marks the row of the file whose label is the second list.
    private const ulong SecondListSerial = 1UL << (8 * KeepMark.SerialSize);

    public static FileFormat Format { get; } = new ChecksumFormat(version: 1, FileSizeMax, "Members will replace it");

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
        List<UserEvent> records = ReadList(ref parts);
        if (!parts.Rest.IsEmpty)
        {
            records.AddRange(ReadList(ref parts));
        }

        return records;
    }

    public KeptEntry? Find(ByteString name) => Entries.Find(entry => entry.Name == name);

    /// <returns>Why the name of this step would be one too many; null if it would not.</returns>
    public string? RefusalOfName(UserEvent step)
    {
        const string Advice = "Remove one with: serf kept -delete NAME";
        List<KeptEntry> kept = Entries.FindAll(static one => !one.IsDeleted);
        if (kept.Count >= KeepMark.NameCountMax && !kept.Exists(one => one.Name == step.Name))
        {
            return $"at most {KeepMark.NameCountMax} names can be kept. {Advice}";
        }

        List<KeptEntry> events = kept.FindAll(static one => one.IsDeploy != true);
        bool isNewEvent = !step.IsDeploy && !events.Exists(one => one.Name == step.Name);
        if (isNewEvent && events.Count >= KeepMark.EventNameCountMax)
        {
            return $"at most {KeepMark.EventNameCountMax} names can be kept as events. {Advice}";
        }

        return null;
    }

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

    /// <summary>The versions, deletions and attempts of all names. The least needed are last.</summary>
    public List<UserEvent> Steps()
    {
        IEnumerable<UserEvent?> steps = Entries.Select(static entry => entry.Latest)
            .Concat(Entries.Select(static entry => entry.Before))
            .Concat(Entries.Select(static entry => entry.Record is null ? null : entry.Deletion))
            .Concat(Entries.SelectMany(static entry => entry.Versions.Skip(2)))
            .Concat(Entries.Select(static entry => entry.LastDeploy))
            .Concat(Entries.Select(static entry => entry.LastRollback));
        return [.. steps.OfType<UserEvent>()];
    }

    /// <summary>The <see cref="Steps"/>, as far as a file or a response has room.</summary>
    public List<UserEvent> Records()
    {
        List<UserEvent> records = [];
        int size = 0;
        foreach (UserEvent step in Steps())
        {
            size += step.WireName.Length + (step.Payload?.Length ?? 0);
            if (size <= RecordsSizeMax)
            {
                records.Add(step);
            }
        }

        return records;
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

    /// <summary>Writes the response to a member.</summary>
    public void WriteRecords(ByteBuffer output) => WriteLists(output, output);

    /// <returns>The body of the file.</returns>
    public byte[] Encode()
    {
        using ByteBuffer output = new();
        using ByteBuffer second = new();
        WriteLists(output, second);

        // In earlier releases, the real row of this name overwrites this one.
        if (second.Length > 0)
        {
            WriteRow(new KeptEntry(Entries[0].Name) { BegunSerial = SecondListSerial }, second.Written, output);
        }

        Entries.ForEach(entry => WriteRow(entry, ByteString.FromText(entry.Label).Span, output));
        return output.Written.ToArray();
    }

    public void Load(ReadOnlySpan<byte> body)
    {
        VarintReader parts = new(body);
        LoadList(ref parts);
        while (!parts.Rest.IsEmpty && Use(ByteString.Copy(parts.Text())) is { } entry)
        {
            (ulong serial, ulong begunContent, ulong content) = (parts.Number(), parts.Number(), parts.Number());
            if (serial == SecondListSerial)
            {
                VarintReader second = new(parts.Text());
                LoadList(ref second);
                continue;
            }

            (entry.BegunSerial, entry.BegunContent, entry.Content) = (serial, begunContent, content);
            entry.Label = ByteString.Copy(parts.Text()).ToString();
            entry.SerialAtStart = entry.Content == 0 ? 0 : entry.Serial;
        }
    }

    private static List<UserEvent> ReadList(ref VarintReader parts)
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

    private static void WriteList(List<UserEvent> records, ByteBuffer output)
    {
        Varint.Write((ulong)records.Count, output);
        foreach (UserEvent record in records)
        {
            Varint.WriteText(record.WireName.Span, output);
            Varint.WriteText(record.Payload, output);
        }
    }

    private static void WriteRow(KeptEntry entry, ReadOnlySpan<byte> label, ByteBuffer output)
    {
        Varint.WriteText(entry.Name.Span, output);
        Varint.Write(entry.BegunSerial, output);
        Varint.Write(entry.BegunContent, output);
        Varint.Write(entry.Content, output);
        Varint.WriteText(label, output);
    }

    private void LoadList(ref VarintReader parts) => ReadList(ref parts).ForEach(one => Use(one.Name)?.Add(one));

    private void WriteLists(ByteBuffer first, ByteBuffer second)
    {
        List<UserEvent> records = Records();
        WriteList(records[..Math.Min(records.Count, FirstListCountMax)], first);
        if (records.Count > FirstListCountMax)
        {
            WriteList(records[FirstListCountMax..], second);
        }
    }
}
