using System;
using System.Linq;
using Serf.Cluster.Store;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Core.Tests.Cluster.WorkQueue;

/// <summary>An event without a handler waits for its first worker only as long as the store keeps events.</summary>
public sealed class UnhandledExpiryTests
{
    private const int Age = 100;

    private static readonly ByteString _name = ByteString.FromText("item");

    private readonly ClusterWorld _world = new(51);
    private readonly MemoryDirectory _folder = Folder();
    private SerfHost _host;

    public UnhandledExpiryTests() => _host = _world.Add("n0", store: _folder);

    // The larger count includes packed events.
    [Theory]
    [InlineData(1)]
    [InlineData(1000)]
    public void Old_events_leave_the_list_and_then_their_name_does(int count)
    {
        Send(count);
        _world.Run(Age / 2);
        Send(2);
        _world.Run((Age / 2) - 5);
        Assert.Equal(count + 2, WaitingCount(_host));

        _world.Run(20);
        Assert.Equal(2, WaitingCount(_host));

        _world.Run(Age / 2);
        Assert.Empty(_host.Serf.Jobs.Summarize(_world.Now));
    }

    [Fact]
    public void An_event_tells_until_when_it_is_kept_and_a_job_does_not()
    {
        Send(1);
        JobInfo kept = Assert.Single(_host.Serf.Jobs.List(_name, phase: null, 9));
        Assert.Equal(kept.SentAt + (Age * 1000), kept.KeptUntil);

        Create(_host);

        Assert.Equal(0, _host.Serf.Jobs.Find(kept.Id)!.KeptUntil);
    }

    [Fact]
    public void A_new_queue_gets_no_expired_event_that_is_still_listed()
    {
        Send(1);
        _world.Run(3);
        Send(1);
        _world.Run(Age - 2);
        _world.Kill(_host);
        _host = _world.Add("n0", store: _folder);

        Create(_host);
        Assert.Equal(1, WaitingCount(_host));

        Restart(downSeconds: 1);
        Assert.Equal(1, WaitingCount(_host));
    }

    [Fact]
    public void Restarts_do_not_prolong_the_wait()
    {
        Send(1);
        _world.Run(5);
        Restart(Age / 2);
        Assert.Equal(1, WaitingCount(_host));

        Restart(Age / 2);
        Assert.Equal(0, WaitingCount(_host));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void An_old_event_that_the_journal_lacks_is_a_job_only_if_its_queue_was_known(bool isKnown, int count)
    {
        _world.Run(2);
        if (isKnown)
        {
            Create(_host);
        }

        _host.BeginEvent("other", "");
        _world.Run(2);
        byte[] journal = _folder.Files[JobJournal.File];
        Send(1);
        _world.Kill(_host);
        _folder.Files[JobJournal.File] = journal;
        _world.Run(2 * Age);
        _host = _world.Add("n0", store: _folder);

        Create(_host);

        Assert.Equal(count, WaitingCount(_host));
    }

    [Fact]
    public void Jobs_outlast_the_events_in_the_store()
    {
        Send(1);
        Create(_host);
        Send(1);
        _world.Run(3 * Age);
        Restart(3 * Age);

        SerfHost added = _world.Add("n1", store: Folder());
        added.Join([_host]);
        _world.Run(Age);

        Assert.Equal([2, 2], _world.Hosts.Select(WaitingCount));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void A_member_that_fetches_an_old_event_agrees_with_the_others(bool isQueue, int count)
    {
        MemoryDirectory folder = Folder();
        SerfHost other = _world.Add("n1", store: folder);
        other.Join([_host]);
        _world.Run(6);
        _world.Kill(other);
        if (isQueue)
        {
            Create(_host);
        }

        // The second event keeps the file with the first one in the store.
        Send(1);
        _world.Run(Age * 0.8);
        Send(1);
        _world.Run(Age * 0.4);
        Create(_host);
        other = _world.Add("n1", address: other.Address, store: folder);
        other.Join([_host]);
        _world.Run(20);

        Assert.Equal(2, other.CountOf("user item"));
        Assert.Equal([count, count], _world.Hosts.Select(WaitingCount));
    }

    private static MemoryDirectory Folder() =>
        new() { Limits = new StoreOptions { Node = default, AgeMax = TimeSpan.FromSeconds(Age) } };

    private int WaitingCount(SerfHost host) => host.Serf.Jobs.Summarize(_name, _world.Now)?.WaitingCount ?? 0;

    private void Send(int count)
    {
        for (int number = 0; number < count; number++)
        {
            _host.BeginEvent("item", $"{number}");
        }

        _world.Run(0.1);
    }

    private void Create(SerfHost host)
    {
        Assert.Null(host.Serf.Jobs.Create(_name, _world.Now));
        _world.Run(1);
    }

    private void Restart(double downSeconds)
    {
        _world.Kill(_host);
        _world.Run(downSeconds);
        _host = _world.Add("n0", store: _folder);
        _world.Run(10);
    }
}
