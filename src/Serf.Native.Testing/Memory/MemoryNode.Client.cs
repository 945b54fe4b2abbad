using System;
using System.Threading;
using System.Threading.Tasks;
using Serf.Jobs.Rpc;
using Serf.Native.Client;
using Serf.Native.Front;

namespace Serf.Native.Memory;

// For jobs and hosted handlers, the node is a client of its machine's agent. It connects at the first such call.
internal sealed partial class MemoryNode : IJobBackend
{
    private readonly Lock _clientLock = new();

    // The application sees the members and events of the node, and not those of the agent.
    private readonly ClusterFeed _clientFeed = new(new ClusterHooks());
    private Task<AgentClient>? _client;

    public string? HandlerRefusal =>
        _client is { IsCompletedSuccessfully: true } client ? client.Result.HandlerRefusal : null;

    public async ValueTask<JobReceipt> SendJobAsync(OutgoingJob outgoing, CancellationToken cancel) =>
        await (await ClientAsync(cancel).ConfigureAwait(false)).SendJobAsync(outgoing, cancel).ConfigureAwait(false);

    public async ValueTask<JobResult> WaitForJobAsync(string id, CancellationToken cancel) =>
        await (await ClientAsync(cancel).ConfigureAwait(false)).WaitForJobAsync(id, cancel).ConfigureAwait(false);

    public async ValueTask<bool> CancelJobAsync(string id, CancellationToken cancel) =>
        await (await ClientAsync(cancel).ConfigureAwait(false)).CancelJobAsync(id, cancel).ConfigureAwait(false);

    public async ValueTask<bool> RetryJobAsync(string id, CancellationToken cancel) =>
        await (await ClientAsync(cancel).ConfigureAwait(false)).RetryJobAsync(id, cancel).ConfigureAwait(false);

    public async ValueTask<IJobWorker> HandleJobsAsync(
        WorkRequest work, Func<ClusterJob, CancellationToken, ValueTask> handler, ClusterFeed feed,
        CancellationToken cancel) =>
        await (await ClientAsync(cancel).ConfigureAwait(false)).HandleJobsAsync(work, handler, feed, cancel)
            .ConfigureAwait(false);

    public override async ValueTask ListenAsync(CancellationToken cancel)
    {
        string[] handled =
            [.. _feed!.Queues.ToArray().Where(static one => one.IsHandling).Select(static one => one.Name ?? "")];
        if (handled.Length > 0)
        {
            _world.Post(() => _world.Agents.HandledNames.UnionWith(handled));
            await (await ClientAsync(cancel).ConfigureAwait(false)).ListenAsync(cancel).ConfigureAwait(false);
        }

        await base.ListenAsync(cancel).ConfigureAwait(false);
    }

    protected override void OnPublished(OutgoingEvent outgoing, Action<Exception?> end) =>
        _world.Agents.Publish(Host.Machine, outgoing, end);

    private Task<AgentClient> ClientAsync(CancellationToken cancel)
    {
        lock (_clientLock)
        {
            return (_client ??= ConnectAsync()).WaitAsync(cancel);
        }
    }

    private async Task<AgentClient> ConnectAsync()
    {
        _feed!.Stopping.Register(() => _clientFeed.TryStop(null));
        await _world.Agents.StartAsync().ConfigureAwait(false);
        AgentClient client = new(new()
        {
            Agent = new(Host.Machine.Name, () => _world.Agents.Connect(Host.Machine)),
            Signer = Signer,
            HandlerFeed = _feed,
            Time = _world.Time.Awaited,
            Timeout = TimeSpan.FromDays(1),
        });
        await client.StartAsync(_clientFeed, _clientFeed.Stopping).ConfigureAwait(false);
        return client;
    }

    private async Task CloseClientAsync()
    {
        Task<AgentClient>? opening;
        lock (_clientLock)
        {
            opening = _client;
        }

        if (opening is null)
        {
            return;
        }

        await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (opening.IsCompletedSuccessfully)
        {
            await opening.Result.DisposeAsync().ConfigureAwait(false);
        }
    }
}
