using System;
using System.IO;

namespace Serf.Posix;

/// <summary>Runs a program without a shell, and waits for its end.</summary>
internal static unsafe class ChildProgram
{
    private const uint OwnerOnly = 0b110_000_000;

    /// <summary>Output and errors of the program go to this process's stdout and stderr.</summary>
    /// <param name="words">The program, looked up in PATH if it has no slash, and its arguments.</param>
    /// <param name="input">Its stdin: an unlinked file, so that the program need not read it.</param>
    /// <returns>Null, or why it failed.</returns>
    public static string? Run(ReadOnlySpan<string> words, ReadOnlySpan<byte> input)
    {
        Spawn.KeepExitStatuses();
        int file = Libc.MakeMemoryFile();
        string place = file < 0 ? Path.GetTempPath() : "memory";
        file = file < 0 ? MakeTemporaryFile(place) : file;
        int error = file < 0 ? -file : Libc.WriteAt(file, 0, input);
        if (error != 0)
        {
            Spawn.Close(ref file);
            return $"cannot store its input in {place}: {Spawn.ErrorText(error)}";
        }

        byte** environment = Libc.GetEnvironment();
        error = Spawn.Program(words, environment, file, output: 1, ownGroup: false, out int process);
        Libc.FreeEnvironment(environment);
        Spawn.Close(ref file);
        if (error != 0)
        {
            return Spawn.ErrorText(error);
        }

        int status = 0;
        while (Libc.WaitProcess(process, &status, 0) < 0)
        {
            // A signal has interrupted the call.
        }

        ExitStatus exit = new(status);
        return exit.IsSuccess ? null : exit.ToString();
    }

    // For Linux before 3.17, and for sandboxes without memfd_create. Returns the descriptor, or the negated
    // error number.
    private static int MakeTemporaryFile(string directory)
    {
        Span<byte> random = stackalloc byte[12];
        Libc.FillRandom(random);
        string path = Path.Join(directory, "serf-" + Convert.ToHexStringLower(random));
        int file = Libc.OpenFile(path, Libc.OpenReadWrite | Libc.OpenCreate | Libc.OpenExclusive, OwnerOnly);
        if (file >= 0)
        {
            Libc.RemoveFile(path);
        }

        return file;
    }
}
