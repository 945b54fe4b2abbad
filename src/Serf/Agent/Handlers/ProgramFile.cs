using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using Serf.Linux.Interop;
using Serf.Linux.Processes;

namespace Serf.Agent.Handlers;

/// <summary>A file with code of a persistent handler, as it was when the handler's process started.</summary>
internal sealed class ProgramFile(string name, FileStat loaded)
{
    private const uint ExecuteBits = 0x49; // --x--x--x

    // An interpreter needs no executable file. Any other argument may be data, such as a log that the program writes.
    private static readonly string[] _codeExtensions =
    [
        ".awk", ".bash", ".cjs", ".cs", ".dll", ".exs", ".go", ".jar", ".java", ".jq", ".js", ".lua", ".mjs", ".phar",
        ".php", ".pl", ".ps1", ".py", ".pyz", ".rb", ".sh", ".ts", ".wasm",
    ];

    public string Name => name;

    /// <summary>Whether the file was written, replaced or removed, or a link leads to another one now.</summary>
    public bool HasChanged => !Libc.TryStat(name, out FileStat now)
        || (now.Inode, now.Size, now.ChangedAt) != (loaded.Inode, loaded.Size, loaded.ChangedAt);

    /// <summary>The files that a command names literally.</summary>
    public static List<ProgramFile> OfCommand(string command) => OfWords(WordsOf(command), directory: "");

    /// <summary>The files in the command line of a running process.</summary>
    public static List<ProgramFile> OfProcess(int process) => Libc.RealPathOf($"/proc/{process}/cwd") is { } directory
        ? OfWords(ProcessTable.ArgumentsOf(process), directory)
        : [];

    private static List<ProgramFile> OfWords(List<string> words, string directory)
    {
        List<ProgramFile> files = [];
        bool isCommandName = true;
        string previous = "";
        foreach (string word in words)
        {
            string path = Path.Combine(directory, word);
            if (previous == "cd")
            {
                directory = path;
            }
            else if (isCommandName && !word.Contains('/'))
            {
                _ = ForegroundProgram.Check(word, Environment.GetEnvironmentVariable("PATH"), out path);
            }

            if (path.Length > 0 && Libc.TryStat(path, out FileStat stat) && IsCode(path, stat))
            {
                files.Add(new ProgramFile(path, stat));
            }

            isCommandName = word == ";" || (isCommandName && (word is "exec" or "env" || word.Contains('=')));
            previous = word;
        }

        return files;
    }

    private static bool IsCode(string path, FileStat stat) => stat.IsRegular
        && ((stat.Permissions & ExecuteBits) != 0 || Array.IndexOf(_codeExtensions, Path.GetExtension(path)) >= 0);

    // Removes quotes, and puts the word ";" between commands.
    private static List<string> WordsOf(string command)
    {
        List<string> words = [];
        StringBuilder word = new();
        char? quote = null;
        foreach (char letter in command + " ")
        {
            if (letter == quote)
            {
                quote = null;
            }
            else if (quote is null && letter is '"' or '\'')
            {
                quote = letter;
            }
            else if (quote is null && " \t\n;&|()".Contains(letter))
            {
                words.Add(word.ToString());
                words.Add(letter is ' ' or '\t' ? "" : ";");
                word.Clear();
            }
            else
            {
                word.Append(letter);
            }
        }

        return words.FindAll(static one => one.Length > 0);
    }
}
