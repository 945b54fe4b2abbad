using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Format;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Persistence;

/// <summary>Each test has a journal with a rewrite and an append, of several sectors each.</summary>
public sealed class JournalTests
{
    private const string Name = "journal";
    private const int SectorSize = 512;

    private readonly MemoryDirectory _folder = new();
    private readonly List<string> _lines = [];
    private JournalFormat _format = null!;
    private byte[] _rewritten = [];
    private int _rewriteSize;

    public static TheoryData<string> Formats => ["records", "signatures"];

    [Theory]
    [MemberData(nameof(Formats))]
    public void An_append_that_is_cut_anywhere_is_no_damage(string format)
    {
        _ = Write(format);
        byte[] whole = _folder.Files[Name];
        byte[] body = Read(whole).Body;
        for (int size = _rewriteSize; size < whole.Length; size++)
        {
            AssertTorn(whole[..size], body);
        }
    }

    [Theory]
    [MemberData(nameof(Formats))]
    public void An_append_whose_last_sectors_are_zeros_is_no_damage(string format)
    {
        _ = Write(format);
        byte[] whole = _folder.Files[Name];
        byte[] body = Read(whole).Body;
        for (int size = _rewriteSize; size < whole.Length; size = ((size / SectorSize) + 1) * SectorSize)
        {
            AssertTorn([.. whole[..size], .. new byte[whole.Length - size]], body);
        }
    }

    // Earlier releases write files that end after the header, at these sizes. Their first append can be torn too.
    [Theory]
    [InlineData("records", 10, 22)]
    [InlineData("signatures", 26, 26)]
    public void A_rewrite_that_is_cut_short_is_damage(string format, int ambiguousFrom, int ambiguousTo)
    {
        _ = Write(format);
        byte[] whole = _folder.Files[Name];

        Assert.Equal(
            Enumerable.Range(ambiguousFrom, ambiguousTo - ambiguousFrom + 1),
            Enumerable.Range(0, _rewriteSize).Where(size => !Read(whole[..size]).IsDamaged));
    }

    [Theory]
    [MemberData(nameof(Formats))]
    [Trait("Category", "Long")]
    public void A_flipped_bit_in_the_last_append_is_damage_and_costs_nothing_earlier(string format)
    {
        _ = Write(format);
        byte[] whole = _folder.Files[Name];
        for (int bit = 8 * _rewriteSize; bit < 8 * whole.Length; bit++)
        {
            byte[] flipped = [.. whole];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            FileContent content = Read(flipped);

            Assert.True(content.IsDamaged && content.Body.AsSpan().StartsWith(_rewritten), $"bit {bit}");
        }
    }

    [Theory]
    [MemberData(nameof(Formats))]
    public void An_append_is_synced_and_none_follows_a_start_or_a_failure(string format)
    {
        Journal journal = Write(format);
        Assert.Empty(_folder.Unsynced);
        Assert.False(new Journal(_folder, Name, _format).CanAppend);

        _folder.SyncFault = "input/output error";
        Assert.Equal("input/output error", journal.Append(RecordsFrom(50)));
        Assert.Throws<InvariantException>(() => journal.Append(RecordsFrom(50)));

        Assert.Null(journal.Rewrite(_rewritten));
        _folder.Remove(Name);
        Assert.Contains("no such file", journal.Append(RecordsFrom(50)), StringComparison.Ordinal);
        Assert.False(journal.CanAppend);
    }

    private void AssertTorn(byte[] file, byte[] wholeBody)
    {
        FileContent content = Read(file);

        Assert.False(content.IsDamaged, $"{file.Length} bytes");
        Assert.True(content.Body.AsSpan().StartsWith(_rewritten) && wholeBody.AsSpan().StartsWith(content.Body));
    }

    private Journal Write(string format)
    {
        _format = format == "records" ? new RecordFormat(version: 1, sizeMax: 1 << 20, "") : new SignatureFormat();
        _rewritten = format == "records" ? RecordsFrom(1) : [.. new byte[sizeof(ulong)], .. RecordsFrom(1)];
        Journal journal = new(_folder, Name, _format);
        Assert.True(journal.Open(new ListLog(_lines)).IsMissing);
        Assert.Null(journal.Rewrite(_rewritten));
        _rewriteSize = _folder.Files[Name].Length;
        Assert.Null(journal.Append(RecordsFrom(100)));
        return journal;
    }

    // Records of both formats. They end in zeros, as votes and signatures do.
    private static byte[] RecordsFrom(int first)
    {
        using ByteBuffer output = new();
        for (int number = first; number < first + 40; number++)
        {
            int start = StoreRecord.Begin(2, output);
            output.Write([.. Enumerable.Repeat((byte)number, UsedSignatures.RecordSize - StoreRecord.HeaderSize - 3), 0, 0]);
            StoreRecord.End(start, output);
        }

        return output.Written.ToArray();
    }

    private FileContent Read(byte[] file) =>
        new Journal(new MemoryDirectory { Files = { [Name] = file } }, Name, _format).Open(new ListLog(_lines));
}
