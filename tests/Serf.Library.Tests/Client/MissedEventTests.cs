using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Threading.Tasks;
using Serf.Native;
using Serf.Native.Front;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>
/// A client whose agent has an event store. It reaches the agent through a link to the socket, so that a test can keep
/// it away while another client sends events.
/// </summary>
[Trait("Category", "Long")]
public sealed class MissedEventTests : IAsyncDisposable
{
    private readonly AgentFixture _fixture = new(AgentProcess.Ours);
    private readonly AgentProcess _agent;
    private readonly List<string> _flags;

    public MissedEventTests()
    {
        _agent = _fixture.NewAgent("a");
        _agent.RpcAddress = $"unix://{_agent.Folder}/rpc";
        _flags = ["-log-level=warn", "-event-store=" + Store];
    }

    private string Store => _agent.Folder + "/store";

    private string Link => _agent.Folder + "/link";

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task It_gets_what_it_has_missed_once_and_in_order_after_each_restart()
    {
        (ISerfCluster client, IEventSubscription events) = await StartAsync();
        foreach (string round in new[] { "x", "y" })
        {
            ISerfCluster sender = await RestartAloneAsync(client);
            await sender.PublishAsync("e", round + 1);
            await sender.PublishAsync("e", round + 2);
            await ReturnAsync(client);
            await sender.PublishAsync("e", round + 3);
            Assert.Equal([round + 1, round + 2, round + 3], await TakeAsync(events, 3));
        }
    }

    [Fact]
    public async Task It_gets_the_events_that_its_agent_fetches_after_a_restart()
    {
        AgentProcess other = _fixture.NewAgent("b");
        await other.StartAsync($"-event-store={other.Folder}/store");
        ISerfCluster sender = await _fixture.ConnectAsync(new() { Address = other.RpcAddress });
        _flags.AddRange(["-retry-join=" + other.GossipAddress, $"-snapshot={_agent.Folder}/snapshot"]);
        (_, IEventSubscription events) = await StartAsync();
        await _fixture.UntilAsync(() => sender.Members.Count == 2, "the join");
        await sender.PublishAsync("e", "joined");
        await _fixture.RunAsync(events.FirstAsync(static one => one.Text == "joined"));

        _agent.Kill();
        await sender.PublishAsync("e", "missed");
        await _agent.StartAsync(_flags);
        await sender.PublishAsync("e", "after");
        Assert.Equal(["missed", "after"], await TakeAsync(events, 2));
    }

    [Fact]
    public async Task More_missed_events_than_a_buffer_holds_wait_for_their_reader()
    {
        const int Count = 20_000;
        (ISerfCluster client, IEventSubscription events) = await StartAsync();
        ISerfCluster sender = await RestartAloneAsync(client);
        await _fixture.RunAsync(Parallel.ForAsync(
            0, Count, new ParallelOptions { MaxDegreeOfParallelism = 200 },
            (number, cancel) => sender.PublishAsync("e", $"{number}", cancel: cancel)));
        await ReturnAsync(client);

        List<string> received = [];
        while (((EventQueue)events).UsedShare < 0.7 && received.Count < Count / 10)
        {
            received.AddRange(await TakeAsync(events, 1));
            await Task.Delay(20);
        }

        received.AddRange(await TakeAsync(events, Count - received.Count));
        Assert.DoesNotContain("gap", received);
        Assert.Equal(
            Enumerable.Range(0, Count), received.Select(text => int.Parse(text, CultureInfo.InvariantCulture)).Order());
    }

    [Fact]
    public async Task A_missed_event_of_a_protected_name_needs_its_signature()
    {
        (string key, string file) = await WriteSignersAsync();

        // An agent with signers would refuse to send the unsigned event.
        (ISerfCluster client, IEventSubscription events) = await StartAsync();
        ISerfCluster sender = await RestartAloneAsync(client);
        await sender.PublishAsync("deploy", "unsigned");
        _flags.Add("-config-file=" + file);
        sender = await RestartAloneAsync(client);
        await _agent.SucceedAsync("event", "-coalesce=false", "-sign=" + key, "deploy", "signed");
        await sender.PublishAsync("e", "plain");
        await ReturnAsync(client);
        Assert.Equal(["signed", "plain"], await TakeAsync(events, 2));
    }

