using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Channels;
using System.Threading.Tasks;
using Serf.Cluster.Handlers;
using Serf.Primitives.Diagnostics;

namespace Serf.Native.Front;

/// <summary>The bounded buffer of one subscription or event handler. Any thread.</summary>
/// <param name="name">The name of its events; null for all.</param>
/// <param name="label">The name of the handler in results; null for a subscription.</param>
/// <param name="remove">Stops the deliveries to it.</param>
internal sealed class EventQueue(string? name, string? label, ClusterFeed feed, Func<EventQueue, ValueTask> remove)
    : IEventSubscription
{
    public const int CountMax = 16_384;
    public const int SizeMax = 8 * 1024 * 1024;

    /// <summary>The failure of a run that was canceled by a stop, or has not begun because of it.</summary>
    public const string Stopped = "the handler was stopped";

    private readonly Channel<Item> _items = Channel.CreateUnbounded<Item>();
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _disposed = new();
    private int _count;
    private int _size;
    private int _unfinishedCount;

    // Events that have come for the handler, and for which it has not run to its end. Dropped ones do not count.
    private int _unhandledCount;
    private bool _endsWithGap;
    private volatile bool _isClosed;
    private volatile IEventSource? _source;

    // Stays set until the buffer is half empty. Otherwise a reader at the limit would get a gap after each event.
    private bool _isDropping;
    private Task _handling = Task.CompletedTask;

    public string? Name => name;

    public string? Label => label;

    /// <summary>The label, with a number if another handler of the same events has it too.</summary>
    public string ResultName { get; set; } = label ?? "";

    /// <summary>The retries and the timeout of a handler; null for none.</summary>
    public HandlerOptions Options { get; init; }

    /// <summary>Null while the feed has the events for it.</summary>
    public IEventSource? Source
    {
        get => _source;
        set => _source = value;
    }

    /// <summary>The handler has no more time for its events.</summary>
    public bool IsCanceled => _disposed.IsCancellationRequested || feed.Stopping.IsCancellationRequested;

    /// <summary>It is a handler, and takes further events.</summary>
    public bool IsHandling => label is not null && !_isClosed;

    /// <summary>The handler runs, or has events to run for.</summary>
    public bool IsBusy => label is not null && Volatile.Read(ref _unfinishedCount) > 0 && !_handling.IsCompleted;

    /// <summary>How full the buffer is, from 0 to 1.</summary>
    public double UsedShare =>
        Math.Max((double)Volatile.Read(ref _count) / CountMax, (double)Volatile.Read(ref _size) / SizeMax);

    public bool Takes(string eventName) => name is null || name == eventName;

    /// <param name="ended">For a handler: called once on any thread, perhaps before this returns.</param>
    /// <param name="cancel">Only from an agent, which applies the <see cref="Options"/> itself.</param>
    public void Add(ClusterEvent clusterEvent, Action<HandlerRun>? ended, CancellationToken cancel = default)
    {
        string failure = Stopped;
        lock (_lock)
        {
            bool wasDropping = _isDropping;
            int share = wasDropping ? 2 : 1;
            _isDropping = _count >= CountMax / share || _size + SizeOf(clusterEvent) > SizeMax / share;
            Interlocked.Add(ref _unhandledCount, label is null || _isDropping || clusterEvent.IsGap ? 0 : 1);
            if (_isDropping)
            {
                failure = "the event was dropped, because the handler is too slow";
                Drop(isFirst: !wasDropping);
            }
            else if (TryWrite(new Item(clusterEvent, ended, cancel)))
            {
                return;
            }
        }

        ended?.Invoke(new HandlerRun(this, failure, default));
    }

    public void AddGap()
    {
        lock (_lock)
        {
            if (!_endsWithGap)
            {
                TryWrite(new Item(new ClusterEvent(name ?? "", default, null, IsGap: true), null, default));
            }
        }
    }

    /// <summary>The reader gets what is buffered, and then the end or the error.</summary>
    public void Close(Exception? error)
    {
        _isClosed = true;
        _items.Writer.TryComplete(error);
    }

    public async IAsyncEnumerator<ClusterEvent> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        while (await _items.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
        {
            while (!cancellationToken.IsCancellationRequested && TryTake(out Item item))
            {
                yield return item.Event;
            }
        }
    }

    /// <summary>Runs a handler for one event at a time, instead of a reader.</summary>
    public void Handle(Func<ClusterEvent, CancellationToken, ValueTask> handler) =>
        _handling = Task.Run(() => HandleAllAsync(handler));

    /// <summary>Takes no more events. Completes when the handler has finished the others, or was canceled.</summary>
    public async Task DrainAsync()
    {
        if (Source is { } source)
        {
            await source.StopAsync().ConfigureAwait(false);
        }

        Close(null);
        if (Volatile.Read(ref _unhandledCount) is > 0 and int count)
        {
            feed.Log.Write(LogLevel.Info, $"serf: Waiting for handler {label}. Events left: {count}");
        }

        await _handling.ConfigureAwait(false);
    }

    public void LogUnhandled()
    {
        if (Volatile.Read(ref _unhandledCount) is > 0 and int count)
        {
            feed.Log.Write(LogLevel.Warn, $"serf: Handler {label} was stopped. Events not handled: {count}");
        }
    }

    /// <summary>Cancels a running handler, and waits for its end.</summary>
    public async ValueTask DisposeAsync()
    {
        Close(null);
        await remove(this).ConfigureAwait(false);
        await _disposed.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _handling.ConfigureAwait(false);
    }

    private static int SizeOf(ClusterEvent clusterEvent) => clusterEvent.Name.Length + clusterEvent.Payload.Length;

    private void Drop(bool isFirst)
    {
        AddGap();
        feed.CountDroppedEvent();
        if (isFirst)
        {
            feed.Log.Write(
                LogLevel.Warn, $"serf: Dropping events, because {label ?? "a subscriber"} is too slow. It gets a gap");
        }
    }

    private bool TryWrite(Item item)
    {
        if (!_items.Writer.TryWrite(item))
        {
            return false;
        }

        Interlocked.Add(ref _unfinishedCount, label is null ? 0 : 1);
        (_count, _size, _endsWithGap) = (_count + 1, _size + SizeOf(item.Event), item.Event.IsGap);
        return true;
    }

    private bool TryTake(out Item item)
    {
        lock (_lock)
        {
            if (!_items.Reader.TryRead(out item))
            {
                return false;
            }

            (_count, _size) = (_count - 1, _size - SizeOf(item.Event));
            _endsWithGap &= _count > 0;
            return true;
        }
    }

    private async Task HandleAllAsync(Func<ClusterEvent, CancellationToken, ValueTask> handler)
    {
        using CancellationTokenSource stop =
            CancellationTokenSource.CreateLinkedTokenSource(_disposed.Token, feed.Stopping);
        try
        {
            while (await _items.Reader.WaitToReadAsync().ConfigureAwait(false))
            {
                while (TryTake(out Item item))
                {
                    long start = feed.Time.GetTimestamp();
                    HandlerRun run = item.Cancel.CanBeCanceled || Options == default
                        ? await RunAsync(handler, item, stop.Token).ConfigureAwait(false)
                        : await RunWithOptionsAsync(handler, item, stop.Token).ConfigureAwait(false);
                    Interlocked.Add(ref _unhandledCount, item.Event.IsGap || run.Failure == Stopped ? 0 : -1);
                    item.Ended?.Invoke(run with { Duration = feed.Time.GetElapsedTime(start) });
                    Interlocked.Decrement(ref _unfinishedCount);
                }
            }
        }
        catch (ClusterException)
        {
            // The node has failed, which its completion reports.
        }
    }

    private async ValueTask<HandlerRun> RunWithOptionsAsync(
        Func<ClusterEvent, CancellationToken, ValueTask> handler, Item item, CancellationToken stop)
    {
        TimeSpan timeout = Options.Timeout ?? Timeout.InfiniteTimeSpan;
        for (int retryCount = 0; ; retryCount++)
        {
            using CancellationTokenSource limit = new(timeout, feed.Time);
            HandlerRun run = await RunAsync(handler, item with { Cancel = limit.Token }, stop).ConfigureAwait(false);
            if (run.Failure != Stopped && limit.IsCancellationRequested)
            {
                run = new(this, RunOutcome.LimitText((long)Math.Ceiling(timeout.TotalMilliseconds)));
            }

            if (run.Failure is null or Stopped || run.IsFatal || retryCount >= (Options.Retries ?? 0))
            {
                return run;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(HandlerSource.DelayAfter(retryCount)), feed.Time, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>The result, without its duration.</returns>
    private async ValueTask<HandlerRun> RunAsync(
        Func<ClusterEvent, CancellationToken, ValueTask> handler, Item item, CancellationToken stop)
    {
        if (stop.IsCancellationRequested)
        {
            return new(this, Stopped);
        }

        using CancellationTokenSource? both =
            item.Cancel.CanBeCanceled ? CancellationTokenSource.CreateLinkedTokenSource(stop, item.Cancel) : null;
        try
        {
            await handler(item.Event, both?.Token ?? stop).ConfigureAwait(false);
            return new(this, Failure: null);
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return new(this, Stopped);
        }
        catch (OperationCanceledException) when (Source is not null && feed.ApplicationStopping.IsCancellationRequested)
        {
            // The handler has seen the host's stop by itself. The agent keeps the event for the next start.
            return new(this, Stopped);
        }
        catch (Exception exception)
        {
            feed.Log.Write(LogLevel.Err, $"serf: Handler {label} failed for event '{item.Event.Name}'", exception);
            return new(this, ClusterErrors.Describe(exception), IsFatal: exception is FatalHandlerException);
        }
    }

    private readonly record struct Item(ClusterEvent Event, Action<HandlerRun>? Ended, CancellationToken Cancel);
}
