using System.Collections.Generic;
using System.Runtime.InteropServices;

namespace Serf.Linux.Interop;

// Signals.
internal static partial class Libc
{
    public const int SignalHangup = 1;
    public const int SignalInterrupt = 2;
    public const int SignalQuit = 3;
    public const int SignalTrap = 5;
    public const int SignalAbort = 6;
    public const int SignalKill = 9;
    public const int SignalUser1 = 10;
    public const int SignalUser2 = 12;
    public const int SignalBrokenPipe = 13;
    public const int SignalAlarm = 14;
    public const int SignalTerminate = 15;
    public const int SignalStackFault = 16;
    public const int SignalChild = 17;
    public const int SignalContinue = 18;
    public const int SignalTerminalStop = 20;
    public const int SignalProcessorLimit = 24;
    public const int SignalFileLimit = 25;
    public const int SignalVirtualAlarm = 26;
    public const int SignalProfile = 27;
    public const int SignalInputOutput = 29;
    public const int SignalPower = 30;
    public const int SignalSystemCall = 31;

    // The C library and the runtime use the real-time signals before this one.
    private const int SignalRealTimeFirst = 35;
    private const int SignalRealTimeLast = 64;

    // More than struct sigaction, which is 152 bytes on 64-bit Linux.
    private const int SignalActionCount = 32;

    private const nint SignalDefault = 0;
    private const nint SignalIgnored = 1;

    /// <summary>
    /// The signals that end a process unless it handles them. Processor faults belong to the runtime.
    /// </summary>
    public static List<int> FatalSignals()
    {
        List<int> signals =
        [
            SignalHangup, SignalInterrupt, SignalQuit, SignalTrap, SignalAbort, SignalUser1, SignalUser2,
            SignalBrokenPipe, SignalAlarm, SignalTerminate, SignalStackFault, SignalProcessorLimit,
            SignalFileLimit, SignalVirtualAlarm, SignalProfile, SignalInputOutput, SignalPower,
            SignalSystemCall,
        ];
        for (int signal = SignalRealTimeFirst; signal <= SignalRealTimeLast; signal++)
        {
            signals.Add(signal);
        }

        return signals;
    }

    /// <summary>
    /// Resets an ignored signal to its default action. A signal with a handler stays as it is, because the
    /// handler may be the runtime's.
    /// </summary>
    /// <returns>Whether the signal was ignored.</returns>
    public static bool ResetIgnoredSignal(int signal)
    {
        bool isIgnored = IsIgnored(signal);
        if (isIgnored)
        {
            _ = SetSignalHandler(signal, SignalDefault);
        }

        return isIgnored;
    }

    public static unsafe bool IsIgnored(int signal)
    {
        // The handler is the first member of struct sigaction.
        nint* action = stackalloc nint[SignalActionCount];
        return ExchangeSignalAction(signal, null, action) == 0 && *action == SignalIgnored;
    }

    /// <returns>The previous action, for <see cref="RestoreSignal"/>.</returns>
    public static unsafe nint[] IgnoreSignal(int signal)
    {
        nint[] action = new nint[SignalActionCount];
        fixed (nint* previous = action)
        {
            _ = ExchangeSignalAction(signal, null, previous);
        }

        _ = SetSignalHandler(signal, SignalIgnored);
        return action;
    }

    /// <param name="action">From <see cref="IgnoreSignal"/>.</param>
    public static unsafe void RestoreSignal(int signal, nint[] action)
    {
        fixed (nint* next = action)
        {
            _ = ExchangeSignalAction(signal, next, null);
        }
    }

    /// <summary>Resets a signal to its default action, even if the runtime has a handler.</summary>
    public static void ResetSignal(int signal) => _ = SetSignalHandler(signal, SignalDefault);

    [LibraryImport("libc", EntryPoint = "sigaction")]
    private static unsafe partial int ExchangeSignalAction(int signal, nint* action, nint* previous);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint SetSignalHandler(int signal, nint handler);
}
