using System;
using System.Collections.Generic;
using System.IO;
using Serf.Linux.Interop;
using Serf.Primitives.Text;

namespace Serf.Linux.Processes;

/// <summary>What <c>/proc</c> tells about the stdin of a shell among this process's ancestors.</summary>
internal sealed class CallingShell
{
    // Shells keep their scripts, and the descriptors that a redirection has replaced, from here on.
    private const int SavedFirst = 10;
    private const int SavedCount = 22;
    private const int ScriptOfBash = 255;
    private const int TextSizeMax = 1 << 20;
    private const int FlagsField = 6;
    private const ulong ForkedWithoutExec = 0x40;
    private const int CloseOnExec = 0x80000;
    private const int AccessMask = 3;
    private const int ReadOnly = 0;
    private const int WriteOnly = 1;

    private readonly int _process;
    private readonly string[] _arguments;

    private CallingShell(int process, string[] arguments) => (_process, _arguments) = (process, arguments);

    /// <summary>It runs a part of its parent's script, such as a function or a loop in a pipeline.</summary>
    public bool IsSubshell =>
        (ProcessTable.FieldOf(ByteText.ToBytes($"/proc/{_process}/stat\0"), FlagsField) & ForkedWithoutExec) != 0;

    /// <summary>It has read nothing from any descriptor since its fork.</summary>
    public bool HasReadNothing => CountOf("rchar") == 0;

    /// <summary>Since its fork it has read only one byte at a time, as <c>read</c> must from a pipe.</summary>
    public bool HasReadOnlySingleBytes => CountOf("rchar") is > 0 and long size && size == CountOf("syscr");

    /// <summary>It redirects its own stdin even for a single program. Other shells do that after the fork.</summary>
    public bool RedirectsBeforeFork => NameOf(_arguments[0]) is "sh" or "dash" or "ash" && !IsBash;

    /// <summary>It reads its commands from the terminal to which this process writes.</summary>
    public bool IsInteractive => !IsSubshell && !HasOption('c') && FirstOperand() is null
        && Libc.IsTerminal(1) && IsSameFile(PathOf(0), "/proc/self/fd/1");

    private bool IsBash => NameOf(_arguments[0]) == "bash" || IsSameFile($"/proc/{_process}/exe", "/bin/bash");

    /// <returns>Null if the process is no shell.</returns>
    public static CallingShell? Of(int process)
    {
        string[] arguments = TextOf($"/proc/{process}/cmdline").Split('\0');
        bool isShell = NameOf(arguments[0])
            is "sh" or "dash" or "ash" or "bash" or "rbash" or "zsh" or "ksh" or "mksh" or "fish" or "csh" or "tcsh";
        return isShell ? new(process, arguments) : null;
    }

    /// <summary>Whether its stdin is its script, as in <c>curl | sh</c> or <c>sh FILE &lt;FILE</c>.</summary>
    public bool HasScriptOnInput()
    {
        if (IsSubshell || HasOption('c'))
        {
            return false;
        }

        if (!HasOption('s') && FirstOperand() is { } script)
        {
            return IsSameFile(Path.Combine($"/proc/{_process}/cwd", script), PathOf(0));
        }

        // Anything else that it can read may be its script, which a redirection has replaced for a while.
        return OpenDescriptors().TrueForAll(one => AccessOf(one) == WriteOnly || IsSameFile(PathOf(one), "/dev/null"));
    }

