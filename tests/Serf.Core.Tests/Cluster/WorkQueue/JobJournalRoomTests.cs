using System;
using System.Linq;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Core.Tests.Cluster.WorkQueue;

/// <summary>Events without a handler in the journal do not take the room that the event store needs.</summary>
public sealed class JobJournalRoomTests
{
    private const int Count = 100;

    private static readonly ByteString _name = ByteString.FromText("item");

    private readonly ClusterWorld _world = new(51);
    private readonly MemoryDirectory _folder = new();
    private SerfHost _host;

    public JobJournalRoomTests()
    {
        _host = _world.Add("n0", store: _folder);
        for (ulong time = 1; time <= Count; time++)
        {
            _host.HearEvent("item", time, new byte[400]);
        }

        _world.Run(10);
        _folder.Capacity = _folder.Files.Sum(static file => (long)file.Value.Length);
        _host.HearEvent("item", Count + 1, new byte[400]);
    }

    [Fact]
    public void A_disk_that_the_journal_has_filled_takes_events_again()
    {
        _world.Run(5);
        Assert.Equal(Count, _host.CountOf("user item"));

        _world.Run(15);

        Assert.Equal(Count + 1, _host.CountOf("user item"));
        Assert.Equal(Count + 1, WaitingCount());
        Assert.InRange(_folder.Files[JobJournal.File].Length, 1, 1024);
    }

    [Fact]
    public void A_restart_finds_the_omitted_events_in_the_store()
    {
        _world.Run(20);
        Assert.InRange(_folder.Files[JobJournal.File].Length, 1, 1024);

        Restart();

        Assert.Equal(Count + 1, WaitingCount());
    }

    [Fact]
    public void Omitted_events_are_written_when_they_become_jobs()
    {
        _world.Run(20);
        Assert.InRange(_folder.Files[JobJournal.File].Length, 1, 1024);
        _folder.Capacity = long.MaxValue;
        Assert.Null(_host.Serf.Jobs.Create(_name, _world.Now));
        _world.Run(2);
        foreach (string file in _folder.Files.Keys.Where(static file => file.EndsWith(".log", StringComparison.Ordinal)).ToList())
        {
            _folder.Remove(file);
        }

        Restart();

        Assert.Equal(Count + 1, WaitingCount());
    }

    [Fact]
    public void A_journal_with_jobs_is_kept_until_there_is_room_for_a_new_one()
    {
        _folder.Capacity = long.MaxValue;
        Assert.Null(_host.Serf.Jobs.Create(ByteString.FromText("job"), _world.Now));
        _host.HearEvent("job", Count + 2);
        _world.Run(5);
        byte[] journal = _folder.Files[JobJournal.File];
        _folder.Capacity = 0;
        _host.HearEvent("item", Count + 3, new byte[400]);

        _world.Run(30);

        Assert.Equal(journal, _folder.Files[JobJournal.File]);
    }

    private int WaitingCount() => _host.Serf.Jobs.Summarize(_name, _world.Now)?.WaitingCount ?? 0;

    private void Restart()
    {
        _world.Kill(_host);
        _host = _world.Add("n0", store: _folder);
        _world.Run(10);
    }
}
