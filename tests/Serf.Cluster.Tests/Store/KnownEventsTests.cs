using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.Store.Replication;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>A store keeps each event once, whatever order they come in.</summary>
public class KnownEventsTests
{
    private const long Now = 1_800_000_000_000;

    private readonly MemoryDirectory _folder = new();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(7)]
    public void An_event_is_kept_once_however_often_a_batch_changes_between_blocks_of_times(int senders)
    {
        // The events of each sender have waited for one, and come one sender after the other.
        UserEvent[] batch = [.. from sender in Enumerable.Range(0, senders)
                                from step in Enumerable.Range(0, 6)
                                select Event((ulong)((step * BlockChecksums.BlockSize) + sender), $"{sender}")];
        EventStore store = Open();
        for (int round = 0; round < 2; round++)
        {
            Assert.Null(store.Append([.. batch, .. batch.Select(Copy)], Now));
            Assert.Equal((ulong)batch.Length, store.End);
        }

        List<UserEvent> added = [];
        using ByteBuffer records = new();
        store.CopyTimes(0, ulong.MaxValue, int.MaxValue, records);
        Assert.Null(store.Merge(records.Written, added));
        Assert.Empty(added);
        Assert.Null(Open().Append([.. batch.Select(Copy)], Now));
        Assert.Equal((ulong)batch.Length, Open().End);
    }

    [Fact]
    public void A_withdrawn_event_that_was_alone_in_its_block_is_not_taken_again()
    {
        EventStore store = Open();
        UserEvent sent = Event(5, "early");
        Assert.Null(store.Append([sent], Now));
        Assert.Null(store.Rename([(sent, Event(5000, "early"))]));
        Assert.Null(Open().Append([Copy(sent)], Now));
        Assert.Equal(1UL, Open().End);
    }

    private static UserEvent Event(ulong time, string payload) =>
        new(time, ByteString.FromText("deploy"), Encoding.UTF8.GetBytes(payload), coalesce: false);

    private static UserEvent Copy(UserEvent one) => new(one.LamportTime, one.Name, one.Payload, one.Coalesce);

    private EventStore Open() =>
        StoreLoader.Open(_folder, new StoreOptions { Node = ByteString.FromText("web1") }, new ListLog([]));
}
