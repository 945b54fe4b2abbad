using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.IO.Hashing;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.Store.Replication;
using Serf.Fuzz.Engine;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Stores;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The files of an event store and what peers send of theirs. The first byte of the input chooses which of
/// them the rest is, and whether its check sums are made right first. A store that opens can be read, takes a new event, and has the same events afterwards.
/// </summary>
internal sealed class StoreTarget : FuzzTarget
{
    private const int KindCount = 6;
    private const byte RepairMark = 0x80;

    public override int InputSizeMax => 4096;

    // A packed chunk may claim 64 KiB.
    public override long AllocationBase => 2 * 1024 * 1024;

    public override long AllocationPerByte => 64 * 1024;

    public override IEnumerable<byte[]> Seeds() => Valid().SelectMany(
        seed => new byte[][] { seed, [(byte)(seed[0] | RepairMark), .. seed[1..]] });

    private static IEnumerable<byte[]> Valid()
    {
        MemoryDirectory folder = new();
        EventStore store = Open(folder, 64);
        _ = store.SetLineages([new StoreLineage(7, 1)]);
        for (uint time = 1; time < 9; time++)
        {
            EventOrigin origin = new(1, 1_800_000_000_000, time - 1, time);
            UserEvent sent = new(time, ByteString.FromText("deploy"), [1, 2], coalesce: false) { Origin = origin };
            _ = store.Append([sent], 1_800_000_000_000);
            store.Tidy(1_800_000_000_000);
        }

        foreach ((string name, byte[] content) in folder.Files)
        {
            byte kind = name.EndsWith(StoreSegment.OpenSuffix, StringComparison.Ordinal) ? (byte)0
                : name == StoreHeader.File ? (byte)2
                : (byte)1;
            yield return [kind, .. content];
        }

        using ByteBuffer output = new();
        StoreDigest digest = new() { Node = ByteString.FromText("a"), Floor = 3 };
        digest.Lineages.Add(new StoreLineage(7, 1));
        digest.Sums.Add((0, 99));
        digest.Write(output);
        yield return [3, .. output.Written];
        HandlerProgress progress = new();
        progress.Take(4);
        progress.Begin(4);
        byte[] stored = new byte[HandlerProgress.StoredSize];
        progress.Write(stored);
        yield return [4, .. stored];
        output.Clear();
        _ = store.CopyTimes(0, ulong.MaxValue, 4096, output);
        yield return [5, .. output.Written];
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.IsEmpty)
        {
            return;
        }

        byte[] content = input[1..].ToArray();
        int kind = (input[0] & ~RepairMark) % KindCount;
        if ((input[0] & RepairMark) != 0)
        {
            Repair(kind, content);
        }

        switch (kind)
        {
            case 0:
                CheckFile(StoreSegment.NameOf(0, isPacked: false), content);
                break;
            case 1:
                CheckFile(StoreSegment.NameOf(0, isPacked: true), content);
                break;
            case 2:
                CheckFile(StoreHeader.File, content);
                break;
            case 3:
                CheckDigest(content);
                break;
            case 4:
                CheckProgress(content);
                break;
            default:
                CheckRecords(content);
                break;
        }
    }

    /// <summary>Makes the check sums of records right.</summary>
    public static void RepairRecords(Span<byte> content)
    {
        while (content.Length > StoreRecord.HeaderSize
            && BinaryPrimitives.ReadInt32LittleEndian(content) is > 0 and int size
            && size <= content.Length - StoreRecord.HeaderSize)
        {
            WriteCheck(content[4..], content.Slice(StoreRecord.HeaderSize, size));
            content = content[(StoreRecord.HeaderSize + size)..];
        }
    }

    private static void Repair(int kind, Span<byte> content)
    {
        if (kind is 0 or 5)
        {
            RepairRecords(content);
        }
        else if (kind == 1 && content.Length > SegmentPacker.TrailerSize)
        {
            Span<byte> trailer = content[^SegmentPacker.TrailerSize..];
            Span<byte> rest = content[..^SegmentPacker.TrailerSize];
            int size = BinaryPrimitives.ReadInt32LittleEndian(trailer);
            if (size >= 0 && size <= rest.Length)
            {
                WriteCheck(trailer[4..], rest[^size..]);
            }
        }
        else if (kind == 4 && content.Length >= HandlerProgress.StoredSize)
        {
            WriteCheck(content, content[4..HandlerProgress.StoredSize]);
        }
    }

    private static void WriteCheck(Span<byte> target, ReadOnlySpan<byte> content) =>
        BinaryPrimitives.WriteUInt32LittleEndian(target, Crc32.HashToUInt32(content));

    private static EventStore Open(MemoryDirectory folder, int segmentSize = 4096) => StoreLoader.Open(
        folder, new StoreOptions { Node = ByteString.FromText("a"), SegmentSize = segmentSize }, new NoLog());

    private static void CheckFile(string name, ReadOnlySpan<byte> content)
    {
        MemoryDirectory folder = new();
        _ = Open(folder);
        folder.Files[name] = content.ToArray();
        EventStore store;
        try
        {
            store = Open(folder);
        }
        catch (SerfException)
        {
            return;
        }

        List<EventId> before = ReadAll(store);
        ulong time = Math.Max(store.Floor, 1);
        UserEvent added = new(time, ByteString.FromText("added"), [.. content[..Math.Min(content.Length, 9)]], coalesce: true);
        FuzzException.Check(store.Append([added], 1) is null, "no room in memory");
        if (added.Position != EventStore.NoPosition)
        {
            before.Add(added.Id);
        }

        FuzzException.Check(ReadAll(store).SequenceEqual(before), "a new event changes the others");
        FuzzException.Check(ReadAll(Open(folder)).SequenceEqual(before), "other events after a restart");
    }

    private static void CheckRecords(ReadOnlySpan<byte> content)
    {
        MemoryDirectory folder = new();
        EventStore store = Open(folder);
        List<UserEvent> added = [];
        FuzzException.Check(store.Merge(content, added) is null, "no room in memory");
        FuzzException.Check(
            ReadAll(Open(folder)).SequenceEqual(added.Select(one => one.Id)), "other events than a peer sent");
    }

    private static void CheckDigest(ReadOnlySpan<byte> content)
    {
        if (StoreDigest.Read(content) is not { } digest)
        {
            return;
        }

        using ByteBuffer output = new();
        digest.Write(output);
        StoreDigest? again = StoreDigest.Read(output.Written);
        FuzzException.Check(
            again is not null && again.Sums.SequenceEqual(digest.Sums)
            && again.Lineages.SequenceEqual(digest.Lineages) && again.Floor == digest.Floor,
            "a digest reads otherwise");
    }

    private static void CheckProgress(ReadOnlySpan<byte> content)
    {
        HandlerProgress progress = new();
        if (!progress.TryRead(content))
        {
            return;
        }

        byte[] stored = new byte[HandlerProgress.StoredSize];
        progress.Write(stored);
        HandlerProgress again = new();
        FuzzException.Check(
            again.TryRead(stored) && again.Next == progress.Next && again.Open.SequenceEqual(progress.Open),
            "a place reads otherwise");
    }

    private static List<EventId> ReadAll(EventStore store)
    {
        List<EventId> ids = [];
        List<UserEvent> events = [];
        ulong position = store.Start;
        while (position < store.End)
        {
            ulong before = position;
            store.Read(ref position, events);
            FuzzException.Check(position > before, "reading stands still");
            ids.AddRange(events.Select(one => one.Id));
        }

        store.Verify();
        return ids;
    }

    private sealed class NoLog : ILog
    {
        public void Write(LogLevel level, string text)
        {
        }
    }
}
