using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Contract;

/// <summary>What every <see cref="ISerfCluster"/> does. Each implementation derives a class with its fixture.</summary>
public abstract class ClusterContract(ClusterFixture fixture) : IAsyncDisposable
{
    private static readonly TimeSpan _long = TimeSpan.FromSeconds(30);

    // Virtual time runs fast while a query is open.
    private static readonly TimeSpan _endless = TimeSpan.FromHours(24);

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return fixture.DisposeAsync();
    }

    [Fact]
    public async Task Members_are_listed_and_watched_as_they_join_and_change_their_tags()
    {
        ISerfCluster a = await fixture.AddAsync("a", Role("web"), votes: false);
        Assert.Equal("a", a.Name);
        await using IAsyncEnumerator<MemberList> lists = a.WatchMembersAsync().GetAsyncEnumerator();
        Assert.True(await fixture.RunAsync(lists.MoveNextAsync()));
        Assert.Equal("a Alive role=web", Describe(lists.Current));

        ISerfCluster b = await fixture.AddAsync("b", Role("db"), votes: false);
        await ReadUntilAsync("a Alive role=web; b Alive role=db");
        await fixture.RunAsync(b.UpdateTagsAsync(new Dictionary<string, string?> { ["role"] = null, ["zone"] = "ü" }));
        Assert.Equal("ü", b.Members["b"].Tags["zone"]);
        await ReadUntilAsync("a Alive role=web; b Alive zone=ü");
        Assert.Equal(b.Members["b"].Address, a.Members["b"].Address);

        async Task ReadUntilAsync(string expected)
        {
            while (Describe(lists.Current) != expected)
            {
                Assert.True(await fixture.RunAsync(lists.MoveNextAsync()));
            }
        }
    }

    [Fact]
    public async Task A_killed_member_is_missing_in_a_query_and_fails_and_can_be_forced_to_leave()
    {
        (ISerfCluster a, _) = await PairAsync();
        await fixture.RunAsync(a.AnswerAsync("q", Answer("here")));
        await fixture.KillAsync("b");
        bool wasAlive = a.Members["b"].State == MemberState.Alive;
        string replies = await AskAsync(a, "q", new() { Timeout = TimeSpan.FromSeconds(1) });

        // A stalled test may ask after the failure has been detected.
        Assert.True(
            replies == "a Answered here; b Missing"
            || (replies == "a Answered here" && (!wasAlive || a.Members["b"].State != MemberState.Alive)),
            replies);
        await fixture.UntilAsync(() => a.Members["b"].State == MemberState.Failed, "the failure");
        await fixture.RunAsync(a.ForceLeaveAsync("b"));
        Assert.Equal(MemberState.Left, a.Members["b"].State);
        await fixture.RunAsync(a.ForceLeaveAsync("b", prune: true));
        await fixture.UntilAsync(() => a.Members.Count == 1, "the removal");
    }

    [Fact]
    public async Task A_join_counts_the_addresses_that_answer_and_fails_if_none_does()
    {
        (ISerfCluster a, ISerfCluster b) = await PairAsync();
        IPEndPoint address = b.Members["b"].Address;
        Assert.Equal(1, await fixture.JoinAsync(a, address.ToString()));
        string closed = new IPEndPoint(address.Address, 1).ToString();
        Assert.Equal(1, await fixture.JoinAsync(a, closed, address.ToString()));
        await AssertFailsAsync(ClusterError.JoinFailed, () => fixture.RunAsync(a.JoinAsync([closed])));
    }

    [Fact]
    public async Task Events_reach_the_subscriptions_of_their_name_on_all_members_without_coalescing()
    {
        (ISerfCluster a, ISerfCluster b) = await PairAsync();
        await using IEventSubscription own = await fixture.RunAsync(a.SubscribeAsync());
        await using IEventSubscription named = await fixture.RunAsync(b.SubscribeAsync("deploy,now"));
        await fixture.RunAsync(a.PublishAsync("other", "0"));
        await fixture.RunAsync(a.PublishAsync("deploy,now", "1"));
        await fixture.RunAsync(a.PublishAsync("deploy,now", "2"));

        Assert.Equal(["other 0", "deploy,now 1", "deploy,now 2"], (await ReadAsync(own, 3)).Select(Describe));
        List<ClusterEvent> received = await ReadAsync(named, 2);
        Assert.Equal(["deploy,now 1", "deploy,now 2"], received.Select(Describe).Order());
        Assert.Equal(Has(Capabilities.EventSender) ? "a" : null, received[0].Sender);
    }

    [Fact]
    public async Task An_event_for_selected_members_reaches_no_other()
    {
        (ISerfCluster a, ISerfCluster b) = await PairAsync();
        await using IEventSubscription atA = await fixture.RunAsync(a.SubscribeAsync());
        await using IEventSubscription atB = await fixture.RunAsync(b.SubscribeAsync());
        PublishOptions options = new() { Tags = { ["role"] = "db" } };
        if (Has(Capabilities.EventTargets))
        {
            await fixture.RunAsync(a.PublishAsync("e", "some", options));
            Assert.Equal("e some", Describe((await ReadAsync(atB, 1))[0]));
        }
        else
        {
            await AssertFailsAsync(ClusterError.Unsupported, () => fixture.RunAsync(a.PublishAsync("e", "some", options)));
        }

        await fixture.RunAsync(a.PublishAsync("e", "all"));
        Assert.Equal("e all", Describe((await ReadAsync(atA, 1))[0]));
    }

    [Fact]
    public async Task A_filter_of_an_event_must_match_the_whole_value()
    {
        (ISerfCluster a, _) = await PairAsync();

        ArgumentException part = await Assert.ThrowsAsync<ArgumentException>(
            () => fixture.RunAsync(a.PublishAsync("e", "some", new() { Tags = { ["role"] = "d" } })));

        Assert.Contains("leaves out b (role=db)", part.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<ArgumentException>(
            () => fixture.RunAsync(a.PublishAsync("e", "some", new() { Tags = { ["role"] = "" } })));
    }

    [Fact]
    public async Task A_query_has_one_reply_for_each_selected_member()
    {
        (ISerfCluster a, ISerfCluster b) = await PairAsync();
        await fixture.RunAsync(a.AnswerAsync("echo", Answer("a")));
        await fixture.RunAsync(b.AnswerAsync("echo", static (query, _) => ValueTask.FromResult(query.Payload)));
        Assert.Equal("a Answered a; b Answered ping", await AskAsync(a, "echo", new() { Timeout = _long }));
        Assert.Equal("b Answered ping", await AskAsync(a, "echo", new() { Timeout = _long, Nodes = { "b" } }));
        Assert.Equal("a Answered a", await AskAsync(b, "echo", new() { Timeout = _long, Tags = { ["role"] = "^w" } }));
        Assert.Equal("", await AskAsync(b, "echo", new() { Timeout = _long, Tags = { ["role"] = "none" } }));
    }

    [Fact]
    public async Task A_member_without_an_answer_is_a_reply_with_the_reason()
    {
        ISerfCluster a = await fixture.AddAsync("a", Role("web"), votes: false);
        await using IEventSubscription passive = await fixture.RunAsync(a.SubscribeAsync());
        IAsyncDisposable gone = await fixture.RunAsync(a.AnswerAsync("gone", Answer("old")));
        await fixture.RunAsync(gone.DisposeAsync());
        await fixture.RunAsync(a.AnswerAsync(
            "throws", static ValueTask<string> (_, _) => throw new InvalidOperationException("no")));
        await fixture.RunAsync(a.AnswerAsync("long", Answer(new string('x', 1 << 21))));
        await fixture.RunAsync(a.AnswerAsync("works", Answer("yes")));

        string[] replies = await fixture.RunAsync(Task.WhenAll(
            Ask("gone", Has(Capabilities.NoHandlerReports) ? 600 : 1),
            Ask("throws", Has(Capabilities.FailureReports) ? 4 : 1),
            Ask("long", Has(Capabilities.FailureReports) ? 4 : 1)));
        Assert.Equal(Has(Capabilities.NoHandlerReports) ? "a NoHandler" : "a Missing", replies[0]);
        Assert.Equal(Has(Capabilities.FailureReports) ? "a Failed" : "a Missing", replies[1]);
        Assert.Equal(Has(Capabilities.FailureReports) ? "a TooLong" : "a Missing", replies[2]);
        Assert.Equal("a Answered yes", await AskAsync(a, "works", new() { Timeout = _long }));

        // A query without a handler ends at once. After a client's failure, another client may still answer.
        Task<string> Ask(string name, int seconds) =>
            CollectAsync(a, name, new() { Timeout = TimeSpan.FromSeconds(seconds) });
    }

    [Fact]
    public async Task Bad_input_is_an_argument_exception_and_the_member_goes_on()
    {
        ISerfCluster a = await fixture.AddAsync("a", Role("web"), votes: false);
        await AssertTooLargeAsync(
            fixture.EventSizeMax, 9300, () => fixture.RunAsync(a.PublishAsync("e", new byte[9300])));
        await AssertTooLargeAsync(1024, 2000, () => AskAsync(a, "q", new(), new byte[2000]));
        await AssertTooLargeAsync(fixture.TagsSizeMax, 600, () => fixture.RunAsync(
            a.UpdateTagsAsync(new Dictionary<string, string?> { ["big"] = new('x', 600) })));
        await Assert.ThrowsAnyAsync<ArgumentException>(() => fixture.RunAsync(a.PublishAsync("e", new byte[1 << 21])));
        await Assert.ThrowsAnyAsync<ArgumentException>(() => AskAsync(a, "q", new() { Tags = { ["role"] = "(" } }));
        await Assert.ThrowsAnyAsync<ArgumentException>(() => AskAsync(a, "_serf_list-keys", new()));

        await using IEventSubscription events = await fixture.RunAsync(a.SubscribeAsync());
        await fixture.RunAsync(a.PublishAsync("e", "fits"));
        Assert.Equal("e fits", Describe((await ReadAsync(events, 1))[0]));
        Assert.Equal("a Alive role=web", Describe(a.Members));
    }

    [Fact]
    public async Task A_key_is_claimed_once()
    {
        ISerfCluster a = await fixture.AddAsync("a", Role("web"), votes: true);
        Task<bool> Claim(string key) => fixture.RunAsync(a.TryClaimAsync(key, voters: 1, TimeSpan.FromHours(1)));
        if (Has(Capabilities.Claims))
        {
            Assert.Equal((true, false, true), (await Claim("k"), await Claim("k"), await Claim("other")));
        }
        else
        {
            await AssertFailsAsync(ClusterError.Unsupported, () => Claim("k"));
        }

        await fixture.RunAsync(a.PublishAsync("e", "still works"));
    }

    [Fact]
    public async Task Cancellation_ends_a_wait_and_nothing_else()
    {
        ISerfCluster a = await fixture.AddAsync("a", Role("web"), votes: false);
        await using IEventSubscription events = await fixture.RunAsync(a.SubscribeAsync());
        TaskCompletionSource asked = await HangAsync(a, "slow");
        using CancellationTokenSource cancel = new();
        Task query = CollectAsync(a, "slow", new() { Timeout = _endless }, null, cancel.Token);
        await fixture.RunAsync(asked.Task);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => fixture.RunAsync(query));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => fixture.RunAsync(a.PublishAsync("e", "never", cancel: cancel.Token)));

        await fixture.RunAsync(a.PublishAsync("e", "after"));
        Assert.Equal("e after", Describe((await ReadAsync(events, 1))[0]));
    }

    [Fact]
    public async Task Disposal_ends_open_calls_and_refuses_new_ones()
    {
        (ISerfCluster a, ISerfCluster b) = await PairAsync();
        TaskCompletionSource asked = await HangAsync(a, "slow");
        IEventSubscription events = await fixture.RunAsync(b.SubscribeAsync());
        Task reading = events.ToListAsync().AsTask();
        Task query = CollectAsync(b, "slow", new() { Timeout = _endless, Nodes = { "a" } });
        await fixture.RunAsync(asked.Task);

        await fixture.RunAsync(b.DisposeAsync());
        await fixture.RunAsync(b.DisposeAsync());
        await fixture.RunAsync(b.Completion);
        Assert.Equal(ClusterState.Stopped, b.State);
        await fixture.RunAsync(reading);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => fixture.RunAsync(query));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => fixture.RunAsync(b.PublishAsync("e", "late")));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => fixture.RunAsync(b.SubscribeAsync()));

        MemberState expected = Has(Capabilities.LeavesOnDisposal) ? MemberState.Left : MemberState.Alive;
        await fixture.UntilAsync(() => a.Members["b"].State == expected, "the state of the disposed member");
    }

    private static Dictionary<string, string> Role(string role) => new() { ["role"] = role };

    private static Func<ClusterQuery, CancellationToken, ValueTask<ReadOnlyMemory<byte>>> Answer(string text) =>
        (_, _) => new(Encoding.UTF8.GetBytes(text));

    private static string Describe(MemberList members) => string.Join("; ", members.Select(static member =>
        $"{member.Name} {member.State} {string.Join(',', member.Tags.Select(static tag => $"{tag.Key}={tag.Value}"))}"));

    private static string Describe(ClusterEvent received) =>
        received.IsGap ? "gap" : $"{received.Name} {Encoding.UTF8.GetString(received.Payload.Span)}";

    private static async Task<string> CollectAsync(
        ISerfCluster cluster, string name, QueryOptions options, byte[]? payload = null, CancellationToken cancel = default)
    {
        List<QueryReply> replies =
            await cluster.QueryAsync(name, payload ?? "ping"u8.ToArray(), options, cancel).ToListAsync(cancel);
        return string.Join("; ", replies.Select(static reply => reply.Outcome == QueryOutcome.Answered
            ? $"{reply.Member} Answered {Encoding.UTF8.GetString(reply.Payload.Span)}"
            : $"{reply.Member} {reply.Outcome}").Order());
    }

    private static async Task AssertFailsAsync(ClusterError error, Func<Task> call) =>
        Assert.Equal(error, (await Assert.ThrowsAsync<ClusterException>(call)).Error);

    // The size in the message may include the name and the encoding.
    private static async Task AssertTooLargeAsync(int limit, int size, Func<Task> call)
    {
        string message = (await Assert.ThrowsAnyAsync<ArgumentException>(call)).Message;
        int[] numbers = [.. message.Split(' ', '(', ')', ',', '.', ':', ';')
            .Select(static word => int.TryParse(word, out int number) ? number : 0)];
        Assert.True(numbers.Contains(limit) && numbers.Any(number => number >= size && number < size + 200), message);
    }

    private bool Has(Capabilities capability) => fixture.Capabilities.HasFlag(capability);

    private async Task<(ISerfCluster A, ISerfCluster B)> PairAsync()
    {
        ISerfCluster a = await fixture.AddAsync("a", Role("web"), votes: false);
        ISerfCluster b = await fixture.AddAsync("b", Role("db"), votes: false);
        await fixture.UntilAsync(() => a.Members.Count == 2 && b.Members.Count == 2, "the join");
        return (a, b);
    }

    private Task<string> AskAsync(ISerfCluster cluster, string name, QueryOptions options, byte[]? payload = null) =>
        fixture.RunAsync(CollectAsync(cluster, name, options, payload));

    private Task<List<ClusterEvent>> ReadAsync(IEventSubscription events, int count) =>
        fixture.RunAsync(events.Take(count).ToListAsync());

    /// <returns>Set when the handler, which never answers, has begun.</returns>
    private async Task<TaskCompletionSource> HangAsync(ISerfCluster cluster, string name)
    {
        TaskCompletionSource asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await fixture.RunAsync(cluster.AnswerAsync(name, async (_, cancel) =>
        {
            asked.TrySetResult();
            await Task.Delay(Timeout.Infinite, cancel);
            return "never";
        }));
        return asked;
    }
}
