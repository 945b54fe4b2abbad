using System;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using System.Threading.Tasks;
using Serf.Jobs.Rpc;
using Serf.Native.Front;
using Serf.Primitives.Diagnostics;

namespace Serf.Native.Client;

/// <summary>Keeps a handler for jobs registered, over the agent's restarts, until it is stopped.</summary>
/// <param name="workers">Has this worker until it ends, with the reason while the agent refuses it.</param>
[SuppressMessage("Design", "CA1001", Justification = "The token sources have no timer, and runs may still use them")]
internal sealed class JobWorker(
    AgentLink link, WorkRequest work, Func<ClusterJob, CancellationToken, ValueTask> handler, ClusterFeed feed,
    ConcurrentDictionary<JobWorker, string?> workers) : IJobWorker
{
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(250);

    // How long canceled handlers have to end, before their jobs go to other workers.
    private static readonly TimeSpan _cancelTimeout = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stopping = new();
    private readonly CancellationTokenSource _canceled = new();
    private Task _completion = Task.CompletedTask;

    /// <summary>Registers the handler. If the agent is unreachable, that happens later.</summary>
    /// <exception cref="ClusterException">The agent has refused the handler.</exception>
    public async Task StartAsync(CancellationToken cancel)
    {
        JobConnection? first = null;
        try
        {
            first = await OpenAsync(cancel).ConfigureAwait(false);
        }
        catch (ClusterException exception) when (exception.Error == ClusterError.AgentUnreachable)
        {
            // The link logs that.
        }

        workers[this] = null;
        _completion = KeepAsync(first);
    }

    public async Task StopAsync(CancellationToken limit)
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _completion.WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_completion.IsCompleted)
        {
            _ = _canceled.CancelAsync();
            await _completion.ConfigureAwait(false);
        }
    }

    public ValueTask DisposeAsync() => new(StopAsync(CancellationToken.None));

    private async Task<JobConnection> OpenAsync(CancellationToken cancel)
    {
        if (!link.Session.IsNative)
        {
            throw new ClusterException(
                ClusterError.Unsupported, "The agent is HashiCorp Serf, which has no work queues.");
        }

        // It would skip options such as the backoff.
        if (link.Session.Release is { IsKnown: true, IsSupported: false })
        {
            throw ClusterErrors.OldAgent();
        }

        AgentConnection connection = await link.ConnectAsync(cancel).ConfigureAwait(false);
        connection.WatchAgent(link.Timeout);
        JobConnection jobs = new(connection, work, handler, feed, _stopping.Token);
        await jobs.StartAsync(cancel).ConfigureAwait(false);
        return jobs;
    }

    private async Task KeepAsync(JobConnection? first)
    {
        using CancellationTokenSource stop =
            CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token, feed.Stopping);
        using CancellationTokenSource cut =
            CancellationTokenSource.CreateLinkedTokenSource(_canceled.Token, feed.Stopping);
        for (; (first ?? await ReopenAsync(stop.Token).ConfigureAwait(false)) is { } current; first = null)
        {
            // After a lost connection too, the old runs end first, so that the concurrency holds.
            await current.Ended.WaitAsync(stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            current.Stop();
            await current.Ended.WaitAsync(cut.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!current.Ended.IsCompleted)
            {
                current.GiveBack("the handler has no more time");
                await current.Ended.WaitAsync(_cancelTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                current.Release();

                // An agent that hangs must not hold a host long after its shutdown timeout.
                TimeSpan patience = _canceled.IsCancellationRequested ? _cancelTimeout : link.Timeout;
                await current.Ended.WaitAsync(patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            current.Close();
        }

        workers.TryRemove(this, out _);
    }

    /// <returns>Null if the worker has stopped.</returns>
    private async Task<JobConnection?> ReopenAsync(CancellationToken stop)
    {
        for (string logged = ""; ;)
        {
            try
            {
                await Task.Delay(logged.Length == 0 ? _pause : 8 * _pause, stop).ConfigureAwait(false);
                JobConnection opened = await OpenAsync(stop).ConfigureAwait(false);
                workers[this] = null;
                feed.Log.Write(LogLevel.Info, $"serf: Taking jobs of '{work.Name}'");
                return opened;
            }
            catch (OperationCanceledException)
            {
                return null;
            }
            catch (ClusterException exception)
            {
                if (exception.Error != ClusterError.AgentUnreachable && exception.Message != logged)
                {
                    logged = exception.Message;
                    string refusal = workers[this] = $"Cannot take jobs of '{work.Name}': {logged}";
                    feed.Log.Write(LogLevel.Err, $"serf: {refusal}");
                }
            }
        }
    }
}
