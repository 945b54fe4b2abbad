using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>What it costs to find one event and its runs.</summary>
public sealed class StoreSearchTests
{
    private const long Now = 1_800_000_000_000;

    private readonly MemoryDirectory _folder = new();

    [Fact]
    public void A_search_reads_only_the_chunks_near_the_event_and_its_runs()
    {
        EventStore store = Open();
        List<UserEvent> events = [.. Enumerable.Range(1, 1000).Select(static time => Event((ulong)time))];
        Assert.Null(store.Append([.. events], Now));
        AddRun(store, events[40].Id, attempt: 1);
        Assert.Null(store.Append([.. Enumerable.Range(1025, 100).Select(static time => Event((ulong)time))], Now));
        AddRun(store, events[40].Id, attempt: 2);

        foreach (UserEvent wanted in (UserEvent[])[events[0], events[40], events[^1], Event(1001)])
        {
            long before = _folder.ReadSize;
            List<HandlerResult> runs = [];

            UserEvent? found = store.Find(wanted.Id, runs);

            Assert.Equal(wanted.Position, found?.Position ?? EventStore.NoPosition);
            Assert.Equal(wanted == events[40] ? [1, 2] : [], runs.Select(static run => run.Attempt));
            Assert.InRange(_folder.ReadSize - before, 0, 6 * StoreSegment.ChunkSize);
        }

        List<HandlerResult> afterRestart = [];
        Assert.Equal(events[40].Position, Open().Find(events[40].Id, afterRestart)?.Position);
        Assert.Equal(2, afterRestart.Count);
    }

    private static UserEvent Event(ulong time) => new(time, ByteString.FromText("q"), new byte[4000], coalesce: false);

    private static void AddRun(EventStore store, EventId id, int attempt)
    {
        using ByteBuffer record = new();
        AuxiliaryRecords.Write(id, new HandlerResult("work", attempt, "", default, 0, [], IsOver: true), record);
        Assert.Null(store.AddNotes(record.Written));
    }

    private EventStore Open() =>
        StoreLoader.Open(_folder, new StoreOptions { Node = ByteString.FromText("web1") }, new ListLog([]));
}