    /// <summary>Looks for the former stdin, which a shell keeps in order to restore it.</summary>
    /// <returns>False if it has not redirected its stdin, or if that is not certain.</returns>
    public bool HasRedirected()
    {
        List<int> saved = SavedDescriptors();
        foreach (int descriptor in saved)
        {
            string path = PathOf(descriptor);
            int access = AccessOf(descriptor);
            if (access == WriteOnly || IsNamedScript(descriptor))
            {
                continue;
            }

            // Unlike other shells, bash does not keep a file open that the script has sourced.
            if (IsBash && access == ReadOnly && IsFile(path))
            {
                return true;
            }

            // A file may be one that the script has sourced, and a terminal the former stdout or stderr.
            int outputCount = 0;
            for (int output = 1; output <= 2 && access != ReadOnly; output++)
            {
                outputCount += IsSameFile(path, PathOf(output)) ? 0 : 1;
            }

            if (!IsFile(path) && saved.FindAll(other => IsSameFile(path, PathOf(other))).Count > outputCount)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether it may have read a list from another descriptor, as from <c>3&lt;FILE</c>.</summary>
    public bool HasOtherInput() => OpenDescriptors(first: 3).Exists(MayBeList);

    public ShellScript FindScript()
    {
        // A subshell has closed the script.
        if (IsSubshell)
        {
            return Of(ProcessTable.ParentOf(_process))?.FindScript() ?? ShellScript.Unseen;
        }

        List<string> scripts = HasOption('c') ? [.. _arguments] : [];
        List<string> directories = [$"/proc/{_process}/cwd"];
        foreach (int descriptor in (int[])[.. OpenDescriptors(), ScriptOfBash])
        {
            if (IsFile(PathOf(descriptor)) && AccessOf(descriptor) == ReadOnly)
            {
                scripts.Add(TextOf(PathOf(descriptor)));
                directories.Add(Path.GetDirectoryName(new FileInfo(PathOf(descriptor)).LinkTarget) ?? "/");
            }
        }

        return scripts.Count == 0
            ? ShellScript.Unseen
            : ShellScript.Of(string.Join('\n', scripts), path => FindText(directories, path));
    }

    private static string? FindText(List<string> directories, string path) =>
        directories.ConvertAll(one => Path.Combine(one, path)).Find(IsFile) is { } found ? TextOf(found) : null;

    // A login shell's name begins with a dash.
    private static string NameOf(string program) => Path.GetFileName(program).TrimStart('-');

    private static bool IsFile(string path) => Libc.TryStat(path, out FileStat stat) && stat.IsRegular;

    public static bool IsSameFile(string path, string otherPath) =>
        Libc.TryStat(path, out FileStat one) && Libc.TryStat(otherPath, out FileStat other)
        && (one.Device, one.Inode) == (other.Device, other.Inode);

    private static string TextOf(string path)
    {
        byte[] text = GC.AllocateUninitializedArray<byte>(TextSizeMax);
        int file = Libc.OpenFile(path, Libc.OpenReadOnly);
        _ = Libc.ReadAt(file, 0, text, out int size);
        Descriptors.Close(ref file);
        return ByteText.FromBytes(text.AsSpan(0, size));
    }

    private static string? FieldOf(string path, string name) =>
        Array.Find(TextOf(path).Split('\n'), line => line.StartsWith(name + ":", StringComparison.Ordinal))
            ?[(name.Length + 1)..].Trim();

    // The words after the first operand are the script's arguments.
    private int OperandIndex()
    {
        int index = 1;
        while (index < _arguments.Length && _arguments[index] is ['-' or '+', ..] option)
        {
            // As in "-eo pipefail".
            index += option is [_, not '-', .., 'o'] or [_, 'o'] ? 2 : 1;
        }

        return Math.Min(index, _arguments.Length);
    }

    private string? FirstOperand() => _arguments[OperandIndex()..] is [{ Length: > 0 } first, ..] ? first : null;

    private bool HasOption(char letter) =>
        Array.Exists(_arguments[1..OperandIndex()], word => word is ['-', not '-', ..] && word.Contains(letter));

    private long? CountOf(string name) =>
        long.TryParse(FieldOf($"/proc/{_process}/task/{_process}/io", name), out long count) ? count : null;

    private string PathOf(int descriptor) => $"/proc/{_process}/fd/{descriptor}";

    private List<int> OpenDescriptors(int first = SavedFirst)
    {
        List<int> open = [];
        for (int descriptor = first; descriptor < SavedFirst + SavedCount; descriptor++)
        {
            if (Libc.TryStat(PathOf(descriptor), out _))
            {
                open.Add(descriptor);
            }
        }

        return open;
    }

    // A shell closes these for the programs that it starts, but a subshell may still have those of its parent.
    private List<int> SavedDescriptors()
    {
        int parent = ProcessTable.ParentOf(_process);
        bool isSubshell = IsSubshell;
        return OpenDescriptors().FindAll(one => (FlagsOf(one) & CloseOnExec) != 0
            && !(isSubshell && IsSameFile(PathOf(one), $"/proc/{parent}/fd/{one}")));
    }

    private bool MayBeList(int descriptor)
    {
        string path = PathOf(descriptor);
        if ((FlagsOf(descriptor) & (AccessMask | CloseOnExec)) != ReadOnly
            || IsSameFile(path, PathOf(0)) || IsSameFile(path, "/dev/null"))
        {
            return false;
        }

        // Nothing has been read from a lock, such as that of flock.
        if (IsFile(path) || Directory.Exists(path))
        {
            return FieldOf($"/proc/{_process}/fdinfo/{descriptor}", "pos") != "0";
        }

        // A list would never end while the shell holds the pipe's other end, as it does for the job server of make.
        return !OpenDescriptors(first: 3).Exists(one => AccessOf(one) == WriteOnly && IsSameFile(PathOf(one), path));
    }

    private bool IsNamedScript(int descriptor)
    {
        string name = Path.GetFileName(new FileInfo(PathOf(descriptor)).LinkTarget ?? "");
        return IsFile(PathOf(descriptor)) && Array.Exists(_arguments, word => Path.GetFileName(word) == name);
    }

    private int AccessOf(int descriptor) => FlagsOf(descriptor) & AccessMask;

    private int FlagsOf(int descriptor) => FieldOf($"/proc/{_process}/fdinfo/{descriptor}", "flags") is { } flags
        ? Convert.ToInt32(flags, fromBase: 8)
        : WriteOnly;
}