    [Fact]
    public async Task A_missed_event_whose_signature_has_expired_is_a_gap()
    {
        TimeSpan lifetime = TimeSpan.FromSeconds(5);
        (string key, string file) = await WriteSignersAsync();
        _flags.Add("-config-file=" + file);
        (ISerfCluster client, IEventSubscription events) = await StartAsync();
        ISerfCluster sender = await RestartAloneAsync(client);
        await _agent.SucceedAsync(
            "event", "-coalesce=false", "-sign=" + key, $"-expires={lifetime.Seconds}s", "deploy", "expired");
        await sender.PublishAsync("e", "plain");

        // A signature counts in whole seconds.
        await Task.Delay(lifetime + TimeSpan.FromSeconds(1));
        await ReturnAsync(client);

        Assert.Equal(["gap", "plain"], await TakeAsync(events, 2));
    }

    [Fact]
    public async Task Events_that_a_handler_catches_up_on_are_no_longer_kept_as_jobs()
    {
        (ISerfCluster client, IEventSubscription events) = await StartAsync();

        // The agent refuses a handler with this name, so it uses the stream, as those of release 1.19 do.
        ((ClusterFront)client).AddHandler("mail", "Mail #1", static (_, _) => default);
        await ((ClusterFront)client).AnnounceHandlersAsync();
        ISerfCluster sender = await RestartAloneAsync(client);
        await sender.PublishAsync("mail", "missed");
        Assert.Contains("mail", await _agent.SucceedAsync("queue"), StringComparison.Ordinal);

        await ReturnAsync(client);

        Assert.Equal(["missed"], await TakeAsync(events, 1));
        Assert.DoesNotContain("mail", await _agent.SucceedAsync("queue"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Another_store_or_none_is_one_gap(bool hasStore)
    {
        (ISerfCluster client, IEventSubscription events) = await StartAsync();
        _flags[1] = hasStore ? $"-event-store={Store}2" : "-event-store=off";
        ISerfCluster sender = await RestartAloneAsync(client);
        await sender.PublishAsync("e", "unknown");
        await sender.PublishAsync("e", "unknown too");
        await ReturnAsync(client);
        await sender.PublishAsync("e", "after");
        Assert.Equal(["gap", "after"], await TakeAsync(events, 2));
    }

    [Fact]
    public async Task The_epoch_is_read_from_a_file_of_version_1()
    {
        byte[] content = Convert.FromHexString("01" + "0102030405060708");
        await _agent.StartAsync(_flags);
        _agent.Kill();
        await File.WriteAllBytesAsync(Store + "/streams", content);
        await StartAsync();
        Assert.Equal(content, await File.ReadAllBytesAsync(Store + "/streams"));
    }

    private async Task<(string Key, string Settings)> WriteSignersAsync()
    {
        (string key, string file) = (_agent.Folder + "/key", _agent.Folder + "/signers.json");
        string signer = "anna:" + await AgentProcess.KeygenAsync(key);
        await File.WriteAllTextAsync(file, $$"""{"signers": {"deploy": ["{{signer}}"]} }""");
        return (key, file);
    }

    private async Task<(ISerfCluster Client, IEventSubscription Events)> StartAsync()
    {
        await _agent.StartAsync(_flags);
        File.CreateSymbolicLink(Link, "rpc");
        ISerfCluster client =
            await _fixture.ConnectAsync(new() { Address = "unix://" + Link, Timeout = TimeSpan.FromMinutes(1) });
        IEventSubscription events = await client.SubscribeAsync();
        await client.PublishAsync("e", "first");
        await _fixture.RunAsync(events.FirstAsync(static one => one.Text == "first"));
        return (client, events);
    }

    /// <returns>Another client of the restarted agent.</returns>
    private async Task<ISerfCluster> RestartAloneAsync(ISerfCluster client)
    {
        File.Delete(Link);
        _agent.Kill();
        await _fixture.UntilAsync(() => client.State == ClusterState.Reconnecting, "the loss");
        await _agent.StartAsync(_flags);
        return await _fixture.ConnectAsync(new() { Address = _agent.RpcAddress, Timeout = TimeSpan.FromMinutes(1) });
    }

    private Task ReturnAsync(ISerfCluster client)
    {
        File.CreateSymbolicLink(Link, "rpc");
        return _fixture.UntilAsync(() => client.State != ClusterState.Reconnecting, "the new connection");
    }

    private Task<List<string>> TakeAsync(IEventSubscription events, int count) =>
        _fixture.RunAsync(events.Take(count).Select(static one => one.IsGap ? "gap" : one.Text).ToListAsync());
}
