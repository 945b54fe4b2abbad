using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using Serf.Agent.Handlers.Output;
using Serf.Cluster;
using Serf.Cluster.Results.Output;
using Serf.Deploys.Agent;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

public sealed class OutputStoreTests : IDisposable
{
    private const int BlockSize = 16_000;

    private static readonly EventId _id = new(7, 0xabc);

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-output-").FullName;
    private readonly List<EventId> _awaited = [];
    private readonly object _run = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(true, OutputStore.FileSizeMax)]
    [InlineData(false, OutputStore.MemoryFileSizeMax)]
    public void The_last_bytes_are_kept_at_their_offsets(bool hasDisk, int keptSize)
    {
        OutputStore store = Open(hasDisk);
        store.Append(_id, _run, Pattern(0, 10));
        long end = Fill(store, _id, 10, keptSize * 5 / 2);

        for (long offset = 0; offset < end;)
        {
            using ByteBuffer bytes = new();
            OutputPiece piece = store.Read(_id, offset, 250_000, bytes);
            Assert.Equal((Math.Max(offset, end - keptSize), end), (piece.Offset, piece.Size));
            Assert.True(piece.Bytes.Length > 0 && piece.Bytes.Span.SequenceEqual(Pattern(piece.Offset, piece.Bytes.Length)));
            offset = piece.Offset + piece.Bytes.Length;
        }

        store.Remove(_id);
    }

    [Fact]
    public void Old_files_are_removed_unless_their_run_goes_on()
    {
        OutputStore store = Open(hasDisk: true);
        EventId recent = new(8, 1);
        EventId running = new(9, 1);
        foreach (EventId id in new[] { _id, recent, running })
        {
            store.Append(id, _run, "secret"u8, isKept: true);
        }

        store.Close(_id, _run);
        store.Close(recent, _run);
        string[] files = [.. Directory.GetFiles(_folder, "*", SearchOption.AllDirectories).Order()];
        DateTimeOffset now = DateTimeOffset.UtcNow;
        File.SetLastWriteTimeUtc(files[0], now.AddDays(-8).UtcDateTime);
        File.SetLastWriteTimeUtc(files[2], now.AddDays(-8).UtcDateTime);

        store.RemoveBefore(now.AddDays(-7).ToUnixTimeMilliseconds());

        Assert.Equal([false, true, true], files.Select(File.Exists));
        store.Remove(running);
    }

    [Fact]
    public void Ended_outputs_give_way_first_and_open_ones_keep_their_offsets()
    {
        OutputStore store = Open(hasDisk: false);
        EventId[] ids = [.. Enumerable.Range(1, 6).Select(time => new EventId((ulong)time, 0))];
        long end = Fill(store, ids[0], 0, OutputStore.MemoryFileSizeMax);
        Fill(store, ids[1], 0, OutputStore.MemoryFileSizeMax);
        store.Close(ids[1], _run);

        Array.ForEach(ids[2..5], id => Fill(store, id, 0, OutputStore.MemoryFileSizeMax));
        Assert.Equal(0, Read(store, ids[1]).Size);
        Assert.NotEqual("", Read(store, ids[0]).Text);

        Fill(store, ids[5], 0, OutputStore.MemoryFileSizeMax);
        store.Append(ids[0], _run, "new"u8);
        Assert.Equal((end, "new", end + 3), Read(store, ids[0]));
        Array.ForEach(ids, store.Remove);
    }

    [Fact]
    public void The_number_of_files_is_bounded_and_short_output_of_a_handler_needs_none()
    {
        OutputStore store = Open();
        for (ulong time = 1; time <= 3 * OutputStore.CountMax; time++)
        {
            store.Append(new EventId(time, 0), _run, "a\n"u8, isKept: time % 2 == 0);
            store.Close(new EventId(time, 0), _run);
        }

        Assert.Equal(OutputStore.CountMax, Directory.GetFiles(_folder).Length);
        Assert.Equal((0, 0, 2), (Read(store, new(1, 0)).Size, Read(store, new(2, 0)).Size, Read(store, new(767, 0)).Size));
    }

    [Fact]
    public void Lines_of_two_runs_are_not_joined_and_a_waiting_reader_is_told_once()
    {
        OutputStore store = Open();
        Assert.Equal((0, "", 0), Read(store, _id));

        store.Append(_id, _run, "a"u8);
        store.Append(_id, _run, "b"u8);
        store.Append(_id, new object(), "c\n"u8);
        store.Append(_id, _run, "d"u8);

        Assert.Equal([_id], _awaited);
        Assert.Equal("ab\nc\nd", Read(store, _id).Text);
    }

    [Fact]
    public void A_file_of_version_1_is_read_and_a_damaged_one_is_removed()
    {
        byte[] kept = [.. "serf-output 1\n\0\0"u8, 2, 0, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 0, 0, 0, 0, .. "..abc\n"u8];
        File.WriteAllBytes($"{_folder}/{_id}", kept);
        File.WriteAllBytes($"{_folder}/{new EventId(8, 0)}", kept[..20]);
        File.WriteAllBytes($"{_folder}/{new EventId(9, 0)}", kept[..32]);

        OutputStore store = Open();

        Assert.Equal((2, "abc\n", 6), Read(store, _id));
        Assert.Equal((6, "", 6), Read(store, new EventId(9, 0)));
        Assert.Equal(2, Directory.GetFiles(_folder).Length);
    }

    [Fact]
    public void A_record_of_version_1_names_the_interrupted_command()
    {
        File.WriteAllText($"{_folder}/{_id}.process", "serf-command 1\n4194303\n1\necho a\necho b");
        List<(EventId, string)> interrupted = [];

        new CommandDirectories(_folder, static work => work()).CleanUp("web1", (id, command) => interrupted.Add((id, command)));

        Assert.Equal([(_id, "echo a\necho b")], interrupted);
        Assert.Empty(Directory.GetFiles(_folder));
    }

    private static byte[] Pattern(long offset, int size)
    {
        byte[] bytes = new byte[size];
        for (int index = 0; index < size; index++)
        {
            bytes[index] = (byte)((offset + index) % 251);
        }

        return bytes;
    }

    private static (long Offset, string Text, long Size) Read(OutputStore store, EventId id)
    {
        using ByteBuffer bytes = new();
        OutputPiece piece = store.Read(id, 0, 100, bytes);
        return (piece.Offset, Encoding.Latin1.GetString(piece.Bytes.Span), piece.Size);
    }

    private long Fill(OutputStore store, EventId id, long offset, int size)
    {
        for (long end = offset + size; offset < end; offset += BlockSize)
        {
            store.Append(id, _run, Pattern(offset, BlockSize));
        }

        return offset;
    }

    private OutputStore Open(bool hasDisk = true)
    {
        OutputStore store = new(hasDisk ? _folder : "", _awaited.Add);
        store.Load();
        return store;
    }
}
