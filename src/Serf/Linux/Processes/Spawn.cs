using System;
using System.Buffers;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;
using Serf.Primitives.Text;

namespace Serf.Linux.Processes;

/// <summary>
/// Starts shell commands with <c>posix_spawn</c>, which is safe in a process with many threads. Results are
/// error numbers, or 0.
/// </summary>
internal static unsafe class Spawn
{
    // Bytes for an opaque structure of any C library (glibc: 336 and 80). A signal set has 128.
    private const int OpaqueSize = 1024;
    private const int SignalSetSize = 128;

    // The first byte of a signal set without the signals 1 to 3.
    private const byte AllButFirstThree = 0xf8;
    private static readonly SearchValues<char> _shellCharacters =
        SearchValues.Create("|&;<>()$`\\\"'*?[]#~=%{}\n\t!");

    /// <summary>
    /// Undoes an inherited "ignored" for SIGCHLD: the kernel would drop the exit codes of handlers. Call this
    /// before the first start.
    /// </summary>
    public static void KeepExitStatuses() => Libc.ResetIgnoredSignal(Libc.SignalChild);

    /// <summary>
    /// Starts <c>/bin/sh -c COMMAND</c>. All signals have their default action: a child would inherit that
    /// the runtime ignores SIGPIPE.
    /// </summary>
    /// <param name="command">Ends with a NUL byte.</param>
    /// <param name="environment">Entries that end with NUL bytes, then a null pointer.</param>
    /// <param name="input">Becomes stdin.</param>
    /// <param name="output">Becomes stdout and stderr.</param>
    /// <param name="ownGroup">Makes the process the leader of a process group.</param>
    /// <param name="directory">
    /// That of a command, which also leads a session and has the umask 022; null for a handler.
    /// </param>
    /// <param name="umask">That of a handler; null for the one of this process.</param>
    public static int Shell(
        byte* command, byte** environment, int input, int output, bool ownGroup, out int process,
        string? directory = null, string? umask = null)
    {
        ReadOnlySpan<byte> path = directory is null ? default : ByteText.ToBytes(directory + "\0");
        string? wanted = directory is null ? umask : "022";
        ReadOnlySpan<byte> mask = wanted is null ? default : ByteText.ToBytes(wanted + "\0");

        // posix_spawn cannot set a umask, and this process's own applies to all of its threads.
        ReadOnlySpan<byte> setsMask = "umask \"$1\" && exec /bin/sh -c \"$0\"\0"u8;
        fixed (byte* shell = "/bin/sh\0"u8, option = "-c\0"u8, place = path, first = setsMask, last = mask)
        {
            byte** arguments = stackalloc byte*[] { shell, option, command, null, null, null };
            if (wanted is not null)
            {
                arguments[2] = first;
                arguments[3] = command;
                arguments[4] = last;
            }

            return Start(shell, arguments, environment, input, output, output, ownGroup, out process, directory: place);
        }
    }

    /// <summary>
    /// Starts a program without a shell, unless the command has characters that only a shell understands. The
    /// program inherits this process's stderr.
    /// </summary>
    /// <param name="environment">As for <see cref="Shell"/>.</param>
    /// <param name="umask">As for <see cref="Shell"/>.</param>
    public static int Program(
        string command, byte** environment, int input, int output, out int process, string? umask = null)
    {
        // The shell can exec a single program, but must stay for a loop, a list or an assignment.
        bool isSingle = !command.AsSpan().ContainsAny(";&|(\n") && !command.Split(' ')[0].Contains('=');
        string[] words = command.AsSpan().ContainsAny(_shellCharacters)
            ? ["/bin/sh", "-c", isSingle ? "exec " + command : command]
            : command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (umask is not null)
        {
            words = ["/bin/sh", "-c", "umask \"$0\" && exec \"$@\"", umask, .. words];
        }

        return Program(words, environment, input, output, ownGroup: true, out process);
    }

    /// <summary>Starts a program with the environment, stdin, stderr and process group of this process.</summary>
    public static int Child(ReadOnlySpan<string> words, int output, out int process, bool keepsIgnored = false)
    {
        KeepExitStatuses();
        byte** environment = Libc.GetEnvironment();
        int error = Program(words, environment, input: 0, output, ownGroup: false, out process, keepsIgnored);
        Libc.FreeEnvironment(environment);
        return error;
    }

