using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native.Front;

namespace Serf.Native.Client;

/// <summary>Tells each session what the application listens for: first its event handlers, then the streams.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle")]
internal sealed class AgentListeners(AgentLink link, ClusterFeed feed)
{
    private readonly SemaphoreSlim _turn = new(1);
    private readonly List<AgentHandler> _handlers = [];

    /// <exception cref="ClusterException">The session has ended, or the agent has refused a stream.</exception>
    public async Task UpdateAsync(AgentSession session)
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            await UpdateHandlersAsync(session).ConfigureAwait(false);
            await session.Streams.UpdateAsync().ConfigureAwait(false);

            // Only now, so that whatever the application reloads at the gap is followed by all later events.
            foreach (AgentHandler handler in _handlers.FindAll(static one => one.HasGap))
            {
                handler.HasGap = false;
                handler.Queue.AddGap();
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Closes the connections of the handlers, after the end of their session.</summary>
    public async Task CloseAsync()
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            await Task.WhenAll(_handlers.Select(static handler => handler.CloseAsync())).ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task UpdateHandlersAsync(AgentSession session)
    {
        List<EventQueue> queues = [.. feed.Queues.ToArray().Where(static queue => queue.Label is not null)];
        foreach (AgentHandler removed in _handlers.FindAll(handler => !queues.Contains(handler.Queue)))
        {
            _handlers.Remove(removed);
            await removed.CloseAsync().ConfigureAwait(false);
        }

        queues.RemoveAll(queue => _handlers.Exists(handler => handler.Queue == queue));
        _handlers.AddRange(queues.Select(queue => new AgentHandler(queue, link, feed)));
        try
        {
            session.Ended.ThrowIfCancellationRequested();
            foreach (AgentHandler handler in _handlers)
            {
                await handler.RegisterAsync(session).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException)
        {
            throw AgentErrors.Unreachable((await session.Connection.Closed.ConfigureAwait(false)).Message);
        }
        catch (ClusterException)
        {
            session.Connection.Close();
            throw;
        }
    }
}
