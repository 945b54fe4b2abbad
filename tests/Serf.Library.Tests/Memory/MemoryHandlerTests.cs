using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Serf.Native.Front;
using Xunit;

namespace Serf.Library.Tests.Memory;

/// <summary>Hosted event handlers on a <see cref="TestCluster"/>.</summary>
public sealed class MemoryHandlerTests : IAsyncDisposable
{
    private const int Limit = 120_000;

    private readonly TestCluster _test = new(seed: 1);
    private readonly Handler _handler = new();
    private readonly EventHandlerOptions _options = new();

    public ValueTask DisposeAsync() => _test.DisposeAsync();

    [Fact(Timeout = Limit)]
    public async Task An_event_arrives_with_its_sender_although_nobody_moves_the_clock()
    {
        ISerfCluster a = await _test.AddAsync("a");
        await using TestHost host = await StartHostAsync();

        await PublishAsync(a, "1");

        await TestHost.UntilAsync(() => !_handler.Texts.IsEmpty, "the event");
        Assert.Equal("a", _handler.LastSender);
    }

    [Theory(Timeout = Limit)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_host_resumes_in_order(bool isKilled)
    {
        ISerfCluster a = await _test.AddAsync("a");
        string[] texts = [.. Enumerable.Range(0, 1500).Select(static number => $"{number}")];
        await using (TestHost first = await StartHostAsync())
        {
            await PublishAsync(a, texts[..10]);
            await SettleAsync();
            if (isKilled)
            {
                _test.Kill("b");
            }
        }

        await PublishAsync(a, texts[10..]);
        await using TestHost second = await StartHostAsync();
        await SettleAsync();

        Assert.Equal(texts, _handler.Texts);
    }

    [Fact(Timeout = Limit)]
    public async Task A_stop_ends_after_the_running_event()
    {
        await MakeBacklogAsync("1", "hold", "2", "3");
        await using (TestHost first = await StartHostAsync())
        {
            await TestHost.UntilAsync(() => _handler.Texts.Contains("hold"), "the run");
            Task stopping = ((ClusterFront)first.Cluster).DrainAsync();
            _handler.Release.SetResult();
            await stopping;
        }

        Assert.Equal(["1", "hold"], _handler.Texts);
        await using TestHost second = await StartHostAsync();
        await SettleAsync();
        Assert.Equal(["1", "hold", "2", "3"], _handler.Texts);
    }

    [Fact(Timeout = Limit)]
    public async Task Retries_and_the_timeout_apply_to_each_event_of_a_backlog()
    {
        (_options.Retries, _options.Timeout) = (1, TimeSpan.FromSeconds(10));
        await MakeBacklogAsync("1", "2", "throw", "3", "hold", "4");

        await using TestHost host = await StartHostAsync();
        await SettleAsync();

        Assert.Equal(["1", "2", "throw", "throw", "3", "hold", "hold", "4"], _handler.Texts);
    }

    [Fact(Timeout = Limit)]
    public async Task A_renamed_handler_gets_a_gap()
    {
        await MakeBacklogAsync("1");
        _options.Name = "Renamed";

        await using TestHost host = await StartHostAsync();
        await SettleAsync();

        Assert.Equal(["gap"], _handler.Texts);
    }

    [Fact(Timeout = Limit)]
    public async Task A_further_handler_is_no_rename()
    {
        await MakeBacklogAsync("1");

        await using TestHost host =
            await StartHostAsync(static serf => serf.AddEventHandler<Handler>("config", new() { Name = "Further" }));
        await SettleAsync();

        Assert.Equal(["1"], _handler.Texts);
    }

    [Fact(Timeout = Limit)]
    public async Task Each_start_gets_the_kept_event_without_a_pause()
    {
        await _test.AddAsync("a");
        await _test.KeepAsync("config", "v1");
        await using (TestHost first = await StartHostAsync())
        {
            await SettleAsync();
            await _test.KeepAsync("config", "v2");
        }

        for (int start = 0; start < 4; start++)
        {
            await using TestHost host = await StartHostAsync();
            await _test.AdvanceAsync(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(["v1", "v2", "v2", "v2", "v2", "v2"], _handler.Texts);
    }

    [Fact(Timeout = Limit)]
    public async Task Tags_select_and_coalescing_merges()
    {
        ISerfCluster a = await _test.AddAsync("a", new Dictionary<string, string> { ["role"] = "db" });
        await using TestHost host = await StartHostAsync();
        await host.Cluster.UpdateTagsAsync(new Dictionary<string, string?> { ["role"] = "web" });

        await a.PublishAsync("config", "db", new() { Tags = { ["role"] = "db" } });
        await a.PublishAsync("config", "web", new() { Tags = { ["role"] = "web" } });
        await a.PublishAsync("config", "old", new() { Coalesce = true });
        await a.PublishAsync("config", "new", new() { Coalesce = true });
        await SettleAsync();

        Assert.Equal(["web", "new"], _handler.Texts);
    }

    private static async Task PublishAsync(ISerfCluster sender, params string[] texts)
    {
        foreach (string text in texts)
        {
            await sender.PublishAsync("config", text);
        }
    }

    private Task SettleAsync() => _test.AdvanceAsync(TimeSpan.FromMinutes(1));

    private async Task MakeBacklogAsync(params string[] texts)
    {
        ISerfCluster a = await _test.AddAsync("a");
        await (await StartHostAsync()).DisposeAsync();
        await PublishAsync(a, texts);
        await SettleAsync();
    }

    private async Task<TestHost> StartHostAsync(Action<SerfBuilder>? add = null)
    {
        ISerfCluster node = await _test.AddAsync("b");
        return await TestHost.StartAsync("b", serf =>
        {
            serf.Services.AddSingleton(node).AddSingleton(_handler);
            add?.Invoke(serf);
            serf.AddEventHandler<Handler>("config", _options);
        });
    }
}
