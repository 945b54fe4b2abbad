using System;
using Serf.Host;
using Serf.Primitives;

namespace Serf.Agent.Lifecycle;

/// <summary>The events that the main thread of the agent waits for.</summary>
internal enum AgentNoticeKind : byte
{
    Interrupt,
    Terminate,
    Hangup,

    /// <summary>A client has asked for a reload.</summary>
    Reload,

    /// <summary>A client has asked for a leave. <see cref="Shutdown"/> follows.</summary>
    Retiring,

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

    /// <summary>No handler has a job and no command is open, or the wait for that has timed out.</summary>
    JobsFinished,

    /// <summary>The text names the command that a stopping agent waits for. It is empty for none.</summary>
    CommandsAwaited,
}

/// <summary>One event for the main thread of the agent.</summary>
internal readonly record struct AgentNotice(AgentNoticeKind Kind, string Text = "")
{
    /// <summary>It is SIGINT or SIGTERM, and one of these has come before.</summary>
    public bool IsRepeatedStop { get; init; }

    public bool IsSignal => Kind <= AgentNoticeKind.Hangup;
}

/// <summary>The queue of the main thread: signals, shutdown, the end of a leave.</summary>
internal sealed class AgentNotices
{
    /// <summary>Signals waiting for the main thread.</summary>
    public const int SignalCountMax = 16;

    private readonly ThreadQueue<AgentNotice> _waiting = new();

    /// <summary>
    /// Any thread; never blocks. Drops signals beyond <see cref="SignalCountMax"/>, which no longer
    /// change anything.
    /// </summary>
    public void Post(AgentNotice notice)
    {
        if (!notice.IsSignal || _waiting.Count < SignalCountMax)
        {
            _waiting.Add(notice);
        }
    }

    public AgentNotice Take()
    {
        AgentNotice notice;
        while (!TryTake(TimeSpan.MaxValue, out notice))
        {
        }

        return notice;
    }

    /// <summary>One thread at a time.</summary>
    /// <returns>False after the timeout.</returns>
    public bool TryTake(TimeSpan timeout, out AgentNotice notice)
    {
        Instant start = MonotonicClock.Now;
        while (!_waiting.TryTake(out notice))
        {
            TimeSpan elapsed = MonotonicClock.Now - start;
            if (elapsed >= timeout)
            {
                return false;
            }

            _waiting.Wait(timeout - elapsed);
        }

        return true;
    }
}
