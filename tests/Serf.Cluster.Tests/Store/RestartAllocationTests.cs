using System;
using System.Linq;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>The memory for a restart does not grow with what the node has no use for.</summary>
public sealed class RestartAllocationTests
{
    private const int EventCount = 3000;
    private const int PayloadSize = 400;

    private int _pieceCount;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void A_join_of_two_stores_does_not_carry_the_history(bool isDialledByRestarted)
    {
        ClusterWorld world = new(51);
        MemoryDirectory folder = new();
        SwimOptions swim = SwimOptions.Lan with { Compression = false };
        SerfHost peer = world.Add("n0", swim: swim, store: new MemoryDirectory());
        SerfHost node = world.Add("n1", swim: swim, store: folder);
        SerfHost dead = world.Add("n2");
        node.Join([peer]);
        dead.Join([peer]);
        world.Run(6);
        world.Kill(dead);
        world.Run(30);
        for (int number = 0; number < EventCount; number++)
        {
            peer.BeginEvent("note", new string('x', PayloadSize));
            world.Run(0.001);
        }

        world.Run(30);
        world.Kill(node);
        node = world.Add("n1", swim: swim, address: node.Address, store: folder);
        peer.Records = true;

        (isDialledByRestarted ? node : peer).Join([isDialledByRestarted ? peer : node]);
        world.Run(3);

        Assert.Contains("member-join n0", node.Events);
        Assert.InRange(peer.SentOnStreams.Sum(static bytes => bytes.Length), 1, EventCount * PayloadSize / 4);
    }

    [Fact]
    public void A_long_journal_is_not_held_in_memory()
    {
        (JobJournalReader reader, JobTable table, int size) = Prepare(damagedAt: null);

        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(size, reader.Read());
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.Equal(EventCount, table.Completions.Count);
        Assert.InRange(allocated, 1, size / 4);
        Assert.InRange(size / _pieceCount, 1, 1024 * 1024);
    }

    [Theory]
    [InlineData(100)]
    [InlineData((192 * 1024) - 1)]
    [InlineData(192 * 1024)]
    [InlineData(1_000_000)]
    [Trait("Category", "Long")]
    public void Damage_anywhere_in_a_long_journal_costs_one_record(int damagedAt)
    {
        (JobJournalReader reader, JobTable table, _) = Prepare(damagedAt);

        Assert.Null(reader.Read());

        Assert.True(reader.IsDamaged);
        Assert.InRange(table.Completions.Count, EventCount - 1, EventCount);
    }

    // Tombstones between long records of a kind that the reader skips.
    private (JobJournalReader Reader, JobTable Table, int Size) Prepare(int? damagedAt)
    {
        using ByteBuffer records = new();
        for (ulong time = 1; time <= EventCount; time++)
        {
            new Tombstones(time / 1024, [CompletionIndex.KeyOf(new EventId(time, 0))], haveSucceeded: true).Write(records);
            int start = StoreRecord.Begin(kind: 99, records);
            records.Write(Enumerable.Repeat((byte)'x', time % 100 == 0 ? StoreRecord.BodySizeMax - 1 : 4999).ToArray());
            StoreRecord.End(start, records);
        }

        if (damagedAt is { } offset)
        {
            records.WrittenForUpdate[offset] ^= 1;
        }

        MemoryDirectory folder = new();
        ListLog log = new([]);
        StoreOptions options = new() { Node = ByteString.FromText("n0"), OnPieceLoaded = () => _pieceCount++ };
        EventStore store = StoreLoader.Open(folder, options, log);
        Assert.Null(folder.Replace(JobJournal.File, records.Written));
        JobTable table = new(Limits.JobRoomMax);
        return (new JobJournalReader(store, table, unhandled: null, log), table, records.Length);
    }
}
