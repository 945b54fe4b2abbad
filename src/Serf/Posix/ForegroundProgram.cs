using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Threading;

namespace Serf.Posix;

/// <summary>
/// Runs a program in place of this one: the program inherits stdin and stdout, and receives this process's
/// signals.
/// </summary>
internal static unsafe class ForegroundProgram
{
    private static readonly int[] _forwarded =
    [
        Libc.SignalHangup, Libc.SignalInterrupt, Libc.SignalQuit, Libc.SignalTerminate, Libc.SignalUser1,
        Libc.SignalUser2,
    ];

    /// <summary>Whether the program exists, and this process may run it.</summary>
    /// <param name="path">The variable PATH; null for the default of the C library.</param>
    public static bool Exists(string program, string? path) => Array.Exists(
        program.Contains('/', StringComparison.Ordinal) ? [""] : (path ?? "/bin:/usr/bin").Split(':'),
        directory =>
        {
            string file = directory.Length == 0 ? program : directory + "/" + program;
            return Libc.TryGetFacts(file, out FileFacts facts) && facts.IsRegular
                && Libc.CheckAccess(file, Libc.AccessRun) == 0;
        });

    /// <returns>Null, or why the program has failed.</returns>
    public static string? Run(ReadOnlySpan<string> words)
    {
        Spawn.KeepExitStatuses();
        Lock gate = new();
        int process = 0;
        int error;

        // A terminal sends the signals of its keys to the program itself.
        bool hasTerminal = Libc.IsTerminal(0) || Libc.IsTerminal(1) || Libc.IsTerminal(2);
        List<PosixSignalRegistration> registrations = [];
        lock (gate)
        {
            foreach (int signal in _forwarded)
            {
                bool isKey = hasTerminal && signal is Libc.SignalInterrupt or Libc.SignalQuit;
                registrations.Add(PosixSignalRegistration.Create((PosixSignal)signal, context =>
                {
                    context.Cancel = true;
                    lock (gate)
                    {
                        _ = isKey || process == 0 ? 0 : Libc.SendSignal(process, signal);
                    }
                }));
            }

            byte** environment = Libc.GetEnvironment();
            error = Spawn.Program(
                words, environment, input: 0, output: 1, ownGroup: false, out process, keepsIgnored: true);
            Libc.FreeEnvironment(environment);
        }

        int status = 0;
        while (error == 0 && Libc.WaitProcess(process, &status, 0) < 0)
        {
            // A signal has interrupted the call.
        }

        registrations.ForEach(static registration => registration.Dispose());
        return error != 0 ? Spawn.ErrorText(error) : status == 0 ? null : new ExitStatus(status).ToString();
    }
}
