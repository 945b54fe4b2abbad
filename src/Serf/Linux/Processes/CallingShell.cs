using System;
using System.Collections.Generic;
using System.IO;
using Serf.Linux.Interop;
using Serf.Primitives.Text;

namespace Serf.Linux.Processes;

/// <summary>Whether a shell has redirected its own stdin for the command that it runs now.</summary>
internal enum Redirection : byte
{
    None,
    Possible,
    Certain,
}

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
    public bool HasReadNothing =>
        TextOf($"/proc/{_process}/task/{_process}/io").StartsWith("rchar: 0\n", StringComparison.Ordinal);

    /// <summary>It redirects its own stdin even for a single program. Other shells do that after the fork.</summary>
    public bool RedirectsBeforeFork => NameOf(_arguments[0]) is "sh" or "dash" or "ash" && !IsBash;

    private bool IsBash => NameOf(_arguments[0]) == "bash" || IsSameFile($"/proc/{_process}/exe", "/bin/bash");

    /// <returns>Null if the process is no shell.</returns>
    public static CallingShell? Of(int process)
    {
        string[] arguments = TextOf($"/proc/{process}/cmdline").Split('\0');
        bool isShell = NameOf(arguments[0])
            is "sh" or "dash" or "ash" or "bash" or "rbash" or "zsh" or "ksh" or "mksh" or "fish" or "csh" or "tcsh";
        return isShell ? new(process, arguments) : null;
    }

    /// <summary>Looks for the former stdin, which a shell keeps in order to restore it.</summary>
    public Redirection FindRedirection()
    {
        List<int> saved = SavedDescriptors();
        Redirection found = Redirection.None;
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
                return Redirection.Certain;
            }

            // A file may be one that the script has sourced, and a terminal the former stdout or stderr.
            int outputCount = 0;
            for (int output = 1; output <= 2 && access != ReadOnly; output++)
            {
                outputCount += IsSameFile(path, PathOf(output)) ? 0 : 1;
            }

            if (!IsFile(path) && saved.FindAll(other => IsSameFile(path, PathOf(other))).Count > outputCount)
            {
                return Redirection.Certain;
            }

            found = Redirection.Possible;
        }

        return found;
    }

    /// <summary>A script that is not known counts as one with a loop.</summary>
    public InputReading FindReading()
    {
        // A subshell has closed the script.
        if (IsSubshell)
        {
            return Of(ProcessTable.ParentOf(_process))?.FindReading() ?? InputReading.Loop;
        }

        List<string> scripts = [];
        List<string> directories = [$"/proc/{_process}/cwd"];
        if (Array.Exists(_arguments, static word => word is ['-', not '-', ..] && word.Contains('c')))
        {
            scripts.AddRange(_arguments);
        }

        foreach (int descriptor in (int[])[.. OpenDescriptors(), ScriptOfBash])
        {
            if (IsFile(PathOf(descriptor)) && AccessOf(descriptor) == ReadOnly)
            {
                scripts.Add(TextOf(PathOf(descriptor)));
                directories.Add(Path.GetDirectoryName(new FileInfo(PathOf(descriptor)).LinkTarget) ?? "/");
            }
        }

        return scripts.Count == 0
            ? InputReading.Loop
            : ShellScript.ReadingOf(string.Join('\n', scripts), path => FindText(directories, path));
    }

    private static string? FindText(List<string> directories, string path) =>
        directories.ConvertAll(one => Path.Combine(one, path)).Find(IsFile) is { } found ? TextOf(found) : null;

    // A login shell's name begins with a dash.
    private static string NameOf(string program) => Path.GetFileName(program).TrimStart('-');

    private static bool IsFile(string path) => Libc.TryStat(path, out FileStat stat) && stat.IsRegular;

    private static bool IsSameFile(string path, string otherPath) =>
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

    private string PathOf(int descriptor) => $"/proc/{_process}/fd/{descriptor}";

    private List<int> OpenDescriptors()
    {
        List<int> open = [];
        for (int descriptor = SavedFirst; descriptor < SavedFirst + SavedCount; descriptor++)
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

    private bool IsNamedScript(int descriptor)
    {
        string name = Path.GetFileName(new FileInfo(PathOf(descriptor)).LinkTarget ?? "");
        return IsFile(PathOf(descriptor)) && Array.Exists(_arguments, word => Path.GetFileName(word) == name);
    }

    private int AccessOf(int descriptor) => FlagsOf(descriptor) & AccessMask;

    private int FlagsOf(int descriptor)
    {
        const string Label = "flags:\t";
        string[] lines = TextOf($"/proc/{_process}/fdinfo/{descriptor}").Split('\n');
        string? line = Array.Find(lines, static one => one.StartsWith(Label, StringComparison.Ordinal));
        return line is null ? WriteOnly : Convert.ToInt32(line[Label.Length..], fromBase: 8);
    }
}
