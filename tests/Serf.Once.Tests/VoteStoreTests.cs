using System;
using System.Collections.Generic;
using System.IO;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Once.Tests;

public sealed class VoteStoreTests : ILog
{
    private readonly Queue<Action<string?>> _writes = new();
    private readonly List<string> _lines = [];
    private readonly List<Vote> _given = [];
    private readonly MemoryDirectory _folder = new();
    private long _seconds = 1_800_000_000;
    private long _jumpSeconds;

    private static byte[] Kept => File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Votes/version1/votes"));

    private byte[] Stored { get => _folder.Files[VoteStore.FileName]; set => _folder.Files[VoteStore.FileName] = value; }

    [Fact]
    public void A_file_of_version_1_is_read()
    {
        Stored = Kept;
        VoteStore book = Open();

        Assert.Equal([Text("n1")], book.Voters);
        Assert.Equal(new Vote(new(3, 700), new(2, 500), new(500, Text("n1"))), book.Find(Text("open")));
        Assert.Equal(new Vote(Ballot.Final, Ballot.Final, new(900, Text("n2"))), book.Find(Text("done")));
        Assert.Empty(_lines);
    }

    // A build with the format of release 1.18 wrote this file, as the only voter.
    [Fact]
    public void A_file_with_agreed_voters_is_read()
    {
        Stored = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Votes/version1/votes-agreed"));
        VoteStore book = Open();

        Assert.Equal([new Voter(Text("web1"), book.Id)], book.Set!.Voters);
        Assert.Equal((1UL, 1UL), (book.Set.Epoch, book.ReadyEpoch));
        Assert.Equal((Text("web1"), WinnerState.Ended), (book.Find(Text("done")).Winner.Node, book.StateOf(Text("done"))));
        Assert.Equal(WinnerState.Released, book.StateOf(Text("released")));
        Assert.Empty(_lines);
    }

    // A build with the format of release 1.19 wrote this file on web1, one of three lasting servers.
    [Fact]
    public void A_file_with_the_IDs_of_lasting_servers_is_read()
    {
        Stored = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Votes/version1/votes-lasting"));
        VoteStore book = Open();

        Assert.Equal(
            [
                new Voter(Text("web1"), book.Id), new Voter(Text("web2"), book.IdOf(Text("web2"))),
                new Voter(Text("web3"), book.IdOf(Text("web3"))),
            ],
            book.Set!.Voters);
        Assert.Empty(_lines);
    }

    [Fact]
    public void A_jump_of_the_wall_clock_frees_no_key()
    {
        VoteStore book = Open();
        Cast(book, "key");
        Sync();

        _jumpSeconds = 400 * 86_400;

        Assert.All([book, Open()], one => Assert.NotEqual(default, one.Find(Text("key"))));
    }

