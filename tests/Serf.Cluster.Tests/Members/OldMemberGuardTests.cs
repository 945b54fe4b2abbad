using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Format;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Once;
using Xunit;

namespace Serf.Cluster.Tests.Members;

/// <summary>Here a member only announces an old release. <c>make upgrade-test</c> runs the real program.</summary>
public sealed class OldMemberGuardTests
{
    private const byte VoterKind = 3;
    private const byte NoVoterKind = 4;

    private const string Obstacle =
        "until n2 has Serf.Native 2.0 or later, or is stopped and removed with 'serf force-leave n2'. "
        + "Upgrade through 2.0, or stop all nodes and upgrade them together";

    private static readonly ByteString _queue = ByteString.FromText("queue");

    private readonly SimCluster _cluster = OnceMachines.NewCluster(seed: 1);
    private readonly List<string> _log = [];
    private readonly Machine _worker;

    public OldMemberGuardTests()
    {
        _worker = _cluster.Add();
        _worker.Handlers.Add("one:queue=work");
        _ = _cluster.Add();
        _cluster.World.Log = (host, _, text) => _log.AddRange(host.Slot == 0 ? [text] : []);
    }

    private SerfNode Node => _worker.Agent!.Host.Serf;

    [Theory]
    [InlineData(false, 12)]
    [InlineData(true, 12)]
    [InlineData(false, 24)]
    [InlineData(true, 24)]
    public void Keys_and_jobs_wait_for_the_upgrade(bool hasVoters, byte minor)
    {
        if (hasVoters)
        {
            StartAll();
        }

        Machine old = AddOld(_cluster.Add(), minor);
        EventId job = SendJob();

        Assert.Equal($"'serf once' is paused {Obstacle}", Call("key"));
        Assert.Equal([$"the voters cannot be reset {Obstacle}"], _worker.ResetVoters());
        Assert.Equal($"no job can be cancelled {Obstacle}", Node.Jobs.Queues.Cancel(job, _cluster.World.Now));
        Assert.All(_cluster.Machines[..2], one => Assert.Equal(Obstacle, one.Agent!.Host.Serf.Jobs.Queues.PauseOf(_cluster.World.Now)));
        Assert.Empty(_worker.Runs);
        Assert.Single(_log, line => line.Contains(Obstacle, StringComparison.Ordinal));

        old.Kill();
        old.AnnouncedRelease = ProgramRelease.Current;
        StartAll();

        Assert.Equal("Won", Call("key"));
        Assert.Single(_worker.Runs);
    }

