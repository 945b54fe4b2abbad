using System;
using System.Runtime.InteropServices;

namespace Serf.Linux.Runtime;

/// <summary>The signals of a command, by their numbers on Linux.</summary>
internal static class CommandSignals
{
    /// <summary>Calls the handler on another thread at each signal, until the result is disposed of.</summary>
    public static IDisposable Register(int signal, Action<PosixSignalContext> handler) =>
        PosixSignalRegistration.Create((PosixSignal)signal, handler);
}
