using System;
using System.Threading;
using System.Threading.Tasks;
using Serf.Primitives.Diagnostics;

namespace Serf.Native.Front;

/// <summary>Runs the handler of one query name on the thread pool. Any thread.</summary>
/// <param name="remove">Stops the deliveries to it.</param>
internal sealed class QueryAnswerer(
    string name, Func<ClusterQuery, CancellationToken, ValueTask<ReadOnlyMemory<byte>>> handler, ClusterFeed feed,
    Func<QueryAnswerer, ValueTask> remove)
    : IAsyncDisposable
{
    /// <summary>Runs at one time. Further queries fail.</summary>
    public const int RunCountMax = 1024;

    private int _runCount;

    public string Name => name;

    public int RunCount => Volatile.Read(ref _runCount);

    public void Ask(ClusterQuery query, TimeSpan timeout, Action<QueryAnswer> answered)
    {
        if (Interlocked.Increment(ref _runCount) > RunCountMax)
        {
            Interlocked.Decrement(ref _runCount);
            answered(new QueryAnswer([], "too many queries wait for the handler"));
            return;
        }

        ThreadPool.UnsafeQueueUserWorkItem(state => _ = RunAsync(query, timeout, answered), null);
    }

    public ValueTask DisposeAsync() => remove(this);

    private async Task RunAsync(ClusterQuery query, TimeSpan timeout, Action<QueryAnswer> answered)
    {
        // A peer chooses the timeout.
        timeout = new TimeSpan(Math.Clamp(timeout.Ticks, 0, CallArguments.QueryTimeoutMax.Ticks));
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(feed.Stopping);
        try
        {
            using ITimer timer = feed.Time.CreateTimer(Expire, stop, timeout, Timeout.InfiniteTimeSpan);
            answered(new QueryAnswer((await handler(query, stop.Token).ConfigureAwait(false)).ToArray(), null));
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            answered(new QueryAnswer([], "the handler was canceled"));
        }
        catch (Exception exception)
        {
            feed.Log.Write(LogLevel.Err, $"serf: The handler of query '{name}' failed", exception);
            answered(new QueryAnswer([], ClusterErrors.Describe(exception)));
        }
        finally
        {
            Interlocked.Decrement(ref _runCount);
        }
    }

    // An exception in a timer would end the process.
    private void Expire(object? stop)
    {
        try
        {
            ((CancellationTokenSource)stop!).Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The handler has just ended.
        }
        catch (AggregateException exception)
        {
            feed.Log.Write(LogLevel.Err, $"serf: Canceling the handler of query '{name}' failed", exception);
        }
    }
}
