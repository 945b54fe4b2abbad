using System;
using System.Buffers;
using System.Collections.Generic;
using System.IO;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Processes;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Run;

/// <summary>Joins the arguments of <c>serf run</c>, and refuses those that were meant for serf.</summary>
internal static class CommandWords
{
    private const string Remedy = "If it belongs to the command, put -- before the command";

    // A shorter word is too often a program, such as rm beside a member vm.
    private const int MistypedSizeMin = 4;

    private static readonly SearchValues<char> _shellLetters = SearchValues.Create(" \t\n/=$'\"`({;|&<>");

    /// <summary>Joins the words with spaces, as ssh does. The node's shell splits them again.</summary>
    public static string Join(ReadOnlySpan<string> arguments, CliContext context)
    {
        string[] words = [.. arguments];
        string? split = null;
        for (int index = 1; index < words.Length; index++)
        {
            if (!words[index].AsSpan().ContainsAny(" \t\n")
                || words[index].TrimStart() is ['\'' or '"', ..])
            {
                continue;
            }

            if (index >= 2 && IsShell(words[index - 2]) && words[index - 1] is ['-', not '-', ..] and [.., 'c'])
            {
                // Otherwise this shell would get only the first word of its script, and the outer one the rest.
                words[index] = $"'{words[index].Replace("'", "'\\''", StringComparison.Ordinal)}'";
            }
            else if (!words[index].AsSpan().ContainsAny("|&;<>"))
            {
                split ??= words[index];
            }
        }

        if (split is not null)
        {
            Hint.Write(context, VisibleText.Of(
                $"as with ssh, the nodes' shell splits {ShellWord.Of(split)} into several words. To keep it whole, "
                + "quote the whole command once more"));
        }

        return string.Join(' ', words);
    }

    /// <exception cref="CommandException">
    /// A flag follows the command, which would then run on all nodes, without its files or its check, or show a secret.
    /// </exception>
    public static void CheckFlags(FlagSet flags, bool isRollout)
    {
        string? name = flags.FindMisplaced("node", "tag", "batch", "sign", "rpc-auth", "rpc-addr");

        // Many programs have --file and --dry-run, so only our own spelling is refused.
        foreach (string word in flags.Arguments)
        {
            bool isOfCheck = word.Split('=')[0] is "-check" or "-check-timeout" or "-restart" or "-reboot";
            if (word == "-dry-run" || word.StartsWith("-file=", StringComparison.Ordinal) || (isRollout && isOfCheck))
            {
                name ??= flags.FindMisplaced(word[1..].Split('=')[0]);
            }
        }

        if (name is not null)
        {
            throw new CommandException(
                $"-{name} follows the command. Put flags before it, or begin the command with --.", isUsage: true);
        }

        // The value of a flag, or a flag with a missing or typographic dash.
        string first = flags.Arguments[0];
        string flag = first.TrimStart('\u2013', '\u2014').Split('=')[0];
        if (!flags.HasSeparator && flags.Arguments.Contains("--")
            && (first is "true" or "false" or "%" || (flag != first && flags.TakesNext(flag))))
        {
            throw new CommandException(StrayText(flags), isUsage: true);
        }
    }

    /// <summary>Whether the command only starts a shell for a person, as in <c>bash -l</c> or <c>sudo -i</c>.</summary>
    public static bool IsInteractiveShell(string command)
    {
        string[] words = command.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (words is ["sudo", "-i" or "-s"])
        {
            return true;
        }

        if (words is ["sudo" or "exec", ..])
        {
            words = words[1..];
        }

        return words is [{ } program, .. { } options]
            && (IsShell(program) || Path.GetFileName(program) is "fish" or "ksh" or "su" or "$SHELL")
            && Array.TrueForAll(options, static option => option is "-" or "-i" or "-l" or "-il" or "-li" or "--login");
    }

    /// <summary>The error for a word between the flags and <c>--</c>.</summary>
    public static string StrayText(FlagSet flags) =>
        VisibleText.Of($"'{flags.Arguments[0]}' is not a flag, and would run as a program. {Remedy}.");

    /// <exception cref="CommandException">The first word selects nodes as for ssh or Ansible, or is a file.</exception>
    public static void CheckFirstWord(FlagSet flags, List<RpcMember> members, List<string> files, CliContext context)
    {
        if (flags.HasSeparator)
        {
            return;
        }

        string word = flags.Arguments[0];
        if (SelectionAdvice(flags.Arguments, members, context) is { } advice)
        {
            throw new CommandException(VisibleText.Of(
                $"Error: '{word}' would run as a program, and selects no node. {advice}. {Remedy}"));
        }

        if (files.Count > 0 && IsFurtherFile(flags.Arguments, files))
        {
            throw new CommandException(VisibleText.Of(
                $"Error: '{word}' would run as a program, and is not sent. Write -file={ShellWord.Of(word)}. "
                + Remedy));
        }
    }

