using System;
using System.IO;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>A hosted event handler beside an agent with an event store.</summary>
[Trait("Category", "Long")]
public sealed class AgentHandlerTests : IAsyncDisposable
{
    private const string Command = "app test/Handler";

    private readonly AgentFixture _fixture = new(AgentProcess.Ours);
    private readonly AgentProcess _agent;
    private readonly Handler _handler = new();
    private readonly EventHandlerOptions _options = new();

    public AgentHandlerTests() => _agent = _fixture.NewAgent("a");

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task It_resumes_after_a_restart_of_both_and_a_wait_ends_with_its_result()
    {
        await StartAgentAsync();
        await using (TestHost first = await StartHostAsync(_handler))
        {
            await _agent.SucceedAsync("event", "-wait", "config", "1");
        }

        await SendAsync("2");
        _agent.Kill();
        await StartAgentAsync();
        Task<string> waiting = _agent.SucceedAsync("event", "-wait", "-format=json", "config", "3");
        await TestHost.UntilAsync(
            async () => (await _agent.SucceedAsync("handlers", "-format=json"))
                .Contains("\"waiting\": 2", StringComparison.Ordinal),
            "the backlog");
        Assert.False(waiting.IsCompleted);

        await using TestHost second = await StartHostAsync(_handler);

        Assert.Contains(Command, await waiting, StringComparison.Ordinal);
        Assert.Equal(["1", "2", "3"], _handler.Texts);
    }

    [Theory]
    [InlineData("throw", 600_000, "bad configuration")]
    [InlineData("hold", 200, "not finished within")]
    public async Task An_exception_or_the_timeout_fails_the_wait_and_the_next_event_runs(
        string text, int timeout, string failure)
    {
        await StartAgentAsync();
        _options.Timeout = TimeSpan.FromMilliseconds(timeout);
        await using TestHost host = await StartHostAsync(_handler);

        (int code, string output) = await _agent.RunAsync("event", "-wait", "config", text);
        Assert.NotEqual(0, code);
        Assert.Contains(failure, output, StringComparison.Ordinal);
        await SendAsync("next");

        await TestHost.UntilAsync(() => _handler.Texts.Contains("next"), "the next event");
    }

    [Theory]
    [InlineData("KILL")]
    [InlineData("TERM")]
    public async Task A_run_outlasts_a_restart_of_the_agent_and_is_not_repeated(string signal)
    {
        await StartAgentAsync();
        await using TestHost host = await StartHostAsync(_handler);
        await SendAsync("hold");
        await TestHost.UntilAsync(() => !_handler.Texts.IsEmpty, "the run");

        _agent.Signal(signal);
        await _agent.WaitForExitAsync();
        await StartAgentAsync();
        _handler.Release.SetResult();
        await _agent.SucceedAsync("event", "-wait", "config", "next");

        Assert.Equal(["hold", "next"], _handler.Texts);
    }

    [Fact]
    public async Task At_its_timeout_a_stop_gives_the_running_event_to_the_next_start()
    {
        await StartAgentAsync();
        await using (TestHost first = await StartHostAsync(_handler))
        {
            await SendAsync("hold", "2");
            await TestHost.UntilAsync(() => !_handler.Texts.IsEmpty, "the run");
            await first.Host.StopAsync(new CancellationToken(canceled: true));
        }

        await using TestHost second = await StartHostAsync(_handler);
        _handler.Release.SetResult();
        await TestHost.UntilAsync(() => _handler.Texts.Contains("2"), "the backlog");

        Assert.Equal(["hold", "hold", "2"], _handler.Texts);
    }

