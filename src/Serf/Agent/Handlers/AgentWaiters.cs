using System;
using System.Collections.Generic;
using System.IO;
using Serf.Linux.Interop;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers;

/// <summary>
/// Recognises the programs that wait for the end of the agent. If a command runs one, and the agent waits for the
/// command, neither ends.
/// </summary>
internal static class AgentWaiters
{
    public const string Stopped = "serf: Stopped this command, because its systemctl waits for the agent as another "
        + "user. systemd goes on with the request. To let the command finish, use 'systemctl --no-block' instead.\n";

    public const string Unblocked = "serf: Ended systemctl, which waited for the agent while the agent waits for this "
        + "command. systemd goes on with the request. For the exit code 0, use 'systemctl --no-block' instead.\n";

    /// <summary>The name of the service that runs this process, without its suffix.</summary>
    public static string OwnService()
    {
        Span<byte> text = stackalloc byte[4096];
        int file = Libc.OpenFile("/proc/self/cgroup", Libc.OpenReadOnly);
        _ = Libc.ReadAt(file, 0, text, out int size);
        Descriptors.Close(ref file);
        string[] parts = ByteText.FromBytes(text[..size]).Split(".service\n");
        return parts.Length > 1 ? Path.GetFileName(parts[^2]) : "serf";
    }

    /// <summary>Whether the program waits until the agent's service has stopped.</summary>
    /// <param name="service">Counts besides the usual name.</param>
    public static bool IsServiceStop(List<string> arguments, string service = "serf") =>
        arguments is [string program, ..] && Path.GetFileName(program) == "systemctl"
        && !arguments.Contains("--no-block")
        && arguments.Exists(word =>
            word is "serf" or "serf.service" or "serf*" || word == service || word == service + ".service")
        && arguments.Exists(static word =>
            word is "stop" or "start" or "--now" || word.EndsWith("restart", StringComparison.Ordinal));

    /// <summary>Whether the program asks the agent to leave, and waits for that.</summary>
    public static bool IsLeave(List<string> arguments) =>
        arguments is [string program, "leave" or "reset", ..]
        && Path.GetFileName(program).StartsWith("serf", StringComparison.Ordinal);
}