    // An agent of release 1.20 wrote this file, as the only voter.
    [Fact]
    public void A_file_with_the_size_of_its_rewrite_is_read()
    {
        Stored = Samples.Of("votes", "1.20");
        VoteStore book = Open();

        Assert.True(book.Set!.Has(new Voter(Text("web1"), book.Id)));
        Assert.Equal(WinnerState.Ended, book.StateOf(Text("done")));
        Assert.Empty(_lines);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_voter_takes_a_new_ID_if_its_last_vote_is_damaged_but_not_if_it_is_torn(bool isTorn)
    {
        VoteStore book = Open();
        book.ChangeId(7);
        Cast(book, "key");
        Sync();

        Stored = isTorn ? Stored[..^1] : [.. Stored[..^1], 1];
        book = Open();

        Assert.Equal((isTorn ? 7UL : 0, default(Vote)), (book.Id, book.Find(Text("key"))));
        Assert.Equal(isTorn, _lines.Count == 0);
    }

    [Fact]
    public void A_damaged_record_is_logged_and_costs_no_other()
    {
        Stored = Kept;
        Stored[Stored.AsSpan().IndexOf("open"u8)] ^= 1;
        VoteStore book = Open();

        Assert.Equal(default, book.Find(Text("open")));
        Assert.True(book.Find(Text("done")).IsFinal);
        Assert.Contains("damaged", Assert.Single(_lines), StringComparison.Ordinal);
    }

    [Fact]
    public void A_voter_whose_stored_set_cannot_be_read_is_not_ready()
    {
        VoteStore book = Open();
        book.ChangeId(7);
        book.Adopt(new VoterSet(Lineage: 1, Epoch: uint.MaxValue + 1UL, [new(Text("web1"), 7)]), freshId: 9);
        book.RecordReady();
        Sync();

        book = Open();

        Assert.Null(book.Set);
        Assert.Equal(0UL, book.ReadyEpoch);
    }

    [Fact]
    public void A_set_that_is_no_later_than_the_stored_one_fails_an_assertion()
    {
        VoteStore book = Open();
        VoterSet first = new(Lineage: 1, Epoch: 1, [new(Text("web1"), 7)]);
        book.Adopt(first.Next(new(Text("web2"), 9)), freshId: 11);

        Assert.Throws<InvariantException>(() => book.Adopt(first, freshId: 13));
    }

    [Fact]
    public void A_set_without_voters_is_found()
    {
        VoteStore book = Open();
        Voter only = new(Text("web1"), 7);
        book.Adopt(new VoterSet(Lineage: 1, Epoch: 1, [only]), freshId: 11);
        book.Verify();

        book.Adopt(book.Set!.Next(only), freshId: 13);

        Assert.Throws<InvariantException>(book.Verify);
    }

    [Fact]
    public void No_order_of_requests_and_transfers_fails_an_assertion()
    {
        Prng random = new(1);
        VoteStore book = Open();
        Ballot AnyBallot() => random.Next(40) == 0 ? Ballot.Final : new((ulong)random.Next(4), (ulong)random.Next(3));
        for (int step = 0; step < 2000; step++, _seconds += random.Next(3))
        {
            ByteString key = Text($"{(char)('a' + random.Next(3))}@{random.Next(4)}");
            Winner winner = new((ulong)random.Next(3), Text($"n{random.Next(3)}"));
            Vote wanted = new(AnyBallot(), AnyBallot(), winner);
            book.Cast(new VoteRequest(key, wanted, random.Next(30)), _given.Add, nameSize: random.Next(5));
            book.RecordWinner(key, winner.Call, (WinnerState)random.Next(3));
            if (step % 50 == 0)
            {
                using ByteBuffer stored = new();
                _ = Open().Export(default, Limits.StorePieceSize, stored);
                book.Adopt(new VoterSet((ulong)step, Epoch: 1, [new(Text("n0"), 7)]), freshId: 7);
                book.Import(stored.Written, wantsOpen: true);
                Sync();
            }

            book.Verify();
        }

        Assert.Contains(_given, static vote => vote.IsFinal);
    }

    [Fact]
    public void A_repeated_request_waits_for_the_disk_too_and_a_failed_write_gives_no_vote()
    {
        VoteStore book = Open();
        Cast(book, "key");
        Cast(book, "key");
        Assert.Empty(_given);

        _writes.Dequeue()("disk full");
        Assert.Empty(_given);
        Assert.Equal("disk full", book.Error);

        Sync();
        Assert.Equal(Open().Find(Text("key")), Assert.Single(_given));
    }

    [Fact]
    public void A_vote_is_kept_from_its_last_request_on_and_the_file_stays_small()
    {
        VoteStore book = Open();
        for (int minute = 0; minute < 10_000; minute++, _seconds += 60)
        {
            Cast(book, $"job@{minute}");
            Cast(book, "again", round: minute == 0 ? 9u : 1u);
            Sync();
        }

        Assert.InRange(Stored.Length, 1, 70 * 1024);
        Assert.Equal(9u, Open().Find(Text("again")).Promised.Round);
        Assert.NotEqual(default, Open().Find(Text("job@9999")));
        Assert.Equal(default, book.Find(Text("job@9998")));
        Assert.Equal(default, Open().Find(Text("job@9997")));
    }

    [Fact]
    public void A_full_book_drops_no_vote_and_gives_none_for_a_like_key_until_some_expire()
    {
        VoteStore book = Open();
        for (int number = 0; number <= Limits.OnceKeyCountMax; number++)
        {
            Cast(book, $"order-{number}");
            if (number % 1024 == 1023)
            {
                Sync();
            }
        }

        Sync();
        Assert.Equal(Limits.OnceKeyCountMax, _given.Count);
        Assert.NotEqual(default, book.Find(Text("order-0")));

        Cast(book, "backup");
        Sync();
        Assert.Equal(Limits.OnceKeyCountMax + 1, _given.Count);

        _seconds += 61;
        Cast(book, "order-later");
        Sync();
        Assert.Equal(Limits.OnceKeyCountMax + 2, _given.Count);
    }

    void ILog.Write(LogLevel level, string text) => _lines.Add(text);

    private static ByteString Text(string text) => ByteString.FromText(text);

    private void Cast(VoteStore book, string key, ulong round = 1) => book.Cast(
        new VoteRequest(Text(key), new Vote(new Ballot(round, 7), default, default), 60), _given.Add);

    private void Sync()
    {
        while (_writes.TryDequeue(out Action<string?>? write))
        {
            write(null);
        }
    }

    private VoteStore Open() => new(
        _folder,
        (work, ended) => _writes.Enqueue(fault =>
        {
            _folder.Fault = fault;
            ended(work(), default);
        }),
        () => (_seconds + _jumpSeconds) * 1000,
        () => _seconds * 1000,
        this);
}