    [Fact]
    public async Task The_retries_and_the_timeout_of_the_agent_do_not_apply()
    {
        await File.WriteAllTextAsync(_agent.Folder + "/serf.json", """{"handler_retries": 10000}""");
        await StartAgentAsync($"-config-file={_agent.Folder}/serf.json", "-handler-timeout=1ms");
        await using TestHost host = await StartHostAsync(_handler);

        await SendAsync("throw", "hold");
        await TestHost.UntilAsync(() => _handler.Texts.Contains("hold"), "the second event");
        (_, string output) = await _agent.RunAsync("event", "-wait=5s", "-coalesce=false", "config", "next");

        Assert.Contains($"a: not finished ({Command})", output, StringComparison.Ordinal);
        Assert.Equal(["throw", "hold"], _handler.Texts);
    }

    [Fact]
    public async Task The_age_limit_of_the_agent_does_not_apply()
    {
        await File.WriteAllTextAsync(_agent.Folder + "/serf.json", """{"handler_max_age": "1ms"}""");
        await StartAgentAsync($"-config-file={_agent.Folder}/serf.json");
        await (await StartHostAsync(_handler)).DisposeAsync();
        await SendAsync("1", "2");

        await using TestHost host = await StartHostAsync(_handler);

        await TestHost.UntilAsync(() => _handler.Texts.Contains("2"), "the backlog");
        Assert.Equal(["1", "2"], _handler.Texts);
    }

