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

    /// <summary>Whether a flag was typed at a prompt, or into the command line of <c>script -c</c>.</summary>
    public static bool HaveTyped(string flag, Func<string, string?> environment)
    {
        int caller = Libc.ParentProcess();
        CallingShell? shell = CallingShell.Of(caller);
        if (shell is { IsInteractive: true })
        {
            // A shell names the program that it starts. That may be a script, which has ended with exec.
            return environment("_") is { } started && CallingShell.IsSameFile(started, "/proc/self/exe");
        }

        int recorder = shell is null ? caller : ProcessTable.ParentOf(caller);
        return ProcessTable.ArgumentsOf(recorder) is ["script", ..] words
            && words.Exists(word => word.Contains(flag, StringComparison.Ordinal));
    }
}
