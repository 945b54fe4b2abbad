using System;
using System.Collections.Generic;
using System.IO;

namespace Serf.Agent.Handlers;

/// <summary>
/// Recognises the programs that wait for the end of the agent. If a command runs one, and the agent waits for the
/// command, neither ends.
/// </summary>
internal static class AgentWaiters
{
    public const string Advice = "serf: The agent is stopping and waits for this command, which waits for the agent. "
        + "Stop the command, and use 'systemctl --no-block' instead.\n";

    /// <summary>Whether the program stops or restarts the agent's service, and waits for that.</summary>
    public static bool IsServiceStop(List<string> arguments) =>
        arguments is [string program, ..] && Path.GetFileName(program) == "systemctl"
        && !arguments.Contains("--no-block")
        && arguments.Exists(static word => word.StartsWith("serf", StringComparison.Ordinal))
        && arguments.Exists(static word =>
            word is "stop" or "--now" || word.EndsWith("restart", StringComparison.Ordinal));

    /// <summary>Whether the program asks the agent to leave, and waits for that.</summary>
    public static bool IsLeave(List<string> arguments) =>
        arguments is [string program, "leave" or "reset", ..]
        && Path.GetFileName(program).StartsWith("serf", StringComparison.Ordinal);
}
