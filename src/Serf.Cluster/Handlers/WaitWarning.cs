using System;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Handlers;

/// <summary>Logs that an event of one <see cref="RunLine"/> has waited for long, and behind which script.</summary>
/// <remarks>
/// A backlog gets one warning. Once all its events are old, the slow script waits for the fast ones now and then, and a
/// further warning would blame those.
/// </remarks>
internal sealed class WaitWarning(HandlerTable table, ScriptOrder order, RunLine line, IHandlerObserver observer)
{
    public const string Advice = "To avoid such waits, let that script do its slow work in the background";

    private const int WaitSecondsMax = LateScripts.HoldSecondsMax;

    private bool _hasWarned;

    /// <returns>When to call this again at the latest; <see cref="long.MaxValue"/> for never.</returns>
    public long Advance(long now)
    {
        long next = long.MaxValue;
        bool hasBacklog = false;
        foreach (HandlerQueue queue in table.Awake.Queues)
        {
            // A late script has had its own warning.
            if (queue.IsWorker || order.FirstOf(queue, line) is not { } first || order.Late.Contains(queue))
            {
                continue;
            }

            hasBacklog = true;
            if (_hasWarned || queue is not { IsActive: true, Running: null })
            {
                continue;
            }

            // The store does not say when an event has reached the handlers.
            long since = line == RunLine.Stored ? queue.QueuedAt : first.Invocation.ArrivedAt;
            long warnAt = since + (WaitSecondsMax * 1000) + 1;
            if (now < warnAt)
            {
                next = Math.Min(next, warnAt);
            }
            else if (order.FindHolder(queue, first) is { } ahead && IsCause(ahead))
            {
                _hasWarned = true;
                observer.Report(
                    LogLevel.Warn,
                    $"agent: Event {first.Invocation.Event} has waited over {WaitSecondsMax} seconds: "
                    + $"script '{queue.Command}' waits for script '{ahead.Command}'. {Advice}");
            }
        }

        if (!hasBacklog)
        {
            _hasWarned = false;
        }

        return next;
    }

    // Any other script is itself waiting for its turn.
    private static bool IsCause(HandlerQueue ahead) => ahead.Running is not null || ahead.Stored?.Retried is not null;
}
