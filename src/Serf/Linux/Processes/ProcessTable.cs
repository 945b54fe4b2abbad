using System;
using System.Buffers.Text;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Text;
using Serf.Linux.Interop;
using Serf.Primitives.Text;

namespace Serf.Linux.Processes;

/// <summary>Finds processes that are not children of this one, in <c>/proc</c>.</summary>
internal static partial class ProcessTable
{
    private const int ParentField = 1;
    private const int StartField = 19;
    private const int EnvironmentSizeMax = 1 << 20;
    private const int ArgumentsSizeMax = 16 * 1024;
    private const int AncestorCountMax = 32;

    // A process has inherited its output as a low descriptor. A server may have thousands of higher ones.
    private const int InheritedCountMax = 64;

    // Linux reports process times in this unit on every machine.
    private const int TicksPerSecond = 100;

    /// <summary>
    /// The start of a process, in ticks since the start of the machine. The kernel reuses process IDs, and
    /// the start time distinguishes two processes with the same ID.
    /// </summary>
    /// <returns>0 if it has ended, or if /proc is not mounted.</returns>
    public static ulong StartOf(int process) => FieldOf(process, StartField);

    /// <summary>The present, in the unit of <see cref="StartOf"/>; 0 if it is not known.</summary>
    public static ulong CurrentTick() => (ulong)(Libc.TimeSinceBoot().TotalSeconds * TicksPerSecond);

    /// <summary>
    /// The start of a new child. Mostly the clock tells it, and /proc would add a twentieth to the cost of a short run.
    /// </summary>
    /// <param name="tickBefore">The <see cref="CurrentTick"/> before the child was started.</param>
    public static ulong StartOfChild(int process, ulong tickBefore) =>
        tickBefore != 0 && tickBefore == CurrentTick() ? tickBefore : StartOf(process);

    /// <returns>0 if the process has ended, or if /proc is not mounted.</returns>
    public static int ParentOf(int process) => (int)FieldOf(process, ParentField);

    /// <summary>A process, followed by its descendants.</summary>
    public static List<int> Tree(int root)
    {
        List<(int Process, int Parent)> all = All().ConvertAll(static process => (process, ParentOf(process)));
        List<int> tree = [root];
        for (int index = 0; index < tree.Count; index++)
        {
            foreach ((int process, int parent) in all)
            {
                tree.AddRange(parent == tree[index] && process != root ? [process] : []);
            }
        }

        return tree;
    }

    /// <summary>Whether the process leads a process group.</summary>
    public static bool LeadsGroup(int process) => Libc.GroupOf(process) == process && StartOf(process) != 0;

    public static void SignalGroup(int group, params ReadOnlySpan<int> signals)
    {
        foreach (int signal in signals)
        {
            _ = Libc.SendSignal(-group, signal);
        }
    }

    /// <summary>Finds the oldest leader of a session that was started with these variables.</summary>
    /// <param name="variables">As <c>NAME=value</c>.</param>
    /// <returns>0 if there is none.</returns>
    public static int FindSession(string[] variables)
    {
        byte[] environment = new byte[EnvironmentSizeMax];
        int oldest = 0;
        foreach (int process in All().FindAll(static process => Libc.SessionOf(process) == process))
        {
            int file = Libc.OpenFile($"/proc/{process}/environ", Libc.OpenReadOnly);
            _ = Libc.ReadAt(file, 0, environment.AsSpan(1), out int size);
            Descriptors.Close(ref file);
            bool Has(string variable) =>
                environment.AsSpan(0, size + 1).IndexOf(ByteText.ToBytes($"\0{variable}\0")) >= 0;

            if (Array.TrueForAll(variables, Has) && (oldest == 0 || StartOf(process) < StartOf(oldest)))
            {
                oldest = process;
            }
        }

        return oldest;
    }

    /// <summary>A variable of the nearest ancestor that has the variable <paramref name="mark"/>.</summary>
    /// <returns>Null if it lacks the variable, or this user may inspect no such ancestor.</returns>
    public static string? VariableOfAncestor(string mark, string name)
    {
        byte[] environment = new byte[EnvironmentSizeMax];
        int process = ParentOf(Environment.ProcessId);
        for (int depth = 0; process > 1 && depth < AncestorCountMax; depth++, process = ParentOf(process))
        {
            int file = Libc.OpenFile($"/proc/{process}/environ", Libc.OpenReadOnly);
            _ = Libc.ReadAt(file, 0, environment, out int size);
            Descriptors.Close(ref file);
            string[] entries = ByteText.FromBytes(environment.AsSpan(0, size)).Split('\0');
            string? ValueOf(string key) =>
                Array.Find(entries, entry => entry.StartsWith(key + "=", StringComparison.Ordinal))?.Split('=', 2)[1];

            if (ValueOf(mark) is not null)
            {
                return ValueOf(name);
            }
        }

        return null;
    }

    /// <summary>Searches a process, the session that it may lead, and their descendants for such arguments.</summary>
    public static List<int> FindInSession(int leader, Predicate<List<string>> isMeant)
    {
        bool Belongs(int process)
        {
            // A program such as sudo may begin another session.
            for (int depth = 0; process > 1 && depth < AncestorCountMax; depth++, process = ParentOf(process))
            {
                if (process == leader || Libc.SessionOf(process) == leader)
                {
                    return true;
                }
            }

            return false;
        }

        ulong start = StartOf(leader);
        return All().FindAll(process => StartOf(process) >= start && Belongs(process) && isMeant(ArgumentsOf(process)));
    }

