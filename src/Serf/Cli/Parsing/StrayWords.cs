using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Formatting;
using Serf.Formats.Text;
using Serf.Primitives.Text;

namespace Serf.Cli.Parsing;

/// <summary>
/// Finds the words that a command would ignore or misread (<c>docs/protocol/commands.md#stray-words</c>).
/// </summary>
/// <param name="flags">They have parsed the <paramref name="words"/> without an error.</param>
/// <param name="words">The command line after the name of the command.</param>
internal sealed class StrayWords(FlagSet flags, string[] words)
{
    private string[] FlagWords => words[..^flags.Arguments.Length];

    /// <summary>The name of the flag that ends just before the arguments; empty for none.</summary>
    private string LastFlag
    {
        get
        {
            string[] before = FlagWords;
            string name = "";
            for (int index = 0; index < before.Length; index += SizeOfFlag(before[index]))
            {
                name = NameOf(before[index]);
            }

            return name;
        }
    }

    /// <summary>The first argument looks like the value of the Boolean flag before it, which needs <c>=</c>.</summary>
    private bool BeginsWithBoolean => flags.Arguments is ["true" or "false", ..] && LastFlag is { Length: > 0 } flag
        && !flags.TakesNext(flag) && !FlagWords[^1].Contains('=', StringComparison.Ordinal);

    /// <summary>The value of <c>-wait</c> is optional, so it needs <c>=</c> too.</summary>
    private bool BeginsWithWaitTime => FlagWords is [.., "-wait" or "--wait"] && LastFlag == "wait"
        && flags.Arguments is [string first, ..] && GoDuration.TryParse(first, out TimeSpan _, out string? _);

    /// <summary>For any command with arguments. A word processor replaces a hyphen with a dash.</summary>
    /// <param name="index">The argument to look at.</param>
    /// <returns>The error; null unless that argument is such a flag.</returns>
    public string? OfDash(int index = 0)
    {
        string[] arguments = [.. flags.Arguments];
        if (flags.HasSeparator || index >= arguments.Length
            || arguments[index] is not ['\u2013' or '\u2014', .. string rest]
            || !flags.Names.Contains(rest.Split('=')[0]))
        {
            return null;
        }

        string flag = rest.Contains('=', StringComparison.Ordinal) ? rest.Split('=')[0] + "=..." : rest;
        return $"{GoText.Quote(arguments[index][0] + flag)} begins with a dash, and is not a flag. Write -{flag}";
    }

    /// <summary>For a command that takes no arguments.</summary>
    /// <param name="hidesWord">Any word may be a secret.</param>
    /// <returns>The error; null if ignoring the arguments changes nothing.</returns>
    public string? OfArguments(bool hidesWord = false)
    {
        // "-detailed true" means what it does. An empty word is a quoted variable for flags that are not needed.
        string[] rest = [.. flags.Arguments[(BeginsWithBoolean && flags.Arguments[0] == "true" ? 1 : 0)..]];
        if (Array.TrueForAll(rest, string.IsNullOrWhiteSpace))
        {
            return null;
        }

        string word = flags.Arguments[0];
        if (BeginsWithBoolean)
        {
            return $"\"{word}\" is not a flag. Write -{LastFlag}={word}";
        }

        if (string.IsNullOrWhiteSpace(word))
        {
            return "an empty word ends the flags, and more words follow it. Is a variable empty?";
        }

        // The hyphen is missing, or a word processor has replaced it.
        string name = word.TrimStart('-', '\u2013', '\u2014').Split('=')[0];
        string value = word.Contains('=', StringComparison.Ordinal) ? "=..." : "";
        bool isNextPair = LastFlag is "tag" or "set" && value.Length > 0 && char.IsLetter(word[0]);
        if (flags.Names.Contains(name) && !isNextPair)
        {
            return word[0] == '-'
                ? $"-{name} follows --, which ends the flags. Remove the --"
                : $"{GoText.Quote(word.Split('=')[0] + value)} is not a flag. Write -{name}{value}";
        }

        // An empty variable has left a flag without its value.
        if (FlagWords is [.., string taker, ['-', ..] taken] && NameOf(taker) == LastFlag && SizeOfFlag(taker) == 2
            && flags.Names.Contains(NameOf(taken)))
        {
            return $"-{LastFlag} has taken -{NameOf(taken)} as its value. Is a variable empty?";
        }

        bool mayBeSecret = hidesWord || LastFlag.EndsWith("-auth", StringComparison.Ordinal);
        if (mayBeSecret || SecretMask.Text(word) != word)
        {
            return $"a word {SecretMask.Hidden} is not a flag, and this command takes no arguments";
        }

        return $"{GoText.Quote(word)} is not a flag, and this command takes no arguments{AdviceFor(word)}";
    }

    /// <summary>For a command that takes arguments.</summary>
    /// <param name="command">Its name.</param>
    /// <param name="firstArgument">Such as "the name".</param>
    /// <param name="takesPayload">The word after the name may be anything.</param>
    /// <returns>The error; null if no flag or value of a flag is among the arguments.</returns>
    public string? OfFlags(string command, string firstArgument, bool takesPayload)
    {
        string[] arguments = [.. flags.Arguments];
        if (takesPayload && (BeginsWithBoolean || BeginsWithWaitTime) && arguments.Length > 1)
        {
            string[] meant = [.. FlagWords[..^1], $"-{LastFlag}={arguments[0]}", .. arguments[1..]];
            return $"\"{arguments[0]}\" would be {firstArgument}. Write: {ShownCommand.Of(command, meant)}";
        }

        if (flags.Misplaced is not { } flag)
        {
            return null;
        }

        string error =
            $"-{flag} follows {firstArgument}. Put it first: {ShownCommand.Of(command, WithFlagsFirst(arguments))}";
        return takesPayload && arguments.Length == 2 ? $"{error}\nTo send it as the payload, put -- before it" : error;
    }

    private static string NameOf(string word) => word is ['-', ..] ? word.TrimStart('-').Split('=')[0] : "";

    private int SizeOfFlag(string word) => flags.TakesNext(word.TrimStart('-')) ? 2 : 1;

    private string AdviceFor(string word)
    {
        if (LastFlag.Split('-') is ["event" or "add", "handler" or "worker"])
        {
            return $". Quote a command that has spaces, or repeat -{LastFlag} for another one";
        }

        if (word is "alive" or "left" or "failed" && flags.Names.Contains("status"))
        {
            return $". Write -status={word}";
        }

        if (LastFlag.Length == 0 && flags.Names.Contains("set") && word.Contains('=', StringComparison.Ordinal))
        {
            return $". Write -set={ShellWord.Of(word)}";
        }

        if (flags.IsList(LastFlag))
        {
            return $". For another value, repeat the flag: -{LastFlag}={ShellWord.Of(word)}. Quote a value with spaces";
        }

        return flags.Names.Contains("node") ? $". If it is a node's name, write -node={ShellWord.Of(word)}" : "";
    }

    private string[] WithFlagsFirst(string[] arguments)
    {
        List<string> first = [.. FlagWords];
        List<string> rest = [];
        int index = 0;
        while (index < arguments.Length && arguments[index] != "--")
        {
            bool isFlag = flags.Names.Contains(NameOf(arguments[index]));
            int size = isFlag ? Math.Min(SizeOfFlag(arguments[index]), arguments.Length - index) : 1;
            (isFlag ? first : rest).AddRange(arguments[index..(index + size)]);
            index += size;
        }

        return [.. first, .. rest, .. arguments[index..]];
    }
}