    [Fact]
    public async Task A_slow_event_does_not_hold_back_the_result_of_an_earlier_one()
    {
        await StartAgentAsync();
        await (await StartHostAsync(_handler)).DisposeAsync();
        await SendAsync("1", "2");
        Task waiting = _agent.SucceedAsync("event", "-wait", "-coalesce=false", "config", "3");
        await TestHost.UntilAsync(
            async () => (await _agent.SucceedAsync("handlers", "-format=json"))
                .Contains("\"waiting\": 3", StringComparison.Ordinal),
            "the backlog");
        await SendAsync("hold");

        await using TestHost host = await StartHostAsync(_handler);

        await waiting;
        _handler.Release.SetResult();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_renamed_handler_gets_a_gap_and_its_former_name_is_not_waited_for(bool overlaps)
    {
        await StartAgentAsync();
        TestHost first = await StartHostAsync(new Handler());
        await (overlaps ? default : first.DisposeAsync());
        _options.Name = "Renamed";

        await using TestHost second = await StartHostAsync(_handler);
        await (overlaps ? first.DisposeAsync() : default);

        string output = await _agent.SucceedAsync("event", "-wait", "-format=json", "config", "1");
        Assert.Contains("app test/Renamed", output, StringComparison.Ordinal);
        Assert.Equal(["gap", "1"], _handler.Texts);
    }

    [Fact]
    public async Task A_new_process_gets_the_kept_event_but_a_script_and_a_reconnected_process_do_not()
    {
        string script = $"-event-handler=user:config=cat >>{_agent.Folder}/runs";
        await StartAgentAsync(script);
        await using (TestHost first = await StartHostAsync(new Handler()))
        {
            await _agent.SucceedAsync("event", "-keep", "config", "v1");
        }

        await using TestHost second = await StartHostAsync(_handler);
        await TestHost.UntilAsync(() => !_handler.Texts.IsEmpty, "the kept event");
        await _agent.SucceedAsync("event", "-keep", "config", "v1");
        _agent.Kill();
        await StartAgentAsync(script);
        await _agent.SucceedAsync("event", "-keep", "config", "v1");

        Assert.Equal(["v1"], _handler.Texts);
        Assert.Equal(["v1"], await File.ReadAllLinesAsync(_agent.Folder + "/runs"));
    }

    [Fact]
    public async Task A_handler_that_cancels_itself_at_the_stop_gives_its_event_to_the_next_start()
    {
        await StartAgentAsync();
        await using (TestHost first = await StartHostAsync(_handler))
        {
            first.Get<IHostApplicationLifetime>().ApplicationStopping.Register(() => _handler.Release.SetCanceled());
            await SendAsync("hold");
            await TestHost.UntilAsync(() => !_handler.Texts.IsEmpty, "the run");
        }

        Handler next = new();
        next.Release.SetResult();
        await using TestHost second = await StartHostAsync(next);

        await TestHost.UntilAsync(() => next.Texts.Contains("hold"), "the second run");
    }

    [Fact]
    public async Task Each_instance_gets_each_event_and_one_that_has_left_is_not_waited_for()
    {
        await StartAgentAsync();
        Handler other = new();
        await using TestHost first = await StartHostAsync(_handler);
        await using TestHost second = await StartHostAsync(other);
        await _agent.SucceedAsync("event", "-wait", "config", "1");

        await first.Host.StopAsync();
        await _agent.SucceedAsync("event", "-wait", "config", "2");

        Assert.Equal(["1"], _handler.Texts);
        Assert.Equal(["gap", "1", "2"], other.Texts);
    }

    [Fact]
    public async Task A_skip_removes_an_absent_handler_which_returns_with_a_gap()
    {
        await StartAgentAsync();
        await (await StartHostAsync(_handler)).DisposeAsync();
        await SendAsync("skipped");

        await _agent.SucceedAsync("handlers", "-skip=" + Command);

        await TestHost.UntilAsync(
            async () => !(await _agent.SucceedAsync("handlers")).Contains(Command, StringComparison.Ordinal),
            "the removal");
        await using TestHost host = await StartHostAsync(_handler);
        await _agent.SucceedAsync("event", "-wait", "config", "next");
        Assert.Equal(["gap", "next"], _handler.Texts);
    }

    [Fact]
    public async Task It_gets_the_file_of_an_event_and_a_gap_from_an_agent_that_has_lost_its_store()
    {
        await StartAgentAsync();
        await using TestHost host = await StartHostAsync(_handler);
        await File.WriteAllTextAsync(_agent.Folder + "/settings", "content");
        await _agent.SucceedAsync("event", "-wait", $"-file={_agent.Folder}/settings", "config");

        _agent.Kill();
        Directory.Delete(_agent.Folder + "/store", recursive: true);
        await StartAgentAsync();

        await TestHost.UntilAsync(() => _handler.Texts.Count == 2, "the gap");
        Assert.Equal(["content", "gap"], _handler.Texts);
    }

    [Fact]
    public async Task An_agent_that_skips_the_new_key_streams_the_events_and_creates_no_queue()
    {
        await StartAgentAsync();
        using RpcRelay relay = new(_agent.RpcAddress) { HiddenRequestKey = "Events" };
        await using TestHost host = await StartHostAsync(_handler, relay.Address);

        await SendAsync("1");

        await TestHost.UntilAsync(() => _handler.Texts.Contains("1"), "the event");
        await TestHost.UntilAsync(
            () => host.Lines.Any(static line => line.Text.EndsWith("it is too old", StringComparison.Ordinal)),
            "the log");
        Assert.DoesNotContain("config", await _agent.SucceedAsync("queue"), StringComparison.Ordinal);
        Assert.DoesNotContain(Command, await _agent.SucceedAsync("handlers"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task HashiCorp_Serf_streams_the_events()
    {
        using AgentProcess peer = new(AgentProcess.Peer, "peer");
        await peer.StartAsync();
        await using TestHost host = await StartHostAsync(_handler, peer.RpcAddress);

        await host.Cluster.PublishAsync("config", "1");

        await TestHost.UntilAsync(() => _handler.Texts.Contains("1"), "the event");
    }

    private Task StartAgentAsync(params string[] flags) =>
        _agent.StartAsync([$"-event-store={_agent.Folder}/store", .. flags]);

    private async Task SendAsync(params string[] texts)
    {
        foreach (string text in texts)
        {
            await _agent.SucceedAsync("event", "-coalesce=false", "config", text);
        }
    }

    private Task<TestHost> StartHostAsync(Handler handler, string? address = null) => TestHost.StartAsync(
        "app",
        serf =>
        {
            serf.Services.AddSingleton(handler);
            serf.AddEventHandler<Handler>("config", _options);
        },
        "Agent=" + (address ?? _agent.RpcAddress));
}
