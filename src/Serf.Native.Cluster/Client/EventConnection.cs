using System;
using System.Threading;
using System.Threading.Tasks;
using Serf.Jobs.Rpc;
using Serf.Native.Front;
using Serf.Rpc.Protocol;

namespace Serf.Native.Client;

/// <summary>
/// Passes the events and gaps that arrive on one connection to a handler, and their results back to the agent, which
/// sends one batch at a time (<c>docs/protocol/rpc.md#event-handlers-of-applications</c>).
/// </summary>
/// <param name="earlier">The <see cref="Idle"/> of the handler's last connection.</param>
internal sealed class EventConnection(AgentConnection connection, EventQueue queue, HandledEvents handled, Task earlier)
{
    // How long a stopping application waits for a canceled handler, and for an agent that may hang.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(1);

    private volatile EventBatch? _batch;
    private ulong _sequence;

    public Task Closed => connection.Closed;

    /// <summary>Completes when the handler has returned from its last batch, here or on an earlier connection.
    /// </summary>
    public Task Idle => _batch?.Ended ?? earlier;

    /// <returns>Null, or why the agent has refused the handler.</returns>
    public async Task<string?> StartAsync(WorkRequest work, CancellationToken cancel)
    {
        RpcResponse reply =
            await connection.Call(RpcJobCommands.Work, work, Take).WaitAsync(cancel).ConfigureAwait(false);
        _sequence = reply.Sequence;
        return reply.Error.Length > 0 ? reply.Error : null;
    }

    /// <summary>Completes when the agent has no more events for a stopping handler.</summary>
    public async Task StopAsync()
    {
        Task asked = connection.Call(RpcCommands.Stop, new(_sequence));
        _batch?.Cut();
        while (!asked.IsCompleted)
        {
            await asked.WaitAsync(_patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!asked.IsCompleted && Idle.IsCompleted)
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
            if (_batch is { } batch)
            {
                await batch.Ended.WaitAsync(_patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                batch.Answer(EventQueue.Stopped);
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
            case WorkRecord.Job or WorkRecord.Gap:
                Task? before = _batch is null ? earlier : null;
                _batch = new(connection, queue, record, handled);
                _ = _batch.BeginAsync(before);
                break;
            case WorkRecord.Cancel when _batch is { } batch && batch.Number == record.Run:
                batch.Cancel();
                break;
            case WorkRecord.End:
                connection.Close();
                break;
        }

        return true;
    }
}
