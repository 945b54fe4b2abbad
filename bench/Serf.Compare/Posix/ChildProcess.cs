using System;
using System.Collections;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Text;
using System.Threading;

namespace Serf.Compare.Posix;

/// <summary>
/// A child process. Disposing kills it, and an interrupt of this program kills all children. posix_spawn starts it,
/// because the base library takes longer than the programs under test.
/// </summary>
internal sealed unsafe class ChildProcess : IDisposable
{
    // More bytes than any C library needs for its attribute and action objects.
    private const int OpaqueSize = 1024;
    private const int SignalSetSize = 128;
    private const short FlagsOfFreshSignals = 4 | 8;

    private static readonly Lock _gate = new();
    private static readonly HashSet<int> _running = [];
    private static readonly string[] _environment = EnvironmentWithoutSettings();

    private int _status;

    private ChildProcess(int id) => Id = id;

    public int Id { get; }

    public bool HasEnded { get; private set; }

    /// <summary>The exit code, or 128 plus the signal that killed the process.</summary>
    public int ExitCode => (_status & 0x7f) == 0 ? (_status >> 8) & 0xff : 128 + (_status & 0x7f);

    /// <summary>The processor time of the process with all its threads, without its children.</summary>
    public TimeSpan ProcessorTime
    {
        get
        {
            // See clock_getcpuclockid(3) for the numbers of process clocks.
            const int ScheduledTime = 2;
            long* time = stackalloc long[2];
            return Libc.ClockTime((~Id << 3) | ScheduledTime, time) == 0
                ? TimeSpan.FromSeconds(time[0]) + TimeSpan.FromTicks(time[1] / TimeSpan.NanosecondsPerTick)
                : throw new InvalidOperationException($"Process {Id} has no clock any more.");
        }
    }

    /// <param name="words">The program and its arguments.</param>
    /// <param name="outputPath">The file for standard output and standard error.</param>
    /// <param name="variables">More entries of its environment.</param>
    public static ChildProcess Start(IReadOnlyList<string> words, string outputPath, params string[] variables) =>
        Start(words, outputPath, -1, variables);

    /// <param name="words">The program and its arguments.</param>
    /// <param name="output">A descriptor for standard output and standard error.</param>
    public static ChildProcess Start(IReadOnlyList<string> words, int output) => Start(words, null, output, []);

    /// <summary>Kills all children and prevents further starts.</summary>
    public static void EndAll()
    {
        _gate.Enter();
        foreach (int id in _running)
        {
            _ = Libc.Kill(id, Libc.SignalKill);
        }

        // Their files are deleted next.
        foreach (int id in _running)
        {
            _ = Libc.WaitProcess(id, null, 0);
        }
    }

    public void Send(int signal) => _ = Libc.Kill(Id, signal);

    /// <summary>Returns whether the process has ended, without waiting for it.</summary>
    public bool Look() => HasEnded || Reap(Libc.NoHang);

    public void Dispose()
    {
        if (!HasEnded)
        {
            Send(Libc.SignalKill);
            Reap(0);
        }
    }

    private bool Reap(int options)
    {
        int status;
        if (Libc.WaitProcess(Id, &status, options) == Id)
        {
            lock (_gate)
            {
                _running.Remove(Id);
            }

            _status = status;
            HasEnded = true;
        }

        return HasEnded;
    }

    private static ChildProcess Start(IReadOnlyList<string> words, string? outputPath, int output, string[] variables)
    {
        byte** arguments = Texts(words);
        byte** environment = Texts([.. _environment, .. variables]);
        byte* path = (byte*)Marshal.StringToCoTaskMemUTF8(outputPath);
        try
        {
            lock (_gate)
            {
                int error = Spawn(arguments, environment, path, output, out int id);
                if (error != 0)
                {
                    throw new InvalidOperationException($"{words[0]}: {Marshal.GetPInvokeErrorMessage(error)}");
                }

                _running.Add(id);
                return new ChildProcess(id);
            }
        }
        finally
        {
            Free(arguments);
            Free(environment);
            Marshal.FreeCoTaskMem((nint)path);
        }
    }

    /// <summary>A child would inherit the signals that the runtime ignores, so the defaults are restored.</summary>
    private static int Spawn(byte** arguments, byte** environment, byte* outputPath, int output, out int id)
    {
        byte* attributes = stackalloc byte[OpaqueSize];
        byte* actions = stackalloc byte[OpaqueSize];
        byte* signals = stackalloc byte[SignalSetSize];
        _ = Libc.SpawnAttributesInit(attributes);
        _ = Libc.SpawnAttributesSetFlags(attributes, FlagsOfFreshSignals);
        new Span<byte>(signals, SignalSetSize).Fill(0xff);
        _ = Libc.SpawnAttributesSetSignalDefault(attributes, signals);
        new Span<byte>(signals, SignalSetSize).Clear();
        _ = Libc.SpawnAttributesSetSignalMask(attributes, signals);
        _ = Libc.SpawnActionsInit(actions);
        fixed (byte* nothing = "/dev/null\0"u8)
        {
            _ = Libc.SpawnActionsAddOpen(actions, 0, nothing, Libc.OpenRead, 0);
        }

        if (outputPath != null)
        {
            const int Flags = Libc.OpenWrite | Libc.OpenCreate | Libc.OpenTruncate;
            _ = Libc.SpawnActionsAddOpen(actions, 1, outputPath, Flags, 0x1a4);
        }
        else
        {
            _ = Libc.SpawnActionsAddDuplicate(actions, output, 1);
        }

        _ = Libc.SpawnActionsAddDuplicate(actions, 1, 2);
        int started = 0;
        int error = Libc.Spawn(&started, arguments[0], actions, attributes, arguments, environment);
        _ = Libc.SpawnActionsDestroy(actions);
        _ = Libc.SpawnAttributesDestroy(attributes);
        id = started;
        return error;
    }

    private static byte** Texts(IReadOnlyList<string> texts)
    {
        byte** list = (byte**)NativeMemory.AllocZeroed((nuint)texts.Count + 1, (nuint)sizeof(byte*));
        for (int index = 0; index < texts.Count; index++)
        {
            list[index] = (byte*)Marshal.StringToCoTaskMemUTF8(texts[index]);
        }

        return list;
    }

    private static void Free(byte** list)
    {
        for (byte** text = list; *text != null; text++)
        {
            Marshal.FreeCoTaskMem((nint)(*text));
        }

        NativeMemory.Free(list);
    }

    /// <summary>Variables for this program's runtime or for serf commands must not reach the children.</summary>
    private static string[] EnvironmentWithoutSettings()
    {
        List<string> entries = [];
        StringBuilder entry = new();
        foreach (DictionaryEntry variable in Environment.GetEnvironmentVariables())
        {
            string name = (string)variable.Key;
            if (!name.StartsWith("SERF_", StringComparison.Ordinal)
                && !name.StartsWith("DOTNET_", StringComparison.Ordinal) && name != "STATE_DIRECTORY")
            {
                entries.Add(entry.Clear().Append(name).Append('=').Append(variable.Value).ToString());
            }
        }

        return [.. entries];
    }
}
