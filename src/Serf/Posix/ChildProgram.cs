using System;

namespace Serf.Posix;

/// <summary>Runs a program without a shell, and waits for its end.</summary>
internal static unsafe class ChildProgram
{
    /// <summary>Output and errors of the program go to this process's stdout and stderr.</summary>
    /// <param name="words">The program, looked up in PATH if it has no slash, and its arguments.</param>
    /// <param name="input">Its stdin: a file in memory, so that the program does not have to read it.</param>
    /// <returns>Null, or why it failed.</returns>
    public static string? Run(ReadOnlySpan<string> words, ReadOnlySpan<byte> input)
    {
        Spawn.KeepExitStatuses();
        int file = Libc.MakeMemoryFile();
        int error = file < 0 ? -file : Libc.WriteAt(file, 0, input);
        int process = 0;
        if (error == 0)
        {
            byte** environment = Libc.GetEnvironment();
            error = Spawn.Program(words, environment, file, output: 1, ownGroup: false, out process);
            Libc.FreeEnvironment(environment);
        }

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
}
