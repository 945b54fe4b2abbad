using System;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Cli;
using Serf.Linux.Interop;
using Serf.Linux.Processes;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Setup.Service;

/// <summary>Talks to the systemd of the machine, or to that of this user.</summary>
internal sealed class ServiceManager(bool isUser, CliContext context)
{
    public const string RestartsLater =
        "The agent restarts when this command has ended. 'serf run -restart' waits for the new agent.";

    private const int StartMillisecondsMax = 10_000;
    private const int PollMilliseconds = 100;

    public static bool Exists => ConfigFile.IsDirectory("/run/systemd/system");

    /// <summary>The command that shows the agent's log.</summary>
    public string Journal => isUser ? "journalctl --user -u serf" : "journalctl -u serf";

    /// <summary>Also while the agent starts, or waits for its next start.</summary>
    public bool IsRunning => Property("ActiveState") is "active" or "activating" or "reloading";

    /// <summary>
    /// Whether the agent has started this process, and so would wait for it at a stop. sudo drops the variable, and
    /// a container may hide the control group.
    /// </summary>
    public bool IsInside => context.Environment("SERF_SELF_NAME") is not null
        || ServiceFiles.Read("/proc/self/cgroup").Contains("/serf.service\n", StringComparison.Ordinal);

    /// <summary>The last error in the agent's log; null if it has none, or cannot be read.</summary>
    public string? LastError =>
        SystemTool.Run([.. Journal.Split(' '), "--output=cat", "--lines=12"], out string text) is null
        && Array.FindLast(text.Split('\n'), static line => line.Contains("Error", StringComparison.Ordinal)
            || line.Contains("Failed to start the", StringComparison.Ordinal)) is { } found
            ? VisibleText.Of(found.TrimStart('=', '>', ' '))
            : null;

    /// <summary>What systemd sets for all its services, as lines of <c>NAME=VALUE</c>.</summary>
    public string Variables => Run(["show-environment"], out string text) is null ? text : "";

    // su and cron do not set the variable.
    public string RuntimeDirectory =>
        context.Environment("XDG_RUNTIME_DIR") is ['/', ..] directory ? directory : "/run/user/" + User;

    private static string User => $"{Libc.OwnUser()}";

    private static bool Lingers =>
        SystemTool.Run(["loginctl", "show-user", "--property=Linger", User], out string text) is null
        && text == "Linger=yes";

    /// <summary>Inside the service, a restart is only requested.</summary>
    /// <returns>Null, or the error.</returns>
    public string? Control(string verb) =>
        Run(verb == "restart" && IsInside ? ["--no-block", verb, "serf"] : [verb, "serf"], out _);

    /// <exception cref="SerfException">systemctl has failed.</exception>
    public void Require(params string[] words)
    {
        if (Run(words, out _) is { } error)
        {
            throw new SerfException($"{error}. See '{Journal}', and then repeat this command");
        }
    }

    /// <returns>Empty if systemd does not answer.</returns>
    public string Property(string name) =>
        Run(["show", "--property=" + name, "serf"], out string text) is null
        && Array.Find(text.Split('\n'), line => line.StartsWith(name + "=", StringComparison.Ordinal)) is { } found
            ? found[(name.Length + 1)..]
            : "";

    /// <summary>Asks that the user's systemd runs without a login, and checks that it answers.</summary>
    /// <returns>What the user must know about the next boot; empty if nothing.</returns>
    public string StartForUser()
    {
        bool lingered = Lingers;
        bool lingers = lingered
            || (SystemTool.Run(["loginctl", "--no-ask-password", "enable-linger", User], out _) is null && Lingers);
        long end = Environment.TickCount64 + (lingers && !lingered ? StartMillisecondsMax : 0);
        string cure = $"'sudo loginctl enable-linger {User}'";
        while (Run(["show", "--property=Version"], out _) is { } error)
        {
            if (Environment.TickCount64 >= end)
            {
                throw new SerfException($"this user has no systemd of their own ({error}). Run {cure} first, or run "
                    + "this command with sudo");
            }

            Thread.Sleep(PollMilliseconds);
        }

        return lingered ? ""
            : lingers ? "Turned on lingering, so that your services start at boot and outlast a logout.\n"
            : $"The agent will NOT start at boot, and stops when you log out, until you run {cure}.\n";
    }

    private string? Run(string[] words, out string output) => SystemTool.Run(
        isUser ? ["env", "XDG_RUNTIME_DIR=" + RuntimeDirectory, "systemctl", "--user", .. words]
            : ["systemctl", .. words],
        out output);
}
