using System;
using System.Collections.Generic;
using System.Linq;

namespace Serf.Linux.Processes;

/// <summary>The words in a script that concern its stdin. Quotes are ignored, so the shell may run fewer.</summary>
/// <param name="HasLoop">It has a <c>while read</c> loop.</param>
/// <param name="MayRead">It calls <c>read</c>, or sources a file that has a loop or cannot be found.</param>
/// <param name="MayHaveFunctions">It has an opening brace, or sources a file.</param>
internal sealed record ShellScript(bool HasLoop, bool MayRead, bool MayHaveFunctions)
{
    private const int SourcedCountMax = 32;

    private static readonly string[] _separators = [";", "|", "&", "()"];

    /// <summary>A script that is typed or piped may contain anything.</summary>
    public static ShellScript Unseen { get; } = new(HasLoop: true, MayRead: true, MayHaveFunctions: true);

    /// <param name="textOf">Reads a sourced file, whose path may be relative. Null if it is not found.</param>
    public static ShellScript Of(string script, Func<string, string?> textOf) => new(
        HasLoop: LinesOf(script).Any(IsReadLoop),
        MayRead: CommandsOf(script).Any(static one => one is ["read", ..]) || MaySourceLoop(script, textOf, []),
        MayHaveFunctions: script.Split(' ', '\t', '\n', ')', '|', ';').Contains("{")
            || CommandsOf(script).Any(IsSourcing));

    private static bool IsSourcing(string[] command) => command is ["source" or ".", _, ..];

    private static bool MaySourceLoop(string script, Func<string, string?> textOf, HashSet<string> seen)
    {
        foreach (string[] command in CommandsOf(script).Where(IsSourcing))
        {
            string path = LiteralEndOf(string.Join(' ', command[1..]));
            if (!seen.Add(path))
            {
                continue;
            }

            if (seen.Count > SourcedCountMax || textOf(path) is not { } text)
            {
                return true;
            }

            if (LinesOf(text).Any(IsReadLoop) || MaySourceLoop(text, textOf, seen))
            {
                return true;
            }
        }

        return false;
    }

    private static IEnumerable<string> LinesOf(string script) =>
        script.Split('\n').Where(static line => !line.TrimStart().StartsWith('#'));

    private static bool IsReadLoop(string line)
    {
        string[] words = line.Split(' ', '\t', ';', '|', '(');
        return Array.IndexOf(words, "read") >= 0 && Array.Exists(words, static word => word is "while" or "until");
    }

    private static IEnumerable<string[]> CommandsOf(string script) =>
        LinesOf(script).SelectMany(static line => line.Split(_separators, StringSplitOptions.None)).Select(WordsOf);

    private static string[] WordsOf(string command) => [.. command.Split(' ', '\t', '(').SkipWhile(PrecedesProgram)];

    private static bool PrecedesProgram(string word) => word.Contains('=')
        || word is "" or "{" or "!" or "do" or "if" or "then" or "elif" or "else" or "while" or "until";

    // "$HERE/lib.sh" becomes lib.sh. The result is empty if the file's name is itself a variable.
    private static string LiteralEndOf(string argument)
    {
        string path = argument.Replace("\"", "", StringComparison.Ordinal).Replace("'", "", StringComparison.Ordinal);
        int expansion = path.AsSpan().LastIndexOfAny("$)}`");
        if (expansion >= 0)
        {
            int slash = path.IndexOf('/', expansion);
            path = slash < 0 ? "" : path[(slash + 1)..];
        }

        return path.Split(' ')[0];
    }
}
