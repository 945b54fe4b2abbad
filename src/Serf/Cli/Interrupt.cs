using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;

namespace Serf.Cli;

/// <summary>
/// Runs an action on another thread at the first SIGINT. A second SIGINT terminates the program.
/// </summary>
internal sealed class Interrupt : IDisposable
{
    // The terminal and a parent process may both forward the same key press. Two signals within this time are
    // treated as one.
    private const int LaterMilliseconds = 500;

    private readonly List<IDisposable> _registrations = [];
    private readonly Action<int> _action;
    private long _first;

    /// <param name="onAnySignal">Treats every signal that would end the program like SIGINT.</param>
    public Interrupt(Action action, bool onAnySignal = false)
        : this(_ => action(), onAnySignal)
    {
    }

    /// <param name="action">Receives the number of the signal.</param>
    /// <inheritdoc cref="Interrupt(Action, bool)" path="/param"/>
    public Interrupt(Action<int> action, bool onAnySignal)
    {
        _action = action;

        // A shell ignores SIGINT for a command in the background, and the runtime would keep that.
        Libc.ResetIgnoredSignal(Libc.SignalInterrupt);

        // Any other signal that is ignored, as by nohup, stays ignored.
        foreach (int signal in onAnySignal ? Libc.FatalSignals() : [Libc.SignalInterrupt])
        {
            _registrations.Add(CommandSignals.Register(signal, context => Handle(context, signal)));
        }
    }

    /// <summary>
    /// Restores the default action, unless the program is already exiting after a signal: a second signal
    /// from the same key press must not kill it.
    /// </summary>
    public void Dispose()
    {
        if (Interlocked.Read(ref _first) == 0)
        {
            _registrations.ForEach(static registration => registration.Dispose());
        }
    }

    // Two calls may run at the same time.
    private void Handle(PosixSignalContext context, int signal)
    {
        long now = Math.Max(Environment.TickCount64, 1);
        long first = Interlocked.CompareExchange(ref _first, now, 0);

        // Each further write to a closed pipe brings its signal again, which must not end a command that is stopping.
        context.Cancel = first == 0 || now - first < LaterMilliseconds || signal == Libc.SignalBrokenPipe;
        if (first == 0)
        {
            _action(signal);
        }
    }
}
