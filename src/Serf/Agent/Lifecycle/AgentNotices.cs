using System;
using System.Collections.Generic;
using System.Threading;

namespace Serf.Agent.Lifecycle;

/// <summary>The events that the main thread of the agent waits for.</summary>
internal enum AgentNoticeKind : byte
{
    Interrupt,
    Terminate,
    Hangup,

    /// <summary>A client has asked for a reload.</summary>
    Reload,

    /// <summary>The node has been shut down, through RPC or by itself.</summary>
    Shutdown,

    /// <summary>The leave has ended.</summary>
    LeaveFinished,

    /// <summary>The leave has failed. The text contains the error.</summary>
    LeaveFailed,

    /// <summary>The retry join has reached its limit.</summary>
    JoinGivenUp,

    /// <summary>
    /// Handlers have received all events that waited for them, and have ended if the agent waits for that.
    /// </summary>
    HandlersDrained,

    /// <summary>No handler has an item of the work queue, or the wait for that has timed out.</summary>
    JobsFinished,
}

/// <summary>One event for the main thread of the agent.</summary>
internal readonly record struct AgentNotice(AgentNoticeKind Kind, string Text = "")
{
    public bool IsSignal => Kind <= AgentNoticeKind.Hangup;
}

/// <summary>The queue of the main thread: signals, shutdown, the end of a leave.</summary>
internal sealed class AgentNotices
{
    /// <summary>Signals waiting for the main thread; the third one already ends the process.</summary>
    public const int SignalCountMax = 16;

    // A monitor waits 24 days at most. The leave timeout may be longer.
    private static readonly TimeSpan _longestWait = TimeSpan.FromDays(1);

    private readonly Queue<AgentNotice> _waiting = new();

    /// <summary>
    /// Any thread; never blocks. Drops signals beyond <see cref="SignalCountMax"/>, which no longer
    /// change anything.
    /// </summary>
    public void Post(AgentNotice notice)
    {
        lock (_waiting)
        {
            if (!notice.IsSignal || _waiting.Count < SignalCountMax)
            {
                _waiting.Enqueue(notice);
                Monitor.Pulse(_waiting);
            }
        }
    }

    public AgentNotice Take()
    {
        AgentNotice notice;
        while (!TryTake(_longestWait, out notice))
        {
        }

        return notice;
    }

    /// <summary>One thread at a time.</summary>
    /// <returns>False after the timeout.</returns>
    public bool TryTake(TimeSpan timeout, out AgentNotice notice)
    {
        lock (_waiting)
        {
            while (!_waiting.TryDequeue(out notice))
            {
                if (timeout <= TimeSpan.Zero)
                {
                    return false;
                }

                TimeSpan step = timeout < _longestWait ? timeout : _longestWait;
                _ = Monitor.Wait(_waiting, step);
                timeout -= step;
            }

            return true;
        }
    }
}
