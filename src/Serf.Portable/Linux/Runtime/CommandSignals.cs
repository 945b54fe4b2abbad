using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Linux.Interop;

namespace Serf.Linux.Runtime;

/// <summary>The signals of a command, by their numbers on Linux. One that this system lacks never arrives.</summary>
internal static class CommandSignals
{
    // What a shell reports for a program that SIGPIPE has ended.
    private const int BrokenPipeStatus = 128 + Libc.SignalBrokenPipe;

    private static readonly List<Registration> _ofBrokenPipe = [];
    private static bool _isPipeBroken;

    /// <summary>Calls the handler on another thread at each signal, until the result is disposed of.</summary>
    public static IDisposable Register(int signal, Action<PosixSignalContext> handler)
    {
        Registration registration = new(signal, handler);
        if (NameOf(signal) is { } name)
        {
            return PosixSignalRegistration.Create(name, context => context.Cancel = registration.Handle());
        }

        if (signal == Libc.SignalBrokenPipe)
        {
            lock (_ofBrokenPipe)
            {
                _ofBrokenPipe.Add(registration);
            }
        }

        return registration;
    }

    /// <summary>Does what SIGPIPE does on Linux. The runtime ignores that signal, and Windows has none.</summary>
    public static void RaiseBrokenPipe()
    {
        List<Registration> registrations;
        lock (_ofBrokenPipe)
        {
            // Each further write fails too. As a second signal, that would end a command that is still stopping.
            if (_isPipeBroken)
            {
                return;
            }

            _isPipeBroken = true;
            registrations = [.. _ofBrokenPipe];
        }

        if (registrations.Count == 0)
        {
            Environment.Exit(BrokenPipeStatus);
        }

        new Thread(Deliver) { IsBackground = true }.Start();

        void Deliver()
        {
            if (registrations.FindAll(static one => one.Handle()).Count == 0)
            {
                Environment.Exit(BrokenPipeStatus);
            }
        }
    }

    private static PosixSignal? NameOf(int signal) => signal switch
    {
        Libc.SignalHangup => PosixSignal.SIGHUP,
        Libc.SignalInterrupt => PosixSignal.SIGINT,
        Libc.SignalQuit => PosixSignal.SIGQUIT,
        Libc.SignalTerminate => PosixSignal.SIGTERM,
        Libc.SignalContinue when !OperatingSystem.IsWindows() => PosixSignal.SIGCONT,
        Libc.SignalTerminalStop when !OperatingSystem.IsWindows() => PosixSignal.SIGTSTP,
        _ => null,
    };

    private sealed class Registration(int signal, Action<PosixSignalContext> handler) : IDisposable
    {
        /// <summary>Calls the handler.</summary>
        /// <returns>Whether it has canceled the default action.</returns>
        public bool Handle()
        {
            PosixSignalContext context = new((PosixSignal)signal);
            handler(context);
            return context.Cancel;
        }

        public void Dispose()
        {
            lock (_ofBrokenPipe)
            {
                _ = _ofBrokenPipe.Remove(this);
            }
        }
    }
}
