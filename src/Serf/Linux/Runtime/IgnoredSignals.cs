using System.Collections.Generic;
using Serf.Linux.Interop;

namespace Serf.Linux.Runtime;

/// <summary>
/// Signals that the process has inherited as ignored. A shell ignores some for a program in the background,
/// and nohup ignores the hangup. When the runtime registers its first signal handler, it would keep them
/// ignored for good. They are therefore reset to their default action for that moment, and are ignored again
/// until the agent handles them. Main thread only.
/// </summary>
internal static class IgnoredSignals
{
    private static readonly int[] _watched =
        [Libc.SignalHangup, Libc.SignalInterrupt, Libc.SignalQuit, Libc.SignalUser1];

    private static readonly List<int> _ignored = [];
    private static readonly List<(int Signal, nint[] Action)> _held = [];

    /// <summary>
    /// Resets ignored signals to their default action. Call this before the runtime registers a handler.
    /// </summary>
    public static void Reset()
    {
        _ignored.Clear();
        foreach (int signal in _watched)
        {
            if (Libc.ResetIgnoredSignal(signal))
            {
                _ignored.Add(signal);
            }
        }
    }

    /// <summary>Goes back to ignoring the signals that <see cref="Reset"/> has changed.</summary>
    /// <param name="handled">The signal that has a handler and stays as it is.</param>
    public static void Hold(int handled)
    {
        foreach (int signal in _ignored)
        {
            if (signal != handled)
            {
                _held.Add((signal, Libc.IgnoreSignal(signal)));
            }
        }
    }

    /// <summary>Restores the signals that <see cref="Hold"/> ignores.</summary>
    public static void Release()
    {
        foreach ((int signal, nint[] action) in _held)
        {
            Libc.RestoreSignal(signal, action);
        }

        _held.Clear();
    }
}
