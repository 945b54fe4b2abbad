using System;
using System.Collections.Generic;
using System.Runtime.CompilerServices;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster.Handlers;
using Serf.Cluster.Queries;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Native.Front;

/// <summary>
/// The one implementation of <see cref="ISerfCluster"/>. It checks the calls, passes them to a backend, and ends them
/// when the node stops.
/// </summary>
/// <remarks>
/// It can be used before <see cref="StartAsync"/>, for dependency injection. Handlers then miss nothing, and the first
/// call runs <see cref="StartOnUse"/>.
/// </remarks>
internal sealed partial class ClusterFront(ClusterHooks hooks) : ISerfCluster
{
    // A blocked logger must not block disposal.
    private static readonly TimeSpan _flushTimeout = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource<IClusterBackend> _started =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private readonly TaskCompletionSource _startEnded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _disposed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _isStarting;
    private int _isDisposing;

    public ClusterFeed Feed { get; } = new(hooks);

    /// <summary>Null until the start has succeeded.</summary>
    public IClusterBackend? Backend => _started.Task.IsCompletedSuccessfully ? _started.Task.Result : null;

    /// <summary>Leads to <see cref="StartAsync"/>. It is called by each call that comes before the start.</summary>
    public Func<Task>? StartOnUse { get; set; }

    public string Name => Feed.Name;

    public ClusterState State => Feed.State;

    public Task Completion => Feed.Completion;

    public MemberList Members => Feed.Members;

