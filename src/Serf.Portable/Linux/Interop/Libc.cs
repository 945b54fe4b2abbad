using System;
using System.Collections.Generic;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Threading;
using Serf.Linux.Portable;
using Serf.Platform;

namespace Serf.Linux.Interop;

/// <summary>
/// What the commands need of the C library, done with the classes of the runtime. Signals have their numbers on Linux,
/// and errors those of this system.
/// </summary>
internal static partial class Libc
{
    public const int SignalHangup = 1;
    public const int SignalInterrupt = 2;
    public const int SignalQuit = 3;
    public const int SignalUser1 = 10;
    public const int SignalUser2 = 12;
    public const int SignalBrokenPipe = 13;
    public const int SignalAlarm = 14;
    public const int SignalTerminate = 15;
    public const int SignalContinue = 18;
    public const int SignalTerminalStop = 20;

    public const short PollIn = 1;

    private const int PollPauseMilliseconds = 5;

    /// <summary>The signals that end a process on every system, unless it handles them.</summary>
    public static List<int> FatalSignals() =>
        [SignalHangup, SignalInterrupt, SignalQuit, SignalBrokenPipe, SignalTerminate];

    /// <summary>The runtime has no call for this, so an ignored signal stays ignored.</summary>
    public static bool ResetIgnoredSignal(int _) => false;

    public static void EndProcess(int status) => Environment.Exit(status);

    public static void FillRandom(Span<byte> destination) => RandomNumberGenerator.Fill(destination);

    public static bool IsTerminal(int descriptor) => descriptor switch
    {
        DescriptorStream.StandardInput => !Console.IsInputRedirected,
        DescriptorStream.StandardOutput => !Console.IsOutputRedirected,
        DescriptorStream.StandardError => !Console.IsErrorRedirected,
        _ => false,
    };

    /// <summary>Waits until one of the descriptors is readable.</summary>
    /// <param name="milliseconds">Negative for no limit.</param>
    /// <returns>The number of those that are.</returns>
    public static unsafe int Poll(PollEntry* entries, int count, int milliseconds)
    {
        long end = milliseconds < 0 ? long.MaxValue : Environment.TickCount64 + milliseconds;
        while (true)
        {
            int readyCount = 0;
            foreach (ref PollEntry entry in new Span<PollEntry>(entries, count))
            {
                bool isReady = entry.Descriptor >= 0 && IsReadable(entry.Descriptor);
                entry.Returned = isReady ? PollIn : default;
                readyCount += isReady ? 1 : 0;
            }

            if (readyCount > 0 || Environment.TickCount64 >= end)
            {
                return readyCount;
            }

            Thread.Sleep(PollPauseMilliseconds);
        }
    }

    private static bool IsReadable(int descriptor)
    {
        if (!OpenFiles.IsForeign(descriptor))
        {
            return OpenFiles.Find(descriptor)?.Reader?.Poll(TimeSpan.Zero) ?? true;
        }

        using Socket socket = new(new SafeSocketHandle(descriptor, ownsHandle: false));
        return socket.Poll(TimeSpan.Zero, SelectMode.SelectRead);
    }
}
