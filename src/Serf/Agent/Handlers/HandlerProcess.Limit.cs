using System;
using Serf.Cluster.Handlers;
using Serf.Jobs.Handlers;
using Serf.Linux.Interop;
using Serf.Linux.Processes;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers;

// The timeout of a run. With a timeout, the handler leads a process group, so that the processes that it has
// started end with it.
internal sealed unsafe partial class HandlerProcess
{
    public const long GraceMillisecondsDefault = ClientRuns.GraceMillisecondsDefault;

    private long _timeoutMilliseconds;
    private long _limitAtMilliseconds = long.MaxValue;
    private LimitStage _stage;
    private string? _stopReason;

    // Whether the process has ended but is not reaped yet.
    private bool _hasEnded;

    // Null until the first signal.
    private RunProcesses? _signalled;

    // One of those still runs after the timeout.
    private bool _hasSurvivor;

    private enum LimitStage : byte
    {
        Within,
        Terminated,
        Killed,
    }

    /// <summary>Time between SIGTERM and SIGKILL.</summary>
    public long GraceMilliseconds { get; init; } = GraceMillisecondsDefault;

    /// <summary>When to next call <see cref="EnforceLimit"/>; <see cref="long.MaxValue"/> for none.</summary>
    public long LimitAtMilliseconds => _limitAtMilliseconds;

    /// <summary>Whether the run has exceeded its timeout.</summary>
    public bool IsPastLimit => _stage != LimitStage.Within;

    // The run of a job always gets a process group, because a leave may time it out.
    private bool IsLimited => _timeoutMilliseconds > 0 || Script is HandlerQueue { TakesJobs: true };

    // A run that timed out has failed, regardless of its exit code.
    private string? LimitError => IsPastLimit ? _stopReason ?? RunOutcome.LimitText(_timeoutMilliseconds) : null;

    /// <summary>
    /// After the timeout, sends SIGTERM to the process group, then SIGKILL, and finally closes the output,
    /// which a process outside the group may still have open.
    /// </summary>
    public void EnforceLimit(long nowMilliseconds)
    {
        if (nowMilliseconds < _limitAtMilliseconds || IsFinished)
        {
            return;
        }

        switch (_stage)
        {
            case LimitStage.Within:
                _stage = LimitStage.Terminated;
                _limitAtMilliseconds = nowMilliseconds + GraceMilliseconds;
                observer.Report(
                    LogLevel.Warn,
                    $"agent: Script '{Script.Command}' "
                    + (_stopReason is null ? $"exceeded its timeout of {Shown(_timeoutMilliseconds)}" : "is stopped")
                    + ", terminating it");

                // A stopped process receives SIGTERM only after it continues.
                SendToGroup(Libc.SignalTerminate, Libc.SignalContinue);
                break;
            case LimitStage.Terminated:
                _stage = LimitStage.Killed;
                _limitAtMilliseconds = nowMilliseconds + GraceMilliseconds;
                observer.Report(
                    LogLevel.Warn,
                    $"agent: Script '{Script.Command}' is still running {Shown(GraceMilliseconds)} after "
                    + "SIGTERM, killing it");
                SendToGroup(Libc.SignalKill);
                break;
            default:
                // If the kernel cannot end the process, the next event waits: two runs must not overlap.
                _limitAtMilliseconds = long.MaxValue;
                Descriptors.Close(ref _outputDescriptor);
                Reap();
                break;
        }
    }

    /// <summary>Times the run out now.</summary>
    /// <param name="reason">Its failure; null for that of a timeout.</param>
    public void Expire(long nowMilliseconds, string? reason = null)
    {
        if (!IsPastLimit)
        {
            _stopReason ??= reason;
            _timeoutMilliseconds = Math.Max(nowMilliseconds - _startedMilliseconds, 1);
            _limitAtMilliseconds = nowMilliseconds;

            // At once, because the thread may end before its next turn.
            EnforceLimit(nowMilliseconds);
        }
    }

    /// <summary>Kills the process group of a run with a timeout, and does not wait.</summary>
    public void Kill()
    {
        if (_process != 0)
        {
            SendToGroup(Libc.SignalKill);
        }
    }

    private static string Shown(long milliseconds) =>
        GoDuration.ToText(TimeSpan.FromMilliseconds(milliseconds));

    private void SetLimit(long timeoutMilliseconds, long nowMilliseconds)
    {
        _timeoutMilliseconds = timeoutMilliseconds;
        _limitAtMilliseconds =
            timeoutMilliseconds > 0 ? nowMilliseconds + timeoutMilliseconds : long.MaxValue;
        (_stage, _stopReason) = (LimitStage.Within, null);
        (_hasEnded, _hasSurvivor, _signalled) = (false, false, null);
    }

    // A process that has redirected its output can outlive the shell. It must not run beside the next attempt.
    private bool HasSurvivor()
    {
        bool isAwaited = IsPastLimit && _limitAtMilliseconds != long.MaxValue;
        _hasSurvivor = isAwaited && _signalled!.HasSurvivor();
        return _hasSurvivor;
    }

    private void OnEnded()
    {
        _hasEnded = Libc.HasEnded(_process);
        if (_hasEnded)
        {
            Descriptors.Close(ref _exitDescriptor);
        }
    }

    // The leader is not reaped yet, so the ID still belongs to the group.
    private void SendToGroup(params ReadOnlySpan<int> signals)
    {
        Invariant.Holds(_process > 0);
        _signalled ??= new RunProcesses(_process, _rules.EndsSession);
        _signalled.Signal(_rules.EndsSession ? _outputDescriptor : -1, signals);
    }
}
