using System;
using System.Buffers;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;
using Serf.Primitives.Text;

namespace Serf.Linux.Processes;

/// <summary>
/// Starts the command line of a handler, a worker or <c>serf run</c> as <c>/bin/sh -c</c> would. A shell costs about as
/// much as a short script, so it is left out where it would only split the line at its spaces.
/// </summary>
internal readonly unsafe struct CommandStart
{
    private static readonly SearchValues<byte> _shellCharacters =
        SearchValues.Create("|&;<>()$`\\\"'*?[]#~=%{}\n\t!"u8);

    /// <summary>Entries that end with NUL bytes, then a null pointer.</summary>
    public required byte** Environment { get; init; }

    /// <summary>Becomes stdin.</summary>
    public required int Input { get; init; }

    /// <summary>Becomes stdout, and stderr unless <see cref="Errors"/> is set.</summary>
    public required int Output { get; init; }

    /// <summary>Becomes stderr.</summary>
    public int? Errors { get; init; }

    public bool LeadsGroup { get; init; }

    /// <summary>The working directory of a process that also leads a session; null for neither.</summary>
    public string? Directory { get; init; }

    /// <summary>As the shell's <c>umask</c> takes it; null for that of this process.</summary>
    public string? Umask { get; init; }

    /// <summary>The line names a program that keeps running, so it is never a builtin of the shell.</summary>
    public bool IsWorker { get; init; }

    /// <summary>The command runs only after a line on its input, and never if that is closed without one.</summary>
    public bool AwaitsPermission { get; init; }

    /// <param name="command">Ends with a NUL byte.</param>
    /// <param name="hasShell">False if the process is the program itself.</param>
    /// <returns>An error number, or 0.</returns>
    public int Start(ReadOnlySpan<byte> command, out int process, out bool hasShell)
    {
        using ThreadUmask umask = new(Umask);
        hasShell = false;
        if (umask.IsInEffect && !NeedsShell(command)
            && DirectoryVariable.EntryFor(Directory ?? ".", Environment) is { } directoryEntry)
        {
            int error = StartProgram(command, directoryEntry, out process);
            if (error == 0)
            {
                return 0;
            }

            // The events of a worker wait until its program exists. The exit of a shell would use up their attempts.
            if (IsWorker && error != Libc.ErrorNoProgram)
            {
                return error;
            }

            // Nothing has run. The shell runs a script without "#!", or gives the reason and exits with 126 or 127.
        }

        hasShell = true;
        ReadOnlySpan<byte> line = IsWorker && IsSingleProgram(command) ? [.. "exec "u8, .. command] : command;
        return StartShell(line, umask.IsInEffect ? null : Umask, out process);
    }

    // The shell must stay for a loop, a list or an assignment.
    private static bool IsSingleProgram(ReadOnlySpan<byte> command) =>
        !command.ContainsAny(";&|(\n"u8) && !FirstWordOf(command).Contains((byte)'=');

    private static ReadOnlySpan<byte> FirstWordOf(ReadOnlySpan<byte> command)
    {
        command = command.TrimStart((byte)' ');
        return command[..command.IndexOfAny((byte)' ', (byte)0)];
    }

    private bool NeedsShell(ReadOnlySpan<byte> command)
    {
        if (AwaitsPermission || command.ContainsAny(_shellCharacters))
        {
            return true;
        }

        if (IsWorker)
        {
            return false;
        }

        // The leader of a group cannot start a session. The program "setsid" would fork, and exit with 0 at once.
        if (LeadsGroup)
        {
            return true;
        }

        // Only the shell knows whether a name without a slash is one of its builtins.
        return !FirstWordOf(command).Contains((byte)'/');
    }

    private int StartProgram(ReadOnlySpan<byte> command, byte[] directoryEntry, out int process)
    {
        byte[] text = command.ToArray();
        text.AsSpan().Replace((byte)' ', (byte)0);
        nint[] words = new nint[text.AsSpan().Count((byte)0) + 1];
        fixed (byte* start = text, entry = directoryEntry)
        fixed (nint* arguments = words)
        {
            int count = 0;
            foreach (Range word in new ReadOnlySpan<byte>(text).Split((byte)0))
            {
                if (word.End.Value > word.Start.Value)
                {
                    words[count++] = (nint)(start + word.Start.Value);
                }
            }

            process = 0;
            byte** environment = DirectoryVariable.Export(entry, Environment);
            int error = count == 0 ? Libc.ErrorNotFound : Execute((byte**)arguments, environment, out process);
            NativeMemory.Free(environment);
            return error;
        }
    }

    /// <param name="umask">For a further shell to set; null for none.</param>
    private int StartShell(ReadOnlySpan<byte> command, string? umask, out int process)
    {
        // This shell has the command's environment. In bash, TMOUT would end its wait, and a function replace read.
        string steps = (AwaitsPermission ? "TMOUT= command read -r serf_permission && " : "")
            + (umask is null ? "" : "umask \"$1\" && ");
        byte[]? wrapper = steps.Length == 0 ? null : BytesOf(steps + "exec /bin/sh -c \"$0\"");
        fixed (byte* shell = "/bin/sh\0"u8, option = "-c\0"u8, line = command, first = wrapper, mask = BytesOf(umask))
        {
            byte** direct = stackalloc byte*[] { shell, option, line, null };
            byte** wrapped = stackalloc byte*[] { shell, option, first, line, mask, null };
            return Execute(wrapper is null ? direct : wrapped, Environment, out process);
        }
    }

    private int Execute(byte** arguments, byte** environment, out int process)
    {
        fixed (byte* directory = BytesOf(Directory))
        {
            return Spawn.Start(
                arguments, environment, Input, Output, Errors ?? Output, LeadsGroup, out process,
                directory: directory);
        }
    }

    private static byte[]? BytesOf(string? text) => text is null ? null : ByteText.ToBytes(text + "\0");
}
