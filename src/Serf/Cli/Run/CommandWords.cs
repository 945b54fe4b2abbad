using System;
using System.Collections.Generic;
using System.IO;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Run;

/// <summary>Joins the arguments of <c>serf run</c>, and refuses those that were meant for serf.</summary>
internal static class CommandWords
{
    private const string Remedy = "If it belongs to the command, put -- before the command";

    // A shorter word is too often a program, such as rm beside a member vm.
    private const int MistypedSizeMin = 4;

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
    /// A flag follows the command, which would then run on all nodes, without its files, or show a secret.
    /// </exception>
    public static void CheckFlags(FlagSet flags)
    {
        string? name = flags.FindMisplaced("node", "tag", "batch", "sign", "rpc-auth", "rpc-addr");

        // Many programs have --file and --dry-run, so only our own spelling is refused.
        foreach (string word in flags.Arguments)
        {
            if (word == "-dry-run" || word.StartsWith("-file=", StringComparison.Ordinal))
            {
                name ??= flags.FindMisplaced(word[1..].Split('=')[0]);
            }
        }

        if (name is not null)
        {
            throw new CommandException(
                $"-{name} follows the command. Put flags before it, or begin the command with --.", isUsage: true);
        }
    }

    /// <exception cref="CommandException">The first word selects nodes as for ssh or Ansible, or is a file.</exception>
    public static void CheckFirstWord(FlagSet flags, List<RpcMember> members, bool hasFiles)
    {
        if (flags.HasSeparator)
        {
            return;
        }

        string word = flags.Arguments[0];
        List<string> names = members.ConvertAll(static member => member.Name.ToString());
        string? meant = NodesIn(word, members);
        if (meant is null && flags.Arguments is [_, "--", ..])
        {
            meant = GroupIn(word, members)
                ?? (word.Length >= MistypedSizeMin && NearestName.Of(word, names) is { } near ? NodeFlag(near) : null);
        }

        if (meant is not null)
        {
            string advice = meant.Length == 0 ? "Without -node or -tag, a command runs on all nodes" : $"Write {meant}";
            throw new CommandException(VisibleText.Of(
                $"Error: '{word}' would run as a program, and selects no node. {advice}. {Remedy}"));
        }

        if (hasFiles && flags.Arguments.Contains("--") && Libc.TryStat(word, out FileStat stat) && stat.IsRegular
            && !word.StartsWith("./", StringComparison.Ordinal) && Libc.CheckAccess(word, Libc.AccessRun) != 0)
        {
            throw new CommandException(VisibleText.Of(
                $"Error: '{word}' would run as a program, and is not sent. Write -file={ShellWord.Of(word)}. "
                + Remedy));
        }
    }

    private static bool IsShell(string word) => Path.GetFileName(word) is "sh" or "bash" or "dash" or "ash" or "zsh";

    private static string NodeFlag(string names) => "-node=" + ShellWord.Of(names);

    // web1, root@web1, web1:, 10.0.0.5 or web1,web2.
    private static string? NodesIn(string word, List<RpcMember> members)
    {
        if (word.AsSpan().ContainsAny(" \t\n") && !members.Exists(member => member.Name.ToString() == word))
        {
            return null;
        }

        List<string> found = [];
        foreach (string part in (string[])[word, .. word.Split(',')])
        {
            string host = part[(part.IndexOf('@') + 1)..].TrimEnd(':');
            int index = members.FindIndex(member => member.Name.ToString() == part || member.Name.ToString() == host
                || member.Address.ToString().StartsWith(host + ":", StringComparison.Ordinal));
            if (index >= 0 && !found.Contains(members[index].Name.ToString()))
            {
                found.Add(members[index].Name.ToString());
            }
        }

        return found.Count == 0 ? null : NodeFlag(string.Join(',', found));
    }

    /// <returns>Empty for all nodes.</returns>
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

        return word == "all" ? "" : null;
    }
}