    [Fact]
    public void An_old_voter_keeps_its_place_until_it_is_removed()
    {
        Machine old = _cluster.Add();
        _cluster.Machines.ForEach(static machine => machine.Lifetime = NodeLifetime.Lasting);
        StartAll();
        Assert.Equal("Won", Call("before"));

        old.Kill();
        _ = AddOld(old, minor: 24);
        _cluster.Run(60);
        Assert.Equal("n0, n1, n2", $"{_worker.Set}");

        old.Kill();
        _cluster.Run(60);
        _worker.Remove(old, prune: false);
        _cluster.Run(20);

        Assert.Equal("n0, n1", $"{_worker.Set}");
        Assert.Equal(("Taken", "Won"), (Call("before"), Call("after")));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_member_that_is_down_blocks_until_it_is_removed(bool leaves, bool prune)
    {
        Machine old = AddOld(_cluster.Add());
        (leaves ? () => old.Leave() : (Action)old.Kill)();
        _cluster.Run(60);

        _ = SendJob();
        Assert.Equal($"'serf once' is paused {Obstacle}", Call("key"));
        Assert.Empty(_worker.Runs);

        _cluster.Machines[1].Remove(old, prune);
        _cluster.Run(5);

        Assert.Equal("Won", Call("key"));
        Assert.Single(_worker.Runs);
    }

    [Fact]
    public void A_member_blocks_no_longer_than_the_member_list_keeps_it()
    {
        _cluster.Machines.ForEach(static machine => machine.ReapTime = TimeSpan.FromMinutes(2));
        Machine old = AddOld(_cluster.Add());
        old.Kill();
        _ = SendJob();

        _cluster.Run(180);

        Assert.Equal("Won", Call("key"));
        Assert.Single(_worker.Runs);
    }

    [Fact]
    public void A_peer_that_only_the_votes_of_release_1_12_name_holds_up_keys_but_no_jobs()
    {
        InheritVotes();
        _worker.Start();
        _cluster.Run(70);
        _ = SendJob();

        Assert.Single(_worker.Runs);
        Assert.Equal("NoMajority", Call("key"));

        StartAll();

        Assert.Equal(("Taken", "Won"), (Call("done"), Call("key")));
    }

    [Theory]
    [InlineData(1, "Won")]
    [InlineData(2, "Won")]
    [InlineData(3, "NoMajority")]
    public void Peers_that_left_before_the_upgrade_hold_up_keys_if_they_are_a_majority(int count, string outcome)
    {
        Machine[] departed = [.. Enumerable.Range(0, count).Select(_ => _cluster.Add())];
        InheritVotes(departed);
        Array.ForEach([_worker, _cluster.Machines[1]], static machine => machine.Start());
        _worker.Join([_cluster.Machines[1]]);
        _cluster.Run(20);
        Assert.Equal(outcome, Call("first"));

        Array.ForEach(departed, machine => _worker.Remove(machine, prune: false));
        _cluster.Run(5);

        Assert.Equal(("Taken", "Won"), (Call("done"), Call("second")));
    }

    [Fact]
    public void A_store_from_release_1_12_becomes_the_only_voter_only_if_it_is_told_to()
    {
        // After a rewrite, the file has no record of the peers that have left.
        InheritVotes();
        List<byte> rewritten = [];
        for (ReadOnlySpan<byte> rest = _worker.Votes.Content, from = rest;
            StoreRecord.TryRead(ref rest, out StoreRecord record);
            from = rest)
        {
            rewritten.AddRange(record.Kind is VoterKind or NoVoterKind ? [] : from[..^rest.Length]);
        }

        _worker.Votes.Content = [.. rewritten];
        _worker.Start(expectsPeers: false);
        _cluster.Run(20);
        Assert.Equal("NoMajority", Call("key"));

        List<OnceResult> results = _worker.Call("key", of: 1);
        _cluster.Run(5);

        Assert.Equal(OnceOutcome.Won, Assert.Single(results).Outcome);
    }

    // The file names n1, and has the key "done".
    private void InheritVotes(params Machine[] departed)
    {
        using ByteBuffer file = new();
        file.Write(File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Votes/version1/votes")));
        foreach (Machine machine in departed)
        {
            int start = StoreRecord.Begin(NoVoterKind, file);
            file.Write(ByteString.FromText(machine.Name).Span);
            StoreRecord.End(start, file);
        }

        _worker.Votes.Content = file.Written.ToArray();
    }

    private Machine AddOld(Machine machine, byte minor = 24)
    {
        machine.AnnouncedRelease = new(1, minor, 0);
        machine.Lifetime = minor == 12 ? NodeLifetime.Unspecified : NodeLifetime.Lasting;
        StartAll();
        return machine;
    }

    private void StartAll()
    {
        _cluster.Machines.ForEach(static machine => machine.Start());
        _cluster.Machines.ForEach(machine => machine.Join(_cluster.Machines));
        _cluster.Run(20);
    }

    private EventId SendJob()
    {
        List<(EventId Id, string? Error)> results = [];
        _worker.Agent!.Send(_queue, [], coalesce: false, (id, error) => results.Add((id, error)));
        _cluster.Run(10);
        Assert.Null(results.Single().Error);
        return results[0].Id;
    }

    /// <returns>The refusal, or the outcome.</returns>
    private string Call(string key)
    {
        List<string> results = [];
        OnceClient client = new(static () => true, result => results.Add($"{result.Outcome}"));
        _worker.Agent!.Enter(node => results.AddRange(
            node.Once.Begin(OnceMachines.OrderOf(key), client, _cluster.World.Now) is { } refusal ? [refusal.Text] : []));
        _cluster.Run(16);
        return Assert.Single(results);
    }
}
