using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Serf.Primitives.Diagnostics;

namespace Serf.Native.Front;

/// <summary>
/// What a backend tells the application: its state, members, events and queries. Any thread may call it. No call
/// waits, and none runs user code.
/// </summary>
internal sealed class ClusterFeed(ClusterHooks hooks)
{
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly TaskCompletionSource _completion = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile MemberList _members = new([]);
    private volatile EventQueue[] _queues = [];
    private volatile QueryAnswerer[] _answerers = [];
    private volatile ClusterState _state;
    private volatile ClusterException? _failure;
    private long _droppedEventCount;

    /// <summary>The log, and the receiver of metrics.</summary>
    public HookQueue Log { get; } = new(hooks);

    public TimeProvider Time => hooks.Time;

    /// <summary>Empty until the backend has started.</summary>
    public string Name { get; set; } = "";

    /// <summary>Tells the event handlers of this application from those of others that use the same agent.</summary>
    public string Application { get; set; } = "";

    public ClusterState State => _state;

    public MemberList Members => _members;

    public Task Completion => _completion.Task;

    /// <summary>Why the node has stopped by itself; otherwise null.</summary>
    public ClusterException? Failure => _failure;

    /// <summary>Canceled at disposal, and after a failure.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>The host, if there is one, has begun to stop. A handler may notice that before its worker.</summary>
    public CancellationToken ApplicationStopping { get; set; }

    /// <summary>Null without a host.</summary>
    public JobMetrics? JobMetrics { get; set; }

    /// <summary>Events that did not fit into the buffer of a subscription or a handler.</summary>
    public long DroppedEventCount => Interlocked.Read(ref _droppedEventCount);

    /// <summary>Event handlers that have work, and running query handlers.</summary>
    public int BusyCount => _queues.Count(static queue => queue.IsBusy) + _answerers.Sum(static one => one.RunCount);

    public ClusterInterests Interests
    {
        get
        {
            EventQueue[] queues = Array.FindAll(_queues, static queue => queue.Source is null);
            return new(
                Array.Exists(queues, static queue => queue.Name is null),
                queues.Select(static queue => queue.Name).OfType<string>().ToHashSet(),
                _answerers.Select(static answerer => answerer.Name).ToHashSet(),
                queues.Where(static queue => queue.IsHandling).Select(static queue => queue.Name ?? "").ToHashSet());
        }
    }

    /// <summary>The subscriptions, and the handlers, which have a label.</summary>
    public ReadOnlySpan<EventQueue> Queues => _queues;

    /// <summary>Has no effect once the node has stopped.</summary>
    public void SetState(ClusterState state)
    {
        lock (_lock)
        {
            _state = _state == ClusterState.Stopped ? _state : state;
        }
    }

    /// <summary>Replaces all members. Watchers hear of it only if something has changed.</summary>
    public void SetMembers(IEnumerable<Member> members)
    {
        MemberList next = new(members);
        lock (_lock)
        {
            Replace(next.Count == _members.Count && next.SequenceEqual(_members) ? _members : next);
        }
    }

    public void SetMember(Member member)
    {
        lock (_lock)
        {
            Replace(_members.With(member));
        }
    }

    public void RemoveMember(string name)
    {
        lock (_lock)
        {
            Replace(_members.Without(name));
        }
    }

    /// <summary>Passes an event to the subscriptions and handlers of its name.</summary>
    /// <param name="ended">Called once for each handler, on any thread, perhaps before this returns.</param>
    /// <returns>The number of handlers. Subscriptions do not count.</returns>
    public int Deliver(ClusterEvent clusterEvent, Action<HandlerRun>? ended = null)
    {
        int handlerCount = 0;
        foreach (EventQueue queue in _queues)
        {
            if (queue.Source is null && queue.Takes(clusterEvent.Name))
            {
                handlerCount += queue.Label is null ? 0 : 1;
                queue.Add(clusterEvent, queue.Label is null ? null : ended);
            }
        }

        return handlerCount;
    }

    /// <summary>Tells all subscriptions and handlers that events may have been lost.</summary>
    public void DeliverGap() =>
        Array.ForEach(Array.FindAll(_queues, static queue => queue.Source is null), static queue => queue.AddGap());

    /// <param name="timeout">The handler is canceled after this time.</param>
    /// <param name="answered">Called once on any thread, perhaps before this returns. It must not throw.</param>
    /// <returns>False if the name has no handler. Nothing is called then.</returns>
    public bool TryAsk(ClusterQuery query, TimeSpan timeout, Action<QueryAnswer> answered)
    {
        QueryAnswerer? answerer = Array.Find(_answerers, one => one.Name == query.Name);
        answerer?.Ask(query, timeout, answered);
        return answerer is not null;
    }

    /// <summary>The backend has stopped by itself. The completion, open calls and streams fail.</summary>
    public void Fail(ClusterException failure, LogLevel level = LogLevel.Err)
    {
        if (TryStop(failure))
        {
            Log.Write(level, "serf: " + failure.Message, failure.InnerException);
            _completion.TrySetException(failure);

            // An application need not look at the completion.
            _ = _completion.Task.Exception;
        }
    }

    /// <summary>Ends open calls and streams.</summary>
    /// <returns>False if the node has stopped before.</returns>
    public bool TryStop(ClusterException? failure)
    {
        lock (_lock)
        {
            if (_state == ClusterState.Stopped)
            {
                return false;
            }

            _failure = failure;
            _state = ClusterState.Stopped;
        }

        // The callbacks of the token run on the thread pool.
        _ = _stopping.CancelAsync();
        Array.ForEach(_queues, queue => queue.Close(failure));
        return true;
    }

    /// <summary>Disposal has ended.</summary>
    public void Complete()
    {
        if (_failure is null)
        {
            _completion.TrySetResult();
        }
    }

    public void CountDroppedEvent() => Interlocked.Increment(ref _droppedEventCount);

    public void Add(EventQueue queue)
    {
        lock (_lock)
        {
            // Readers keep one result for each name, so a success must not hide the failure of a namesake.
            for (int number = 2; queue.Label is not null && Array.Exists(_queues, IsNamesake); number++)
            {
                queue.ResultName = $"{queue.Label} ({number})";
            }

            _queues = [.. _queues, queue];
            if (_state == ClusterState.Stopped)
            {
                queue.Close(_failure);
            }
        }

        bool IsNamesake(EventQueue other) =>
            other.ResultName == queue.ResultName && (queue.Name is null || other.Takes(queue.Name));
    }

    public void Remove(EventQueue queue)
    {
        lock (_lock)
        {
            _queues = Array.FindAll(_queues, other => other != queue);
        }
    }

    public void Add(QueryAnswerer answerer)
    {
        lock (_lock)
        {
            _answerers = Array.Exists(_answerers, other => other.Name == answerer.Name)
                ? throw new InvalidOperationException($"The query '{answerer.Name}' has a handler already.")
                : [.. _answerers, answerer];
        }
    }

    public void Remove(QueryAnswerer answerer)
    {
        lock (_lock)
        {
            _answerers = Array.FindAll(_answerers, other => other != answerer);
        }
    }

    private void Replace(MemberList next)
    {
        MemberList old = _members;
        if (next != old)
        {
            _members = next;
            old.MarkReplaced();
        }
    }
}