    /// <summary>Finds the oldest other process that has a pipe of this one open.</summary>
    /// <param name="age">That of the pipe. Older processes cannot have inherited it.</param>
    /// <returns>0 if there is none that this user may inspect.</returns>
    public static int FindWriter(int descriptor, TimeSpan age)
    {
        string pipe = TargetOf($"/proc/self/fd/{descriptor}");
        (int oldest, ulong oldestStart) = (0, ulong.MaxValue);
        foreach (int process in pipe.Length > 0 ? All() : [])
        {
            ulong start = StartOf(process);
            bool isCandidate = process != Environment.ProcessId && start != 0 && start < oldestStart
                && AgeOf(start) < age + TimeSpan.FromSeconds(1);
            for (int other = 0; isCandidate && oldest != process && other < InheritedCountMax; other++)
            {
                if (TargetOf($"/proc/{process}/fd/{other}") == pipe)
                {
                    (oldest, oldestStart) = (process, start);
                }
            }
        }

        return oldest;
    }

    /// <summary>Whether a pipe of this process is the stdout or the stderr of another.</summary>
    public static bool PrintsTo(int process, int descriptor)
    {
        string pipe = TargetOf($"/proc/self/fd/{descriptor}");
        return pipe.Length > 0
            && (TargetOf($"/proc/{process}/fd/1") == pipe || TargetOf($"/proc/{process}/fd/2") == pipe);
    }

    /// <summary>The first 15 bytes of the name of a process's program; empty if it has ended.</summary>
    public static string NameOf(int process)
    {
        Span<byte> name = stackalloc byte[16];
        int file = Libc.OpenFile($"/proc/{process}/comm", Libc.OpenReadOnly);
        _ = Libc.ReadAt(file, 0, name, out int size);
        Descriptors.Close(ref file);
        return ByteText.FromBytes(name[..size].TrimEnd((byte)'\n'));
    }

    /// <summary>How long ago a process started.</summary>
    /// <param name="start">As <see cref="StartOf"/> returns it.</param>
    public static TimeSpan AgeOf(ulong start)
    {
        TimeSpan age = Libc.TimeSinceBoot() - TimeSpan.FromSeconds((double)start / TicksPerSecond);
        return age > TimeSpan.Zero ? age : TimeSpan.Zero;
    }

    /// <summary>A number in the file about a process. The state of the process has the index 0.</summary>
    /// <param name="path">Such as <c>/proc/self/stat</c>, with a NUL byte at its end.</param>
    /// <returns>0 if the process has ended, or if /proc is not mounted.</returns>
    public static unsafe ulong FieldOf(ReadOnlySpan<byte> path, int field)
    {
        int descriptor;
        fixed (byte* start = path)
        {
            descriptor = Libc.OpenFile(start, 0);
        }

        Span<byte> line = stackalloc byte[1024];
        _ = Libc.ReadAt(descriptor, 0, line, out int size);
        Descriptors.Close(ref descriptor);

        // The state follows the program name, which is in parentheses and may contain spaces.
        ReadOnlySpan<byte> rest = line[..size];
        rest = rest[(rest.LastIndexOf((byte)')') + 1)..];
        bool hasEnded = rest.StartsWith(" Z"u8);
        for (int skipped = 0; skipped <= field; skipped++)
        {
            rest = rest[(rest.IndexOf((byte)' ') + 1)..];
        }

        return !hasEnded && Utf8Parser.TryParse(rest, out ulong value, out _) ? value : 0;
    }

    // Unlike stat, this does not touch the file, which may be on a server that hangs.
    private static unsafe string TargetOf(string link)
    {
        const int SizeMax = 64;
        byte* target = stackalloc byte[SizeMax];
        fixed (byte* path = Encoding.ASCII.GetBytes(link + "\0"))
        {
            return Encoding.ASCII.GetString(target, Math.Max((int)ReadLink(path, target, SizeMax), 0));
        }
    }

    [LibraryImport("libc", EntryPoint = "readlink")]
    private static unsafe partial nint ReadLink(byte* path, byte* target, nuint size);

    /// <summary>The command line of a process. Only an empty word if it has ended.</summary>
    public static List<string> ArgumentsOf(int process)
    {
        Span<byte> text = stackalloc byte[ArgumentsSizeMax];
        int file = Libc.OpenFile($"/proc/{process}/cmdline", Libc.OpenReadOnly);
        _ = Libc.ReadAt(file, 0, text, out int size);
        Descriptors.Close(ref file);
        return [.. ByteText.FromBytes(text[..size]).Split('\0')];
    }

    public static List<int> All()
    {
        List<string> names = [];
        _ = Libc.ListDirectory("/proc", names);
        return names.ConvertAll(static name => int.TryParse(name, out int process) ? process : 0)
            .FindAll(static process => process > 0);
    }

    private static ulong FieldOf(int process, int field) =>
        FieldOf(Encoding.ASCII.GetBytes($"/proc/{process}/stat\0"), field);
}
