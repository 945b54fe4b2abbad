using System;
using Serf.Cluster.Handlers;
using Serf.Linux.Interop;
using Serf.Linux.Processes;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Handlers;

/// <summary>
/// A process of a handler that has outlived the agent which started it. It is not a child of this agent, so
/// it is polled and its exit code is unknown.
/// </summary>
/// <param name="begin">When its run began, in the milliseconds of
/// <see cref="Environment.TickCount64"/>.</param>
internal sealed class OrphanedHandler(int process, ulong start, long begin) : IOrphanedHandler
{
    private const int PollMilliseconds = 500;

    private long _signalAt;
    private int _signal;
    private bool _isReported;

    // Null until the first signal, and if the process leads no group.
    private RunProcesses? _group;

    public int Process { get; } = process;

    /// <summary>When to call <see cref="Watch"/> again.</summary>
    public long LookAt { get; private set; }

    /// <summary>Null, or why the agent has ended the process.</summary>
    public string? Failure { get; private set; }

    /// <param name="start">As returned by <see cref="ProcessTable.StartOf"/>.</param>
    /// <param name="isWorker">The process is older than its run. Its time begins now.</param>
    /// <returns>Null if the process has ended, even if its ID has been reused.</returns>
    public static OrphanedHandler? Find(int process, ulong start, bool isWorker) =>
        process == 0 || start == 0 || ProcessTable.StartOf(process) != start
            ? null
            : new OrphanedHandler(
                process,
                start,
                Environment.TickCount64 - (isWorker ? 0 : (long)ProcessTable.AgeOf(start).TotalMilliseconds));

    /// <summary>Checks whether the process still runs, and ends it after its timeout.</summary>
    /// <param name="timeout">Milliseconds; 0 for no limit.</param>
    /// <param name="grace">Milliseconds between SIGTERM and SIGKILL.</param>
    /// <returns>False if the process has ended.</returns>
    public bool Watch(string command, IHandlerObserver observer, long now, long timeout, long grace)
    {
        if (now < LookAt)
        {
            return true;
        }

        LookAt = now + PollMilliseconds;
        if (!IsRunning())
        {
            return false;
        }

        if (!_isReported)
        {
            _isReported = true;
            observer.Report(
                LogLevel.Warn,
                $"agent: Script '{command}' is waiting for process {Process}, started by a "
                + "previous agent");
        }

        if (timeout > 0 && now >= (_signal == 0 ? begin + timeout : _signalAt))
        {
            Failure ??= RunOutcome.LimitText(timeout);
            _signal = _signal == 0 ? Libc.SignalTerminate : Libc.SignalKill;
            _signalAt = now + grace;
            observer.Report(
                LogLevel.Warn,
                $"agent: Process {Process} of script '{command}' exceeded its timeout, "
                + (_signal == Libc.SignalKill ? "killing it" : "terminating it"));
            Send(_signal);

            // A stopped process receives SIGTERM only after it continues.
            Send(Libc.SignalContinue);
        }

        return true;
    }

    // With a timeout a handler leads a process group. Without a timeout it is in its agent's group, which may
    // also be this agent's group.
    private void Send(int signal)
    {
        _group ??= ProcessTable.LeadsGroup(Process) ? new RunProcesses(Process, isSession: false) : null;
        if (!IsRunning())
        {
            return;
        }

        if (_group is null)
        {
            _ = Libc.SendSignal(Process, signal);
        }
        else
        {
            _group.Signal(output: -1, signal);
        }
    }

    // After a signal to the group, its other processes count too. The ID is not reused while the group has one.
    private bool IsRunning()
    {
        ulong found = ProcessTable.StartOf(Process);
        return found == start || (found == 0 && _group?.HasSurvivor() == true);
    }
}
