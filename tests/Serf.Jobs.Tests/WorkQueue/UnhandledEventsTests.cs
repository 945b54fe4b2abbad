using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>An event without a handler waits in every store for a first worker.</summary>
public sealed class UnhandledEventsTests
{
    private const int Age = 100;

    private static readonly ByteString _name = ByteString.FromText("item");

    private readonly ClusterWorld _world = new(51);
    private readonly MemoryDirectory _folder = Folder();
    private SerfHost _host;

    public UnhandledEventsTests() => _host = _world.Add("n0", store: _folder);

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
        Assert.Empty(_host.Serf.Jobs.Queues.Summarize(_world.Now));
    }

    [Fact]
    public void An_event_tells_until_when_it_is_kept_and_a_job_does_not()
    {
        Send(1);
        JobInfo kept = Assert.Single(_host.Serf.Jobs.Queues.List(_name, phase: null, 9));
        Assert.Equal(kept.SentAt + (Age * 1000), kept.KeptUntil);

        Create(_host);

        Assert.Equal(0, _host.Serf.Jobs.Queues.Find(kept.Id)!.KeptUntil);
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

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_payload_of_an_ended_job_leaves_the_disk_and_that_of_a_waiting_one_stays(bool restarts)
    {
        Create(_host);
        Send("ended-payload");
        Send("waiting-payload");
        _world.Run(2);
        Assert.Null(_host.Serf.Jobs.Queues.Cancel(Listed()[0].Id, _world.Now));
        _world.Run(2);
        if (restarts)
        {
            Restart(downSeconds: 1);
        }

        _world.Run(3700);

        Assert.DoesNotContain(_folder.Files.Values, static file => file.AsSpan().IndexOf("ended-payload"u8) >= 0);
        Assert.Contains(_folder.Files.Values, static file => file.AsSpan().IndexOf("waiting-payload"u8) >= 0);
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

    [Fact]
    public void Each_store_remembers_them_without_a_second_copy()
    {
        (SerfHost other, MemoryDirectory folder) = AddMember();
        Send(3000);
        _world.Run(5);
        Assert.Equal([3000, 3000], _world.Hosts.Select(WaitingCount));
        Assert.All([_folder, folder], static one => Assert.InRange(one.Files[JobJournal.File].Length, 1, 2048));

        Create(other);
        _world.Run(10);

        Assert.Equal([3000, 3000], _world.Hosts.Select(WaitingCount));
    }

    [Fact]
    public void A_member_with_a_store_remembers_those_of_a_sender_without_one()
    {
        SerfHost plain = _world.Add("n1");
        plain.Join([_host]);
        _world.Run(6);
        plain.BeginEvent("item", "first");
        _world.Run(3);
        _world.Kill(plain);

        Create(_host);

        Assert.Equal("first"u8.ToArray(), Assert.Single(Listed()).Event.Payload);
    }

    [Fact]
    public void Events_from_the_time_of_a_handler_are_no_jobs_and_the_others_are()
    {
        Send("before");
        _host.Serf.Jobs.WorkQueue.Configure(HandlerRule.Parse("user=log"), 1, _world.Now);
        Send("handled");
        _host.Serf.Jobs.WorkQueue.Configure([], 1, _world.Now);
        Send("after");
        _world.Run(2);
        Restart(downSeconds: 1);

        Create(_host);

        Assert.Equal(["before", "after"], Listed().Select(static job => ByteString.Copy(job.Event.Payload).ToString()));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(0.01)]
    [InlineData(0.05)]
    public void An_event_from_just_before_a_members_new_handler_waits_and_one_from_just_after_does_not(double seconds)
    {
        (SerfHost other, _) = AddMember();
        Send("early");
        _host.BeginEvent("item", "before");
        while (other.CountOf("user item") < 2)
        {
            _world.Run(0.001);
        }

        _world.Run(seconds);
        other.Serf.Jobs.WorkQueue.Configure(HandlerRule.Parse("user:item=log"), 1, _world.Now);
        _host.BeginEvent("item", "after");
        _world.Run(2);

        Create(_host);

        Assert.Equal(["early", "before"], Listed().Select(static job => ByteString.Copy(job.Event.Payload).ToString()));
    }

    [Theory]
    [InlineData("user=log")]
    [InlineData("user=log one:item=work")]
    public void A_handler_on_a_node_whose_join_is_slow_withdraws_no_earlier_event(string handlers)
    {
        Send(3);
        _world.Run(2);
        SerfHost other = AddWith(handlers);

        // Packets overtake the answer to the join.
        _world.Net.Latency = TimeSpan.FromSeconds(1);
        other.Join([_host], ignoreOld: true);
        while (_host.StatusOf("n1") is null)
        {
            _world.Run(0.001);
        }

        _world.Net.Latency = TimeSpan.FromMilliseconds(1);
        _host.SetTags(("role", "sender"));
        _world.Run(20);

        Assert.Equal(3, WaitingCount(_host));
    }

    [Theory]
    [InlineData(0.05, 0)]
    [InlineData(5, 0)]
    [InlineData(0.05, 5)]
    [InlineData(5, 20)]
    public void Events_during_the_join_of_a_first_worker_that_also_logs_them_are_jobs(double sendMs, double receiveMs)
    {
        _world.Run(2);
        SerfHost worker = AddWith("user=log one:item=work");
        _host.DiskTime = TimeSpan.FromMilliseconds(sendMs);
        worker.DiskTime = TimeSpan.FromMilliseconds(receiveMs);

        worker.Join([_host], ignoreOld: true);
        for (int number = 0; number < 100; number++)
        {
            _host.BeginEvent("item", $"{number}");
            _world.Run(0.0005);
        }

        _world.Run(20);
        Assert.Equal((100, 100), (JobCount(_host), JobCount(worker)));
    }

    [Fact]
    public void The_newest_are_listed_after_a_restart_and_can_be_cancelled()
    {
        Send(WaitingRanges.ListedCountMax + 50);
        _world.Run(2);
        List<EventId> listed = Listed().ConvertAll(static job => job.Id);
        Restart(downSeconds: 1);
        Assert.Equal(listed, Listed().Select(static job => job.Id));

        Assert.Null(_host.Serf.Jobs.Queues.Cancel(listed[^1], _world.Now));
        Assert.Equal(WaitingRanges.ListedCountMax + 49, WaitingCount(_host));
        Create(_host);

        Assert.Equal(WaitingRanges.ListedCountMax + 49, WaitingCount(_host));
        Assert.Null(_host.Serf.Jobs.Queues.Find(listed[^1]));
    }

    [Fact]
    public void A_deletion_reaches_the_other_senders_who_log_it()
    {
        (SerfHost other, _) = AddMember();
        other.BeginEvent("item", "other");
        _world.Run(2);
        Send(1);

        Assert.Null(_host.Serf.Jobs.Queues.Delete(_name, _world.Now));
        _world.Run(3);
        Create(_host);
        _world.Run(10);

        Assert.Equal([0, 0], _world.Hosts.Select(WaitingCount));
        Assert.Contains(other.Lines, static line => line.Contains("2 events of 'item' do not become jobs", StringComparison.Ordinal));
    }

    [Fact]
    public void Events_that_the_store_has_dropped_are_reported()
    {
        Send(5);
        _world.Run(2);
        _world.Kill(_host);
        _folder.Files.Keys.Where(static file => file.EndsWith(".log", StringComparison.Ordinal)).ToList().ForEach(_folder.Remove);
        _host = _world.Add("n0", store: _folder);

        Create(_host);

        Assert.Contains(_host.Lines, static line => line.Contains("5 events of 'item' do not become jobs", StringComparison.Ordinal));
    }

    [Fact]
    public void A_node_that_stops_beside_no_other_store_warns_once_for_all_names()
    {
        _world.Add("n1").Join([_host]);
        _world.Run(6);
        Send(2);
        _host.BeginEvent("other", "");
        _world.Run(1);

        Stop(_host);

        Assert.Single(_host.Lines, static line => line.Contains("keep this event store", StringComparison.Ordinal));
    }

    [Fact]
    public void They_outlive_a_sender_that_is_killed()
    {
        (SerfHost other, _) = AddMember();
        Send(5);
        _world.Run(1);
        _world.Kill(_host);

        Create(other);

        Assert.Equal(5, JobCount(other));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_member_that_was_down_learns_from_the_event_whether_it_waits(bool senderHasStore)
    {
        (SerfHost other, MemoryDirectory folder) = AddMember();
        SerfHost sender = senderHasStore ? _host : _world.Add("n2");
        sender.Join([other]);
        _world.Run(6);
        _world.Kill(other);
        sender.BeginEvent("item", "waits");
        _world.Run(1);
        _host.Serf.Jobs.WorkQueue.Configure(HandlerRule.Parse("user:item=log"), 1, _world.Now);
        _world.Run(1);
        sender.BeginEvent("item", "handled");
        _world.Run(1);
        _host.Serf.Jobs.WorkQueue.Configure([], 1, _world.Now);
        other = Return(other, folder);
        _world.Kill(_host);

        Create(other);

        JobInfo job = Assert.Single(other.Serf.Jobs.Queues.List(_name, phase: null, 9));
        Assert.Equal("waits"u8.ToArray(), job.Event.Payload);
    }

    [Fact]
    public void A_node_that_stops_hands_them_to_a_newer_store_which_keeps_them_through_a_restart()
    {
        Send(3000);

        // The stop comes before the new member has copied them by itself.
        (SerfHost heir, MemoryDirectory folder) = AddMember(seconds: 0.01);
        Assert.InRange(WaitingCount(heir), 0, 512);
        Stop(_host);
        Assert.DoesNotContain(_host.Lines, static line => line.Contains("keep this event store", StringComparison.Ordinal));
        _world.Kill(heir);
        heir = _world.Add("n1", address: heir.Address, store: folder);
        _world.Run(70);
        Assert.Equal(3000, WaitingCount(heir));

        Create(heir);

        Assert.Equal(3000, JobCount(heir));
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(5, false)]
    [InlineData(3000, true)]
    [InlineData(3000, false)]
    public void They_pass_from_store_to_newer_store_although_each_is_killed(int count, bool ignoreOld)
    {
        Send(count);
        for (int number = 1; number <= 3; number++)
        {
            SerfHost next = _world.Add($"n{number}", store: Folder());
            next.Join([_host], ignoreOld: ignoreOld);
            _world.Run(6);
            _world.Kill(_host);
            _host = next;
            Assert.Equal(count, WaitingCount(_host));
        }

        Create(_host);

        Assert.Equal(count, JobCount(_host));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(3000)]
    public void Stores_that_join_together_while_events_are_being_written_get_all(int earlierCount)
    {
        Send(earlierCount);
        _world.Run(2);
        _host.DiskTime = TimeSpan.FromMilliseconds(50);
        for (int number = 1; number <= 8; number++)
        {
            _host.BeginEvent("item", "meanwhile");
            _world.Add($"n{number}", store: Folder()).Join([_host], ignoreOld: true);
            _world.Run(0.005);
        }

        _world.Run(15);

        Assert.All(_world.Hosts, host => Assert.Equal(earlierCount + 8, WaitingCount(host)));
    }

    [Fact]
    public void A_store_that_joins_through_a_member_without_one_gets_them()
    {
        SerfHost plain = _world.Add("plain");
        plain.Join([_host]);
        _world.Run(3);
        Send(5);
        _world.Run(3);
        SerfHost late = _world.Add("n1", store: Folder());

        late.Join([plain], ignoreOld: true);
        _world.Run(10);

        Assert.Equal(5, WaitingCount(late));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_store_that_was_up_before_it_joins_gets_them(int ownCount)
    {
        Send(5);
        SerfHost late = _world.Add("n1", store: Folder());
        if (ownCount > 0)
        {
            late.BeginEvent("item", "own");
        }

        _world.Run(10);
        late.Join([_host], ignoreOld: true);
        _world.Run(10);

        Assert.Equal((5 + ownCount, 5 + ownCount), (WaitingCount(_host), WaitingCount(late)));
    }

    [Fact]
    public void A_cancellation_and_a_deletion_reach_the_copies()
    {
        Send(5);
        SerfHost late = _world.Add("n1", store: Folder());
        late.Join([_host], ignoreOld: true);
        _world.Run(6);

        Assert.Null(_host.Serf.Jobs.Queues.Cancel(Listed()[0].Id, _world.Now));
        _world.Run(2);
        Assert.Equal(4, WaitingCount(late));

        Assert.Null(_host.Serf.Jobs.Queues.Delete(_name, _world.Now));
        _world.Run(2);
        Create(late);
        Assert.Equal(0, JobCount(late));
    }

    [Fact]
    public void Events_that_were_handed_over_expire_when_they_would_have_on_their_sender()
    {
        Send(2);
        _world.Run(Age / 2);
        (SerfHost heir, _) = AddMember();
        Stop(_host);
        Assert.Equal(2, WaitingCount(heir));

        _world.Run(Age / 2);

        Assert.Equal(0, WaitingCount(heir));
    }

    [Fact]
    public void A_member_that_returns_after_a_deletion_and_a_new_queue_brings_nothing_back()
    {
        (SerfHost other, MemoryDirectory folder) = AddMember();
        Send(2 * WaitingRanges.ListedCountMax);
        _world.Run(2);
        _world.Kill(other);
        Assert.Null(_host.Serf.Jobs.Queues.Delete(_name, _world.Now));
        Create(_host);

        // A new agent no longer announces the deletion.
        _world.Run(2);
        Restart(downSeconds: 1);
        other = Return(other, folder);

        Assert.Equal([0, 0], _world.Hosts.Select(WaitingCount));
        Assert.NotNull(other.Serf.Jobs.Queues.Summarize(_name, _world.Now));
    }

    [Fact]
    public void An_event_from_before_its_senders_join_does_not_wait_if_a_member_has_a_handler()
    {
        (SerfHost other, _) = AddMember();
        other.Serf.Jobs.WorkQueue.Configure(HandlerRule.Parse("user:item=log"), 1, _world.Now);
        Send(3);
        SerfHost early = _world.Add("n2", store: Folder());
        early.BeginEvent("item", "early");
        _world.Run(1);
        Assert.Equal(1, WaitingCount(early));

        early.Join([_host]);
        _world.Run(10);

        Assert.Equal(4, other.CountOf("user item"));
        Assert.Equal([0, 0, 0], _world.Hosts.Select(WaitingCount));
    }

    [Fact]
    public void The_handler_of_a_member_that_was_removed_no_longer_counts()
    {
        (SerfHost other, _) = AddMember();
        other.Serf.Jobs.WorkQueue.Configure(HandlerRule.Parse("user:item=log"), 1, _world.Now);
        _world.Run(1);
        _world.Kill(other);
        _world.Run(20);
        Send("for the member");

        _host.Serf.BeginForceLeave("n1"u8, prune: true, static (_, _, _) => { }, _world.Now);
        _world.Run(10);
        Send("waits");

        Assert.Equal("waits"u8.ToArray(), Assert.Single(Listed()).Event.Payload);
    }

    [Fact]
    public void A_deletion_spares_what_a_member_that_was_away_sends_later_under_an_earlier_time()
    {
        (SerfHost other, MemoryDirectory folder) = AddMember();
        _world.Kill(other);
        Send(5);
        Assert.Null(_host.Serf.Jobs.Queues.Delete(_name, _world.Now));
        _world.Run(2);
        other = _world.Add("n1", address: other.Address, store: folder);
        _world.Kill(_host);
        other.BeginEvent("item", "new");
        _world.Run(70);
        _host = _world.Add("n0", address: _host.Address, store: _folder);
        _host.Join([other]);
        _world.Run(10);

        Create(_host);
        _world.Run(10);

        Assert.Equal("new"u8.ToArray(), Assert.Single(Listed()).Event.Payload);
    }

    [Fact]
    public void A_cancelled_event_leaves_the_count_of_every_store()
    {
        (SerfHost other, _) = AddMember();
        Send(3);
        _world.Run(1);

        Assert.Null(other.Serf.Jobs.Queues.Cancel(Listed()[0].Id, _world.Now));
        _world.Run(1);

        Assert.Equal([2, 2], _world.Hosts.Select(WaitingCount));
    }

    [Fact]
    public void A_correction_of_the_clock_does_not_end_their_wait()
    {
        _host.Skew = -TimeSpan.FromDays(30);
        Send(5);
        _world.Run(2);
        _host.Skew = default;
        _world.Run(2);
        Assert.Equal(5, WaitingCount(_host));

        Create(_host);

        Assert.Equal(5, JobCount(_host));
    }

    [Fact]
    public void Only_those_that_the_store_still_has_are_counted()
    {
        _world.Kill(_host);
        StoreOptions small = new() { Node = default, SizeMax = 256 * 1024 };
        _host = _world.Add("n0", store: new MemoryDirectory { Limits = small });
        Random random = new(1);
        for (int round = 0; round < 40; round++)
        {
            Send(5);
            for (int index = 0; index < 50; index++)
            {
                _host.BeginEvent("noise", random.GetHexString(400));
            }

            _world.Run(2);
        }

        int shown = WaitingCount(_host);
        Create(_host);

        Assert.InRange(shown, 1, 199);
        Assert.Equal(shown, JobCount(_host));
    }

    [Fact]
    public void They_are_found_although_too_many_other_names_have_had_no_handler()
    {
        Send(1);
        for (int number = 0; number < 1500; number++)
        {
            _host.BeginEvent($"done-{number}", "");
        }

        _world.Run(2);
        Restart(downSeconds: 1);

        Create(_host);

        Assert.Equal(1, JobCount(_host));
    }

    [Fact]
    public void A_sender_that_has_retired_still_has_them_when_it_starts_once_more()
    {
        (SerfHost other, _) = AddMember();
        Send(2);
        _host.Serf.BeginLeave(static (_, _, _) => { }, _world.Now, retires: true);
        _world.Run(10);
        _world.Kill(_host);
        Create(other);

        _host = _world.Add("n0", address: _host.Address, store: _folder);
        _host.Join([other]);
        _world.Run(20);

        Assert.Equal(2, WaitingCount(other));
    }

    [Fact]
    public void An_event_that_a_power_failure_has_torn_waits_again_when_its_file_is_repaired()
    {
        (SerfHost other, MemoryDirectory folder) = AddMember();
        Send(1);
        _world.Run(10);
        byte[] journal = [.. folder.Files["jobs"]];
        Send("torn");
        Send("whole");
        _world.Run(5);
        _world.Kill(other);
        folder.Files["jobs"] = journal;
        byte[] log = folder.Files.Single(static file => file.Key.EndsWith(".log", StringComparison.Ordinal)).Value;
        log[log.AsSpan().IndexOf("torn"u8)] ^= 1;

        SerfHost back = Return(other, folder);

        Assert.Contains(back.Lines, static line => line.Contains("has been repaired", StringComparison.Ordinal));
        Assert.Equal(3, WaitingCount(back));
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(true, 2)]
    [InlineData(true, 150)]
    [InlineData(false, 150)]
    public void Stores_that_have_met_each_other_first_get_those_of_the_cluster(bool expectsPeers, int ownCount)
    {
        _ = AddMember();
        Send(3);
        SerfOptions options = ClusterWorld.Plain with { ExpectsPeers = expectsPeers };
        SerfHost first = _world.Add("n2", options, store: Folder());
        _world.Add("n3", options, store: Folder()).Join([first]);
        _world.Run(6);
        first.BeginEvent("noise", "");
        for (int number = 0; number < ownCount; number++)
        {
            first.BeginEvent("item", $"own {number}");
        }

        _world.Run(2);
        first.Join([_host]);
        _world.Run(70);

        Assert.All(_world.Hosts, host => Assert.Equal(3 + ownCount, WaitingCount(host)));
        Create(first);
        _world.Run(5);
        Assert.Equal(3 + ownCount, JobCount(first));
    }

    private static MemoryDirectory Folder() =>
        new() { Limits = new StoreOptions { Node = default, AgeMax = TimeSpan.FromSeconds(Age) } };

    private int WaitingCount(SerfHost host) => host.Serf.Jobs.Queues.Summarize(_name, _world.Now)?.WaitingCount ?? 0;

    private static int JobCount(SerfHost host) => host.Serf.Jobs.WorkQueue.Tables.Open;

    private void Stop(SerfHost host)
    {
        bool hasFinished = false;
        host.Serf.FinishWork(TimeSpan.FromSeconds(20), _ => hasFinished = true, _world.Now);
        _world.Run(2);
        Assert.True(hasFinished);
        _world.Kill(host);
    }

    private SerfHost Return(SerfHost member, MemoryDirectory folder)
    {
        SerfHost back = _world.Add("n1", address: member.Address, store: folder);
        back.Join([_host]);
        _world.Run(15);
        return back;
    }

    private List<JobInfo> Listed() => _host.Serf.Jobs.Queues.List(_name, phase: null, int.MaxValue);

    private (SerfHost, MemoryDirectory) AddMember(double seconds = 6)
    {
        MemoryDirectory folder = Folder();
        SerfHost other = _world.Add("n1", store: folder);
        other.Join([_host]);
        _world.Run(seconds);
        return (other, folder);
    }

    private SerfHost AddWith(string handlers) => _world.Add(
        "n1",
        ClusterWorld.Plain with { ExpectsPeers = true },
        store: Folder(),
        prepare: node => node.Jobs.WorkQueue.Configure(
            [.. handlers.Split(' ').SelectMany(static one => HandlerRule.Parse(one))], 1, _world.Now));

    private void Send(string payload)
    {
        _host.BeginEvent("item", payload);
        _world.Run(0.1);
    }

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
        Assert.Null(host.Serf.Jobs.Queues.Create(_name, _world.Now));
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
