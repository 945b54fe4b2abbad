using System;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>The program around <see cref="HandlerScheduler"/>: its clocks, processes and thread.</summary>
internal interface IHandlerHost
{
    /// <summary>Milliseconds on a monotonic clock.</summary>
    long Now { get; }

    /// <summary>The node's clock, for the deadlines of queries and the durations of runs.</summary>
    Instant Clock => default(Instant) + TimeSpan.FromMilliseconds(Now);

    /// <summary>Milliseconds since 1970.</summary>
    long WallTime { get; }

    /// <summary>No more runs begin, because the agent is shutting down.</summary>
    bool IsEnding { get; }

    /// <summary>Formats a value of <see cref="Now"/> as a human-readable date and time.</summary>
    string TimeText(long moment);

    /// <summary>
    /// Starts a program for an event, or passes the event to a worker. <see cref="HandlerScheduler.Complete"/>
    /// reports the end, possibly within this call.
    /// </summary>
    void Start(HandlerQueue queue, HandlerInvocation invocation);

    /// <summary>Finds a process that has outlived the agent which started it.</summary>
    /// <param name="start">When it started, in the kernel's unit.</param>
    /// <param name="isWorker">The process is older than its run.</param>
    /// <returns>Null if it has ended. Otherwise <see cref="HandlerSource.EndOrphan"/> reports its
    /// end.</returns>
    IOrphanedHandler? FindOrphan(int process, ulong start, bool isWorker);

    /// <summary>See <see cref="AwakeHandlers"/>.</summary>
    /// <returns>False if the handler's program still needs attention.</returns>
    bool TryBeginRest(HandlerQueue queue) => true;

    void EndRest(HandlerQueue queue)
    {
    }

    /// <summary>Schedules work on the thread that owns the handlers. May be called from any thread.</summary>
    void Post(Action work);
}

/// <summary>A process of a handler that has outlived the agent which started it.</summary>
internal interface IOrphanedHandler
{
    int Process { get; }
}
