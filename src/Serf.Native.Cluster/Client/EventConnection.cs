using System;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native.Front;
using Serf.Rpc.Protocol;

namespace Serf.Native.Client;

/// <summary>
/// Passes the events and gaps that arrive on one connection to a handler, and their results back to the agent, which
/// sends one at a time (<c>docs/protocol/rpc.md#event-handlers-of-applications</c>).
/// </summary>
/// <param name="earlier">The handler's last run on an earlier connection; null for none.</param>
internal sealed class EventConnection(AgentConnection connection, EventQueue queue, EventConnection.Run? earlier)
{
    // How long a stopping application waits for a canceled handler, and for an agent that may hang.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly Run? _earlier = earlier;
    private volatile Run? _lastEvent = earlier;
    private volatile Run? _open;
    private ulong _sequence;

    public Task Closed => connection.Closed;

    /// <summary>The last run for an event, here or on an earlier connection.</summary>
    public Run? LastEvent => _lastEvent;

    /// <returns>Null, or why the agent has refused the handler.</returns>
    public async Task<string?> StartAsync(WorkRequest work, CancellationToken cancel)
    {
        RpcResponse reply =
            await connection.Call(RpcCommands.Work, work, Take).WaitAsync(cancel).ConfigureAwait(false);
        _sequence = reply.Sequence;
        return reply.Error.Length > 0 ? reply.Error : null;
    }

    /// <summary>Completes when the handler has finished the events that wait for it now.</summary>
    public async Task StopAsync()
    {
        Task asked = connection.Call(RpcCommands.Stop, new(_sequence));
        while (!asked.IsCompleted)
        {
            await asked.WaitAsync(_patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!asked.IsCompleted && _open is null)
            {
                connection.Close();
            }
        }

        await connection.Closed.ConfigureAwait(false);
    }

    /// <summary>Closes the connection. If the handler is canceled, its event goes back, and no crash counts.</summary>
    public async Task CloseAsync()
    {
        if (queue.IsCanceled)
        {
            if (_open is { } run)
            {
                await ((Task)run.Ended).WaitAsync(_patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                Finish(run, EventQueue.Stopped);
            }

            await ((Task)connection.Ping()).WaitAsync(_patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        connection.Close();
    }

    /// <inheritdoc cref="RecordReader"/>
    private bool Take(byte[] body)
    {
        WorkRecord record = AgentConnection.Read<WorkRecord>(body);
        switch (record.Kind)
        {
            case WorkRecord.Job:
                _lastEvent = Begin(record, new(record.Name.ToString(), record.Payload, Sender: null, IsGap: false)
                {
                    FilePath = string.IsNullOrEmpty(record.File) ? null : record.File,
                });
                break;
            case WorkRecord.Gap:
                Begin(record, new(queue.Name ?? "", default, Sender: null, IsGap: true));
                break;
            case WorkRecord.Cancel when _open is { } run && run.Number == record.Run:
                _ = run.Source.CancelAsync();
                break;
            case WorkRecord.End:
                connection.Close();
                break;
        }

        return true;
    }

    private Run Begin(WorkRecord record, ClusterEvent received)
    {
        // Without a timer, the source needs no disposal, which could overtake its cancellation.
        CancellationTokenSource source = new();
        bool isAgain = _lastEvent == _earlier && _earlier?.Id == record.Id && record.Attempt > 1;
        Run run = new(record.Run, record.Id, source, HandleAsync(received, isAgain, source.Token));
        lock (_lock)
        {
            _open = run;
        }

        _ = FinishAsync(run);
        return run;
    }

    // An agent that was lost during a run repeats the event, although the handler may have finished it.
    private async Task<string?> HandleAsync(ClusterEvent received, bool isAgain, CancellationToken cancel) =>
        isAgain && await _earlier!.Ended.ConfigureAwait(false) is null
            ? null
            : await queue.RunAsync(received, cancel).ConfigureAwait(false);

    private async Task FinishAsync(Run run) => Finish(run, await run.Ended.ConfigureAwait(false));

    private void Finish(Run run, string? failure)
    {
        lock (_lock)
        {
            if (_open == run)
            {
                _open = null;
                _ = connection.Call(
                    RpcCommands.FinishJob,
                    new() { Run = run.Number, Failure = failure ?? "", Releases = failure == EventQueue.Stopped });
            }
        }
    }

    /// <param name="Ended">Has null, or why the handler has failed.</param>
    internal sealed record Run(int Number, string Id, CancellationTokenSource Source, Task<string?> Ended);
}