    /// <returns>The wait status of a child, once it has ended.</returns>
    public static int Wait(int process)
    {
        int status = 0;
        while (Libc.WaitProcess(process, &status, 0) < 0)
        {
            // A signal has interrupted the call.
        }

        return status;
    }

    /// <summary>Starts a program without a shell.</summary>
    /// <param name="words">The program and its arguments.</param>
    /// <param name="environment">As for <see cref="Shell"/>.</param>
    /// <param name="ownGroup">As for <see cref="Shell"/>.</param>
    /// <param name="keepsIgnored">SIGHUP, SIGINT and SIGQUIT stay ignored if they are, as by nohup.</param>
    /// <param name="errors">Becomes stderr; -1 to inherit this process's stderr.</param>
    /// <param name="blocksInterrupt">The program starts with SIGINT blocked.</param>
    public static int Program(
        ReadOnlySpan<string> words, byte** environment, int input, int output, bool ownGroup, out int process,
        bool keepsIgnored = false, int errors = -1, bool blocksInterrupt = false)
    {
        process = 0;
        if (words.IsEmpty)
        {
            return Libc.ErrorNotFound;
        }

        nint* arguments = stackalloc nint[words.Length + 1];
        try
        {
            for (int index = 0; index < words.Length; index++)
            {
                byte[] word = ByteText.ToBytes(words[index] + "\0");
                arguments[index] = (nint)NativeMemory.Alloc((nuint)word.Length);
                word.CopyTo(new Span<byte>((void*)arguments[index], word.Length));
            }

            arguments[words.Length] = 0;
            byte** list = (byte**)arguments;
            return Start(
                list[0], list, environment, input, output, errors, ownGroup, out process, keepsIgnored,
                blocksInterrupt);
        }
        finally
        {
            for (int index = 0; index < words.Length; index++)
            {
                NativeMemory.Free((void*)arguments[index]);
            }
        }
    }

    /// <param name="program">Looked up in PATH if it has no slash.</param>
    /// <param name="errors">Becomes stderr; -1 to inherit this process's stderr.</param>
    private static int Start(
        byte* program, byte** arguments, byte** environment, int input, int output, int errors, bool ownGroup,
        out int process, bool keepsIgnored = false, bool blocksInterrupt = false, byte* directory = null)
    {
        int started = 0;
        ulong* opaque = stackalloc ulong[((2 * OpaqueSize) + SignalSetSize) / sizeof(ulong)];
        byte* attributes = (byte*)opaque;
        byte* actions = attributes + OpaqueSize;
        byte* signals = actions + OpaqueSize;
        _ = Libc.SpawnAttributesInit(attributes);
        int flags = Libc.SpawnSetSignalDefault | Libc.SpawnSetSignalMask;
        flags |= directory is not null ? Libc.SpawnSetSession : ownGroup ? Libc.SpawnSetGroup : 0;
        _ = Libc.SpawnAttributesSetFlags(attributes, (short)flags);

        // sigfillset would leave out two signals of the C library, and a child would start with those
        // ignored.
        new Span<byte>(signals, SignalSetSize).Fill(0xff);
        signals[0] = keepsIgnored ? AllButFirstThree : signals[0];
        _ = Libc.SpawnAttributesSetSignalDefault(attributes, signals);
        new Span<byte>(signals, SignalSetSize).Clear();
        signals[0] = (byte)(blocksInterrupt ? 1 << (Libc.SignalInterrupt - 1) : 0);
        _ = Libc.SpawnAttributesSetSignalMask(attributes, signals);
        _ = Libc.SpawnFileActionsInit(actions);

        // These calls fail if there is no memory.
        int error = Libc.SpawnFileActionsAddDuplicate(actions, input, 0);
        error = error != 0 ? error : Libc.SpawnFileActionsAddDuplicate(actions, output, 1);
        if (errors >= 0)
        {
            error = error != 0 ? error : Libc.SpawnFileActionsAddDuplicate(actions, errors, 2);
        }

        if (directory is not null)
        {
            error = error != 0 ? error : Libc.SpawnFileActionsAddDirectory(actions, directory);
        }

        if (error == 0)
        {
            error = Libc.PosixSpawn(&started, program, actions, attributes, arguments, environment);
        }

        _ = Libc.SpawnFileActionsDestroy(actions);
        _ = Libc.SpawnAttributesDestroy(attributes);
        process = error == 0 ? started : 0;
        return error;
    }
}