    /// <summary>Starts the backend, once, and owns it. After an exception the front has stopped.</summary>
    public async Task StartAsync(IClusterBackend backend, CancellationToken cancel)
    {
        if (Interlocked.Exchange(ref _isStarting, 1) != 0)
        {
            throw new InvalidOperationException("The node was started before.");
        }

        try
        {
            ThrowIfStopped();
            using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, Feed.Stopping);
            stop.Token.ThrowIfCancellationRequested();
            await backend.StartAsync(Feed, stop.Token).ConfigureAwait(false);
            _started.SetResult(backend);
        }
        catch (Exception exception)
        {
            ClusterException failure = exception as ClusterException
                ?? new(ClusterError.NodeFailed, "The node did not start: " + exception.Message, exception);

            // The caller gets the exception, and decides whether to print it.
            Feed.Fail(failure, LogLevel.Debug);
            await backend.DisposeAsync().ConfigureAwait(false);
            throw;
        }
        finally
        {
            _startEnded.SetResult();
        }
    }

    public IAsyncEnumerable<MemberList> WatchMembersAsync(CancellationToken cancel = default)
    {
        ThrowIfStopped();
        return WatchAsync(cancel);
    }

    public async ValueTask<int> JoinAsync(IEnumerable<string> addresses, CancellationToken cancel = default)
    {
        List<string> all = CallArguments.Addresses(addresses);
        int count = 0;
        await CallAsync(
            all,
            async (backend, texts, stop) => count = await backend.JoinAsync(texts, stop).ConfigureAwait(false),
            cancel).ConfigureAwait(false);
        return count;
    }

    public ValueTask ForceLeaveAsync(string member, bool prune = false, CancellationToken cancel = default) =>
        CallAsync(
            CallArguments.Name(member), (backend, name, stop) => backend.ForceLeaveAsync(name, prune, stop), cancel);

    public ValueTask UpdateTagsAsync(
        IReadOnlyDictionary<string, string?> changes, CancellationToken cancel = default) =>
        UpdateTagsAsync(changes, held: null, cancel);

    /// <inheritdoc cref="IClusterBackend.HoldTagsAsync"/>
    public ValueTask UpdateTagsAsync(
        IReadOnlyDictionary<string, string?> changes, Dictionary<string, string>? held, CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(changes);
        Tags set = CallArguments.ToTags(changes.Where(static tag => tag.Value is not null)!);
        List<ByteString> delete =
            [.. changes.Where(static tag => tag.Value is null).Select(static tag => ByteString.FromText(tag.Key))];
        return CallAsync(
            held is null ? null : CallArguments.ToTags(held),
            (backend, parts, stop) => parts is null
                ? backend.UpdateTagsAsync(set, delete, stop)
                : backend.HoldTagsAsync(set, delete, parts, stop),
            cancel);
    }

    public ValueTask PublishAsync(
        string name, ReadOnlyMemory<byte> payload, PublishOptions? options = null,
        CancellationToken cancel = default) =>
        CallAsync(
            CallArguments.Event(name, payload, options),
            static (backend, outgoing, stop) => backend.PublishAsync(outgoing, stop),
            cancel);

    public async ValueTask<IEventSubscription> SubscribeAsync(string? name = null, CancellationToken cancel = default)
    {
        EventQueue queue = AddQueue(name, label: null);
        await ListenAsync(queue, cancel).ConfigureAwait(false);
        return queue;
    }

    /// <summary>
    /// Runs a handler for one event or gap at a time, on the thread pool. Its exceptions are logged. An embedded node,
    /// or an agent with an event store, reports its results to <c>serf event -wait</c>. Call
    /// <see cref="AnnounceHandlersAsync"/> after the last one.
    /// </summary>
    /// <param name="name">The name of the events; null for all.</param>
    /// <param name="label">The name of the handler in results and in the log.</param>
    /// <returns>Its disposal cancels a running handler, and waits for its end.</returns>
    public IAsyncDisposable AddHandler(
        string? name, string label, Func<ClusterEvent, CancellationToken, ValueTask> handler,
        HandlerOptions options = default)
    {
        EventQueue queue = AddQueue(name, label, options);
        queue.Handle(handler);
        return queue;
    }

    /// <summary>
    /// Tells the backend of all handlers together, because an agent takes a missing one for renamed. Before the start,
    /// this completes at once.
    /// </summary>
    public ValueTask AnnounceHandlersAsync() => ListenAsync(starts: false, default);

    public IAsyncEnumerable<QueryReply> QueryAsync(
        string name, ReadOnlyMemory<byte> payload = default, QueryOptions? options = null,
        CancellationToken cancel = default)
    {
        ThrowIfStopped();
        return ReadRepliesAsync(CallArguments.Query(name, payload, options), cancel);
    }

    public async ValueTask<IAsyncDisposable> AnswerAsync(
        string name, Func<ClusterQuery, CancellationToken, ValueTask<ReadOnlyMemory<byte>>> handler,
        CancellationToken cancel = default)
    {
        _ = CallArguments.QueryName(name);
        ArgumentNullException.ThrowIfNull(handler);
        ThrowIfStopped();
        QueryAnswerer answerer = new(name, handler, Feed, removed =>
        {
            Feed.Remove(removed);
            return ListenLessAsync();
        });
        Feed.Add(answerer);
        await ListenAsync(answerer, cancel).ConfigureAwait(false);
        return answerer;
    }

    public async ValueTask<bool> TryClaimAsync(
        string key, int voters, TimeSpan keep, CancellationToken cancel = default)
    {
        OnceParameters parameters = CallArguments.Claim(key, voters, keep);
        bool hasWon = false;
        await CallAsync(
            parameters,
            async (backend, claim, stop) => hasWon = await backend.TryClaimAsync(claim, stop).ConfigureAwait(false),
            cancel).ConfigureAwait(false);
        return hasWon;
    }

    public ValueTask ResetVotersAsync(CancellationToken cancel = default) =>
        CallAsync(0, static (backend, _, stop) => backend.ResetVotersAsync(stop), cancel);

    /// <summary>Lets the handlers finish the events that they have, and gives them no more.</summary>
    public Task DrainAsync()
    {
        Task drained = Task.WhenAll(Feed.Queues.ToArray()
            .Where(static queue => queue.Label is not null).Select(static queue => queue.DrainAsync()));

        // Later events must not count as handled. An agent that hangs must not delay the stop.
        _ = ListenLessAsync().AsTask();
        return drained;
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposing, 1) != 0)
        {
            await _disposed.Task.ConfigureAwait(false);
            return;
        }

        try
        {
            Feed.TryStop(null);
            await (Volatile.Read(ref _isStarting) == 0 ? Task.CompletedTask : _startEnded.Task).ConfigureAwait(false);
            if (Backend is { } backend)
            {
                await backend.DisposeAsync().ConfigureAwait(false);
            }

            Array.ForEach(Feed.Queues.ToArray(), static queue => queue.LogUnhandled());
            await Feed.Log.FlushAsync().WaitAsync(_flushTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            Feed.Complete();
            _disposed.SetResult();
        }
    }

    private void ThrowIfStopped()
    {
        if (State == ClusterState.Stopped)
        {
            throw StopError();
        }
    }

    private Exception StopError() => Volatile.Read(ref _isDisposing) == 0 && Feed.Failure is { } failure
        ? new ClusterException(failure.Error, failure.Message, failure.InnerException)
        : new ObjectDisposedException(nameof(ISerfCluster));

    private async ValueTask CallAsync<T>(
        T argument, Func<IClusterBackend, T, CancellationToken, ValueTask> call, CancellationToken cancel)
    {
        ThrowIfStopped();
        cancel.ThrowIfCancellationRequested();
        using CancellationTokenSource? both =
            cancel.CanBeCanceled ? CancellationTokenSource.CreateLinkedTokenSource(cancel, Feed.Stopping) : null;
        CancellationToken stop = both?.Token ?? Feed.Stopping;
        try
        {
            IClusterBackend backend = Backend ?? await StartedAsync(stop).ConfigureAwait(false);
            await call(backend, argument, stop).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancel.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancel);
        }
        catch (Exception exception)
            when (State == ClusterState.Stopped && exception is OperationCanceledException or ClusterException)
        {
            throw StopError();
        }
    }

    private async Task<IClusterBackend> StartedAsync(CancellationToken cancel)
    {
        await (StartOnUse?.Invoke() ?? Task.CompletedTask).WaitAsync(cancel).ConfigureAwait(false);
        return await _started.Task.WaitAsync(cancel).ConfigureAwait(false);
    }

    private EventQueue AddQueue(string? name, string? label, HandlerOptions options = default)
    {
        _ = name is null ? default : CallArguments.Name(name);
        ThrowIfStopped();
        EventQueue queue = new(name, label, Feed, removed =>
        {
            Feed.Remove(removed);
            return ListenLessAsync();
        })
        {
            Options = options,
        };
        Feed.Add(queue);
        return queue;
    }

    // A backend that starts later reads the interests itself.
    private ValueTask ListenAsync(bool starts, CancellationToken cancel) =>
        !starts && Volatile.Read(ref _isStarting) == 0
            ? default
            : CallAsync(0, static (backend, _, stop) => backend.ListenAsync(stop), cancel);

    private async ValueTask ListenAsync(IAsyncDisposable added, CancellationToken cancel)
    {
        try
        {
            cancel.ThrowIfCancellationRequested();
            await ListenAsync(starts: true, cancel).ConfigureAwait(false);
        }
        catch (Exception)
        {
            await added.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async ValueTask ListenLessAsync()
    {
        try
        {
            await ListenAsync(starts: false, default).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is ClusterException or ObjectDisposedException)
        {
            // The feed drops what nobody listens for.
        }
    }

    private async IAsyncEnumerable<MemberList> WatchAsync([EnumeratorCancellation] CancellationToken cancel)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancel, Feed.Stopping);
        Task changed = StartedAsync(stop.Token);
        while (true)
        {
            await changed.WaitAsync(stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await (changed.IsFaulted ? changed : Task.CompletedTask).ConfigureAwait(false);
            cancel.ThrowIfCancellationRequested();
            if (State == ClusterState.Stopped)
            {
                break;
            }

            MemberList members = Members;
            changed = members.Replaced;
            yield return members;
        }

        if (Feed.Failure is not null)
        {
            throw StopError();
        }
    }

    private async IAsyncEnumerable<QueryReply> ReadRepliesAsync(
        QueryParameters query, [EnumeratorCancellation] CancellationToken cancel)
    {
        using CancellationTokenSource abandon = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        ReplyCollector collector = new();
        Task asking = AskAsync(query, collector, abandon.Token);
        try
        {
            while (await collector.Replies.WaitToReadAsync(cancel).ConfigureAwait(false))
            {
                while (collector.Replies.TryRead(out QueryReply? reply))
                {
                    yield return reply;
                }
            }
        }
        finally
        {
            await abandon.CancelAsync().ConfigureAwait(false);
            await asking.ConfigureAwait(false);
        }
    }

    private async Task AskAsync(QueryParameters parameters, ReplyCollector collector, CancellationToken cancel)
    {
        try
        {
            await CallAsync(
                parameters, (backend, query, stop) => backend.QueryAsync(query, collector.Add, stop), cancel)
                .ConfigureAwait(false);
            collector.End(null);
        }
        catch (Exception exception)
        {
            collector.End(exception);
        }
    }
}