    /// <returns>Null if the first word does not seem to select nodes.</returns>
    private static string? SelectionAdvice(ReadOnlySpan<string> words, List<RpcMember> members, CliContext context)
    {
        string word = words[0];
        if (word.Trim().Length == 0)
        {
            return "Is a variable empty? Write -node=NODE";
        }

        if (NodesIn(word, members) is { } nodes)
        {
            return $"Write {nodes}";
        }

        // The shell would set a variable, and run the rest on more nodes than are meant.
        if (word.Split('=', 2) is [string key, _] && members.Exists(one => !one.Tags[ByteText.ToBytes(key)].IsEmpty))
        {
            return $"Write -tag={ShellWord.Of(word)}";
        }

        // The shell would report that there is no such program, and then run the rest of the list on all nodes.
        bool hasSeparator = words is [_, "--", ..];
        bool isBeforeList = words[(hasSeparator ? 2 : 1)..] is [string next, ..]
            && next.Trim().AsSpan().ContainsAny(" \n") && next.AsSpan().ContainsAny(";|&\n")
            && !MayBeProgram(word, context);
        if (!hasSeparator && !isBeforeList)
        {
            return null;
        }

        if (word == "all")
        {
            return "Without -node or -tag, a command runs on all nodes";
        }

        if (GroupIn(word, members) is { } group)
        {
            return $"Write {group}";
        }

        List<string> names = members.ConvertAll(static member => member.Name.ToString());
        if (word.Length >= MistypedSizeMin && NearestName.Of(word, names) is { } near)
        {
            return $"No member has that name; a similar one is {NodeFlag(near)}";
        }

        return isBeforeList ? "Select nodes with -node or -tag" : null;
    }

    // A host or a group has none of the shell's characters.
    private static bool MayBeProgram(string word, CliContext context) =>
        word.AsSpan().ContainsAny(_shellLetters)
        || word is "cd" or "set" or "export" or "exec" or "eval" or "trap" or "if" or "for" or "while" or "." or "!"
        || ForegroundProgram.Check(word, context.Environment("PATH"), out _) is null;

    // After "-file *.conf" or "-file=a b", the second file has become the first word.
    private static bool IsFurtherFile(ReadOnlySpan<string> words, List<string> files)
    {
        string word = words[0];
        if (!Libc.TryStat(word, out FileStat stat) || !stat.IsRegular
            || files.Exists(file => Path.GetFileName(file) == Path.GetFileName(word)))
        {
            return false;
        }

        // A relative path would be looked up in the command's new directory, or in the nodes' PATH.
        bool isRunnable = Libc.CheckAccess(word, Libc.AccessRun) == 0;
        bool isSibling = Path.GetDirectoryName(word) == Path.GetDirectoryName(files[^1])
            && (word.Contains('/', StringComparison.Ordinal) || Path.HasExtension(word));
        return words.Length > 1 && (isSibling || (words.Contains("--") && !isRunnable));
    }

    private static bool IsShell(string word) => Path.GetFileName(word) is "sh" or "bash" or "dash" or "ash" or "zsh";

    private static string NodeFlag(string names) => "-node=" + ShellWord.Of(names);

    // web1, root@web1, web1:/srv, 10.0.0.5 or web1,web2.
    private static string? NodesIn(string word, List<RpcMember> members)
    {
        if (word.AsSpan().ContainsAny(" \t\n") && !members.Exists(member => member.Name.ToString() == word))
        {
            return null;
        }

        List<string> found = [];
        foreach (string part in (string[])[word, .. word.Split(',')])
        {
            string host = part[(part.IndexOf('@') + 1)..].Split(":/")[0].TrimEnd(':');
            int index = members.FindIndex(member => member.Name.ToString() == part || member.Name.ToString() == host
                || member.Address.ToString().StartsWith(host + ":", StringComparison.Ordinal));
            if (index >= 0 && !found.Contains(members[index].Name.ToString()))
            {
                found.Add(members[index].Name.ToString());
            }
        }

        return found.Count == 0 ? null : NodeFlag(string.Join(',', found));
    }

    private static string? GroupIn(string word, List<RpcMember> members)
    {
        foreach (RpcMember member in members)
        {
            foreach ((ByteString tag, ByteString value) in member.Tags.Entries)
            {
                if (word == $"{tag}={value}" || (word == value.ToString() && word.Length > 0))
                {
                    return "-tag=" + ShellWord.Of($"{tag}=^{value}$");
                }
            }
        }

        return null;
    }
}
