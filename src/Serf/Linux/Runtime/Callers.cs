using System;
using Serf.Linux.Interop;
using Serf.Linux.Processes;

namespace Serf.Linux.Runtime;

/// <summary>Who has started this process.</summary>
internal static class Callers
{
    private const string AgentMark = "SERF_SELF_NAME";

    /// <summary>The environment of the nearest caller that an agent has started.</summary>
    /// <returns>Null if this user may inspect no such caller.</returns>
    public static Func<string, string?>? VariablesFromAgent() =>
        ProcessTable.VariableOfAncestor(AgentMark, AgentMark) is null
            ? null
            : static name => ProcessTable.VariableOfAncestor(AgentMark, name);

    public static bool IncludeAgent()
    {
        string program = ProcessTable.NameOf(Environment.ProcessId);
        for (int caller = Libc.ParentProcess(); caller > 0; caller = ProcessTable.ParentOf(caller))
        {
            if (ProcessTable.NameOf(caller) == program && ProcessTable.ArgumentsOf(caller) is [_, "agent", ..])
            {
                return true;
            }
        }

        return false;
    }
}
