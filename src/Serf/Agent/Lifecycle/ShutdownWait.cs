using System;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Lifecycle;

/// <summary>
/// Accompanies the wait of a stopping agent for its jobs and commands: keeps the service manager informed, and ends
/// the commands if there is no more time for them. Main thread.
/// </summary>
/// <param name="commandsEnd">When the commands get SIGTERM; <see cref="Instant.Never"/> for their timeouts.</param>
internal sealed class ShutdownWait(
    SerfAgent agent, ServiceNotifier? manager, ILog log, Instant start, Instant commandsEnd)
{
    // systemd writes this when the machine begins to shut down. Unlike its bus, any service can read it.
    private const string LoginBlockPath = "/run/nologin";

    // A user's manager stops before that file appears, so the user's unit writes the manager's state at each stop.
    private const string ManagerStateName = "/manager-state";

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    // Commands get this long while the machine shuts down, because a longer one would hold up the reboot.
    private static readonly TimeSpan _machineShutdownTime = TimeSpan.FromSeconds(20);

    private readonly Instant _start = start;
    private Instant _reviewAt = start;
    private Instant _extendAt = start + ServiceNotifier.ExtensionPeriod;
    private string _awaited = "";
    private bool _hasEndedCommands;

    /// <summary>When to call <see cref="Advance"/>.</summary>
    public Instant Deadline => _hasEndedCommands ? _reviewAt : Instant.Min(_reviewAt, commandsEnd);

    public void Advance(Instant now)
    {
        if (now < Deadline)
        {
            return;
        }

        _reviewAt = now + _interval;
        if (now >= commandsEnd || (manager is not null && now >= _start + _machineShutdownTime && IsMachineStopping()))
        {
            EndCommands();
        }

        agent.ReviewCommands();
        if (now >= _extendAt)
        {
            _extendAt = now + ServiceNotifier.ExtensionPeriod;
            manager?.Stopping("Waiting for " + (_awaited.Length > 0 ? _awaited : "running jobs"));
            manager?.ExtendTimeout();
        }
    }

    /// <param name="awaited">The text of <see cref="AgentNoticeKind.CommandsAwaited"/>.</param>
    public void Show(string awaited)
    {
        if (awaited != _awaited && awaited.Length > 0)
        {
            log.Write(LogLevel.Info, "agent: Waiting for " + awaited);
            manager?.Stopping("Waiting for " + awaited);
        }

        _awaited = awaited;
    }

    public void EndCommands()
    {
        if (!_hasEndedCommands)
        {
            _hasEndedCommands = true;
            agent.EndCommands();
        }
    }

    // The first file also exists during the boot, with another text.
    private static bool IsMachineStopping() => Begins(LoginBlockPath, "System is going down"u8)
        || (Environment.GetEnvironmentVariable("RUNTIME_DIRECTORY") is { } directory
            && Begins(directory + ManagerStateName, "stopping"u8));

    private static bool Begins(string path, ReadOnlySpan<byte> start)
    {
        Span<byte> text = stackalloc byte[64];
        int file = Libc.OpenFile(path, Libc.OpenReadOnly);
        _ = Libc.ReadAt(file, 0, text, out int size);
        Descriptors.Close(ref file);
        return text[..size].StartsWith(start);
    }
}
