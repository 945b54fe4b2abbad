using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>The setting <c>event_store_age</c> is a minimum, and with a further day a maximum.</summary>
public sealed class StoreAgeTests
{
    private const long Began = 1_800_000_000_000;
    private const long Hour = 3_600_000;
    private const int Week = 7 * 24;

    private readonly MemoryDirectory _folder = new();
    private EventStore _store;
    private int _hours;
    private long _clockError;

    public StoreAgeTests() => _store = Open();

    private long WallTime => Began + (_hours * Hour) + _clockError;

    [Theory]
    [InlineData(1, false)]
    [InlineData(5 * 24, false)]
    [InlineData(7, true)]
    public void Each_event_stays_for_a_week_and_is_gone_a_day_later(int hoursApart, bool restarts)
    {
        List<int> sentAt = [];
        while (_hours < 4 * Week)
        {
            if (_hours % hoursApart == 0)
            {
                sentAt.Add(_hours);
                Send();
            }

            if (restarts && _hours % 5 == 0)
            {
                _store = Open();
            }

            Pass(1);
            Assert.InRange(
                (int)_store.Start,
                sentAt.Count(at => _hours - at >= Week + 24),
                sentAt.Count(at => _hours - at > Week));
        }

        Assert.InRange(_folder.Files.Count, 1, 25);
    }

    [Fact]
    public void An_event_that_a_handler_needs_stays_and_no_peer_gets_it()
    {
        _store.FirstNeeded = static () => 0;
        Send();
        Pass(4 * Week);
        Send();
        Pass(1);

        Assert.Equal(0UL, _store.Start);
        Assert.Equal([2UL], OfferedTimes());

        _store.FirstNeeded = static () => 1;
        Pass(1);
        Assert.Equal(1UL, _store.Start);
    }

    [Fact]
    public void A_clock_that_is_wrong_at_a_start_withholds_nothing_from_peers()
    {
        Send();
        _clockError = 4 * Week * Hour;
        _store = Open();

        Pass(0);
        Assert.Equal([1UL], OfferedTimes());

        _clockError = 0;
        Pass(2);
        Assert.Equal([1UL], OfferedTimes());
    }

    [Fact]
    public void A_catch_up_of_old_events_fills_one_file()
    {
        for (ulong time = 1; time <= 20; time++)
        {
            UserEvent fetched = new(time, ByteString.FromText("a"), [], false) { AcceptedAt = Began - (72 * Hour) };
            Assert.Null(_store.Append([fetched], WallTime));
        }

        Assert.Single(_folder.Files.Keys, static name => name.EndsWith(".log", StringComparison.Ordinal));
    }

    [Fact]
    public void The_copy_of_a_damaged_file_goes_with_its_events()
    {
        string copy = "damaged-" + StoreSegment.NameOf(0, isPacked: false);
        Send();
        _folder.Files[copy] = [1];

        Pass(Week);
        Assert.Contains(copy, _folder.Files.Keys);
        Pass(24);
        Assert.DoesNotContain(copy, _folder.Files.Keys);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(4 * Week)]
    public void History_without_events_stays_for_a_week_although_the_clock_jumps(int jumpHours)
    {
        List<long> cutoffs = [];
        _store.Aged = cutoffs.Add;
        Note("first");
        Pass(24);
        _clockError = jumpHours * Hour;
        Note("second");

        Pass(Week - 24);
        Assert.Equal((true, true), (IsOnDisk("first"), IsOnDisk("second")));
        Assert.Equal(Began, cutoffs.Max());
        Pass(2);
        Assert.Equal((false, true), (IsOnDisk("first"), IsOnDisk("second")));
        Pass(24);
        Assert.False(IsOnDisk("second"));
    }

    private EventStore Open() =>
        StoreLoader.Open(_folder, new StoreOptions { Node = ByteString.FromText("web1") }, new ListLog([]));

    private void Send() =>
        Assert.Null(_store.Append([new UserEvent(_store.End + 1, ByteString.FromText("a"), [], false)], WallTime));

    private void Note(string name)
    {
        using ByteBuffer record = new();
        AuxiliaryRecords.Write(new HistoryEntry(WallTime, "member-join", name, Detail: ""), record);
        Assert.Null(_store.AddNotes(record.Written));
    }

    private bool IsOnDisk(string text) =>
        _folder.Files.Values.Any(file => file.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text)) >= 0);

    private void Pass(int hours)
    {
        Tidy();
        for (int count = 0; count < hours; count++)
        {
            _hours++;
            Tidy();
        }
    }

    private void Tidy()
    {
        _store.Tidy(WallTime, default(Instant) + TimeSpan.FromHours(_hours));
        _store.Verify();
    }

    private List<ulong> OfferedTimes()
    {
        using ByteBuffer piece = new();
        _store.CopyTimes(0, 1000, int.MaxValue, piece);
        List<ulong> times = [];
        ReadOnlySpan<byte> records = piece.Written;
        while (StoreRecord.TryRead(ref records, out StoreRecord record))
        {
            if (EventRecord.TryRead(record, out EventRecord offered))
            {
                times.Add(offered.Time);
            }
        }

        return times;
    }
}
