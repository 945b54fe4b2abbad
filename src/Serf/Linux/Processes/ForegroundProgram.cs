using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives.Text;

namespace Serf.Linux.Processes;

/// <summary>
/// Runs a program in place of this one: the program inherits stdin and stdout, and receives this process's
/// signals.
/// </summary>
internal static class ForegroundProgram
{
    // The kernel reads no more of a script.
    private const int FirstLineSizeMax = 256;

    private static readonly int[] _forwarded =
    [
        Libc.SignalHangup, Libc.SignalInterrupt, Libc.SignalQuit, Libc.SignalTerminate, Libc.SignalUser1,
        Libc.SignalUser2,
    ];

    /// <summary>Checks what can be known before the start.</summary>
    /// <param name="path">The variable PATH; null for the default of the C library.</param>
    /// <param name="file">The file of the program.</param>
    /// <returns>Null, or why the program cannot start.</returns>
    public static string? Check(string program, string? path, out string file)
    {
        string[] files = program.Contains('/', StringComparison.Ordinal) ? [program] : Array.ConvertAll(
            (path ?? "/bin:/usr/bin").Split(':'), one => (one.Length == 0 ? "." : one) + "/" + program);
        file = Array.Find(files, IsExecutable) ?? "";
        if (file.Length == 0)
        {
            return "was not found or is not executable";
        }

        ReadOnlySpan<byte> line = FirstLineOf(file);
        ReadOnlySpan<byte> words = line.StartsWith("#!"u8) ? line[2..].TrimStart(" \t"u8) : [];
        ReadOnlySpan<byte> interpreter = words.IndexOfAny(" \t"u8) is >= 0 and int end ? words[..end] : words;
        return interpreter.IsEmpty || IsExecutable(ByteText.FromBytes(interpreter))
            ? null
            : $"needs {GoText.Quote(interpreter)}, which was not found or is not executable";
    }

    /// <param name="file">From <see cref="Check"/>.</param>
    /// <param name="hasStarted">False if no process has run.</param>
    /// <returns>Null, or why the program has failed.</returns>
    public static string? Run(ReadOnlySpan<string> words, string file, out bool hasStarted)
    {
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

            error = Spawn.Child(words, output: 1, out process, keepsIgnored: true);

            // Shells and cron run a text file without "#!" as a script.
            if (error == Libc.ErrorNoProgram && !FirstLineOf(file).Contains((byte)0))
            {
                error = Spawn.Child(["/bin/sh", file, .. words[1..]], output: 1, out process, keepsIgnored: true);
            }
        }

        int status = error == 0 ? Spawn.Wait(process) : 0;
        registrations.ForEach(static registration => registration.Dispose());
        hasStarted = error == 0;
        return error != 0 ? Errno.Text(error) : status == 0 ? null : new ExitStatus(status).ToString();
    }

    private static bool IsExecutable(string file) => Libc.TryStat(file, out FileStat stat)
        && stat.IsRegular && Libc.CheckAccess(file, Libc.AccessRun) == 0;

    // Empty if the file cannot be read.
    private static ReadOnlySpan<byte> FirstLineOf(string file)
    {
        byte[] start = new byte[FirstLineSizeMax];
        int descriptor = Libc.OpenFile(file, 0);
        int count = 0;
        _ = descriptor < 0 ? 0 : Libc.ReadAt(descriptor, 0, start, out count);
        Descriptors.Close(ref descriptor);
        return start.AsSpan(0, Array.IndexOf(start, (byte)'\n', 0, count) is >= 0 and int end ? end : count);
    }
}
