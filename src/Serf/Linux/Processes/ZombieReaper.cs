using System;
using System.Threading;
using Serf.Linux.Interop;

namespace Serf.Linux.Processes;

/// <summary>
/// Reaps processes that handlers leave behind and that become children of the agent. That happens if the
/// agent is process 1 of a container or a "child subreaper" (<c>prctl(2)</c>). Otherwise they would stay in
/// the process table.
/// </summary>
/// <remarks>
/// Orphans become children of the first thread. Each handler is a child of the thread that starts it, and
/// only that thread waits for it. The first thread ignores children of other threads (<c>__WNOTHREAD</c>), so
/// it may reap everything that it finds. Main thread only.
/// </remarks>
internal sealed unsafe class ZombieReaper
{
    /// <summary>
    /// How long an agent that is PID 1 waits at shutdown for the other processes that it has asked to exit.
    /// </summary>
    private const int OrphanEndMillisecondsMax = 1000;

    private const int DelayMilliseconds = 10;

    private ZombieReaper(bool isFirst) => IsFirst = isFirst;

    /// <summary>Whether this is process 1. When process 1 exits, the kernel kills all others.</summary>
    public bool IsFirst { get; }

    /// <returns>Null if orphans do not become children of this process.</returns>
    public static ZombieReaper? OfThisProcess()
    {
        bool isFirst = Environment.ProcessId == 1;
        return isFirst || Libc.IsSubreaper() ? new ZombieReaper(isFirst) : null;
    }

    /// <summary>Reaps all orphans that have ended.</summary>
    /// <returns>False if there are no children left.</returns>
    public static bool Reap()
    {
        int result;
        do
        {
            int status;
            result = Libc.WaitProcess(
                Libc.WaitAnyProcess, &status, Libc.WaitNoHang | Libc.WaitOwnChildren);
        }
        while (result > 0);
        return result == 0;
    }

    /// <summary>Terminates all other processes if this is process 1, and waits a little for them.</summary>
    /// <param name="areHandlersLeft">Returns whether handlers still run. Another thread reaps those.</param>
    /// <param name="isLate">Returns whether to stop waiting early.</param>
    public void EndOthers(Func<bool> areHandlersLeft, Func<bool> isLate)
    {
        if (!IsFirst)
        {
            return;
        }

        _ = Libc.SendSignal(Libc.WaitAnyProcess, Libc.SignalTerminate);
        _ = Libc.SendSignal(Libc.WaitAnyProcess, Libc.SignalContinue);
        long end = Environment.TickCount64 + OrphanEndMillisecondsMax;
        while ((Reap() || areHandlersLeft()) && Environment.TickCount64 < end && !isLate())
        {
            Thread.Sleep(DelayMilliseconds);
        }
    }
}
