using System;
using System.IO;
using System.Threading;
using System.Threading.Channels;
using System.Threading.Tasks;
using Serf.Jobs.Rpc;
using Serf.Native;
using Serf.Native.Client;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>The agent's side of batches, with a client that has no clock.</summary>
[Trait("Category", "Long")]
public sealed class EventBatchTests : IAsyncDisposable
{
    private readonly AgentFixture _fixture = new(AgentProcess.Ours);
    private readonly Channel<WorkRecord> _records = Channel.CreateUnbounded<WorkRecord>();
    private readonly AgentProcess _agent;
    private AgentConnection _connection = null!;
    private ulong _sequence;
    private int _run;

    public EventBatchTests() => _agent = _fixture.NewAgent("a");

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task The_outcome_is_that_of_the_event_after_the_passed_ones_and_the_rest_comes_again()
    {
        Assert.Equal("12345", await StartAsync());

        Assert.NotEmpty(await FinishAsync(passedCount: 5));
        Assert.NotEmpty(await FinishAsync(passedCount: 0, continues: true));
        Assert.Empty(await FinishAsync(passedCount: 1, continues: true));
        Assert.NotEmpty(await FinishAsync(passedCount: 4));
        Assert.Empty(await FinishAsync(passedCount: 1, failure: "bad"));

        Assert.Equal("45", await NextAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task After_a_crash_the_unreported_events_come_singly(bool isOfAgent)
    {
        await StartAsync();
        await FinishAsync(passedCount: 2, continues: true);

        // The handler thread answers this after it has saved the progress.
        await _agent.RunAsync("handlers", "-skip=none");
        if (isOfAgent)
        {
            _agent.Kill();
            await StartAgentAsync();
        }

        _connection.Close();
        await ConnectAsync();

        Assert.Equal("3", await NextAsync());
        await FinishAsync(passedCount: 0);
        Assert.Equal("4", await NextAsync());
    }

    [Fact]
    public async Task The_age_limit_of_the_agent_does_not_split_a_batch() =>
        Assert.Equal("12345", await StartAsync(settings: """{"handler_max_age": "1us"}"""));

    [Fact]
    public async Task A_skip_during_a_batch_is_followed_by_a_gap()
    {
        await StartAsync();

        await _agent.SucceedAsync("handlers", "-skip=app raw");
        await FinishAsync(passedCount: 2, continues: true);
        await FinishAsync(passedCount: 1);

        Assert.Equal(WorkRecord.Gap, await NextAsync());
    }

    [Fact]
    public async Task A_handler_without_the_version_is_refused()
    {
        await File.WriteAllTextAsync(_agent.Folder + "/serf.json", "{}");
        await StartAgentAsync();

        Assert.Contains("needs Version 2", await ConnectAsync(version: 0), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(1, false)]
    public void Only_a_batch_that_the_agent_repeats_is_hidden_from_the_handler(int attempt, bool isHidden)
    {
        HandledEvents handled = new();
        handled.Add("a");
        handled.Add("b");

        Assert.Equal(isHidden, handled.IsRepeated("a", attempt, isFirstOfConnection: true));
        Assert.Equal(isHidden, handled.IsRepeated("b", 1, isFirstOfConnection: false));
        Assert.False(handled.IsRepeated("c", 1, isFirstOfConnection: false));
    }

    private Task StartAgentAsync() =>
        _agent.StartAsync($"-event-store={_agent.Folder}/store", $"-config-file={_agent.Folder}/serf.json");

    /// <returns>The first record after five events have waited.</returns>
    private async Task<string> StartAsync(string settings = """{"handler_retries": 1}""")
    {
        await File.WriteAllTextAsync(_agent.Folder + "/serf.json", settings);
        await StartAgentAsync();
        await ConnectAsync();
        ISerfCluster sender = await _fixture.ConnectAsync(new() { Address = _agent.RpcAddress });
        await sender.PublishAsync("config", "0");
        await NextAsync();
        foreach (char digit in "12345")
        {
            await sender.PublishAsync("config", $"{digit}");
        }

        await FinishAsync(passedCount: 0);
        return await NextAsync();
    }

    /// <returns>The refusal; empty for none.</returns>
    private async Task<string> ConnectAsync(int version = WorkRequest.Version2)
    {
        _connection = await AgentSearch.Of(_agent.RpcAddress)
            .ConnectAsync("", TimeSpan.FromMinutes(1), CancellationToken.None);
        RpcResponse reply = await _connection.Call(
            RpcJobCommands.Work,
            new() { Events = "user:config", Handler = "raw", Instance = 1, Version = version },
            body => _records.Writer.TryWrite(AgentConnection.Read<WorkRecord>(body)));
        _sequence = reply.Sequence;
        return reply.Error;
    }

    /// <returns>The payloads of the next batch, or the type of another record.</returns>
    private async Task<string> NextAsync()
    {
        WorkRecord record = await _fixture.RunAsync(_records.Reader.ReadAsync().AsTask());
        _run = record.Run;
        return record.Kind == WorkRecord.Job
            ? (char)record.Payload![0] + string.Concat((record.Next ?? []).Select(static one => (char)one.Payload![0]))
            : record.Kind;
    }

    private async Task<string> FinishAsync(int passedCount, bool continues = false, string failure = "") =>
        (await _connection.Call(
            RpcJobCommands.FinishJob,
            new() { Run = _run, Failure = failure, Passed = new PassedEvent[passedCount], Continues = continues })).Error;
}
