using System;
using System.Collections.Generic;
using Serf.Linux.Interop;

namespace Serf.Linux.Processes;

/// <summary>
/// The processes that end with a run (<c>docs/protocol/run.md#stop</c>): its own group or session, and the sessions
/// that their children have begun without becoming daemons. A process can enter a session only by being born in it, so
/// all of them are descendants of the run.
/// </summary>
/// <param name="isSession">The leader of the group also leads a session, whose other groups count too.</param>
internal sealed class RunProcesses(int leader, bool isSession)
{
    // The first signal ends the parents by which these were found. The start of each leader reveals a reused ID.
    private readonly Dictionary<int, ulong> _innerSessions = [];

    // It saves the search while this process runs.
    private int _survivor;

    /// <param name="output">The pipe of the run, if a child that prints to it is no daemon; otherwise -1.</param>
    public void Signal(int output, params ReadOnlySpan<int> signals)
    {
        List<int> leaders = ProcessTable.All().FindAll(static process => Libc.SessionOf(process) == process);

        // The run of an earlier agent may have started this one.
        leaders.Remove(Libc.SessionOf(0));
        while (leaders.Find(process => BeginsInnerSession(process, output)) is > 0 and int found)
        {
            leaders.Remove(found);
            _innerSessions[found] = ProcessTable.StartOf(found);
        }

        ProcessTable.SignalGroup(leader, signals);

        // Programs such as timeout make groups of their own.
        HashSet<int> groups = [leader];
        foreach (int process in ProcessTable.All())
        {
            if (Includes(process) && Libc.GroupOf(process) is > 1 and int group && groups.Add(group))
            {
                ProcessTable.SignalGroup(group, signals);
            }
        }
    }

    /// <summary>Zombies do not count, because their parent may never reap them. False without /proc.</summary>
    public bool HasSurvivor()
    {
        bool Survives(int process) => Includes(process) && ProcessTable.StartOf(process) != 0;

        if (!Survives(_survivor))
        {
            _survivor = ProcessTable.All().Find(Survives);
        }

        return _survivor != 0;
    }

    private bool BeginsInnerSession(int process, int output)
    {
        int parent = ProcessTable.ParentOf(process);
        if (!Includes(parent))
        {
            return false;
        }

        // These begin a session only to protect the terminal, and wait for it, wherever it prints.
        if (ProcessTable.NameOf(parent) is "su" or "runuser")
        {
            return true;
        }

        return output >= 0 && ProcessTable.PrintsTo(process, output);
    }

    private bool Includes(int process)
    {
        // To the kernel, 0 means the agent itself.
        if (process == 0)
        {
            return false;
        }

        int session = Libc.SessionOf(process);
        if (_innerSessions.TryGetValue(session, out ulong start))
        {
            ulong current = ProcessTable.StartOf(session);
            return current == 0 || current == start;
        }

        return (isSession ? session : Libc.GroupOf(process)) == leader;
    }
}
