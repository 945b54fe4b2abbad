using System;
using System.Collections.Generic;
using Serf.Cli.Parsing;
using Serf.Deploys.Cli;
using Serf.Deploys.Cli.Kept;
using Serf.Deploys.Completion;

namespace Serf.Cli.Completion;

/// <summary>One flag as a help text shows it.</summary>
/// <param name="Name">Without the dash.</param>
/// <param name="Operand">
/// Such as <c>PATH</c>, <c>NODE</c> or <c>text|json</c>; empty for a flag without a value.
/// </param>
/// <param name="Text">The explanation, in one line.</param>
internal sealed record HelpOption(string Name, string Operand, string Text)
{
    private const string Mark = "  -";
    private const string Continuation = "                    ";

    /// <summary>The first clause of the explanation.</summary>
    public string Summary =>
        (Text + " ").Split([". ", "; ", ": "], 2, StringSplitOptions.None)[0].TrimEnd();

    /// <summary>The flags under the heading "Options:", in order.</summary>
    public static List<HelpOption> Read(string help)
    {
        List<HelpOption> options = [];
        bool isInside = false;
        foreach (string line in help.Split('\n'))
        {
            bool isHeading = line.Length > 0 && line[0] != ' ';
            isInside = isHeading ? line == "Options:" : isInside;
            if (isInside && line.StartsWith(Mark, StringComparison.Ordinal))
            {
                string[] words = line[Mark.Length..].Split(' ', 2, StringSplitOptions.TrimEntries);
                string[] flag = words[0].Split('=', 2);
                options.Add(new(flag[0], flag.Length > 1 ? flag[1] : "", words.Length > 1 ? words[1] : ""));
            }
            else if (isInside && line.StartsWith(Continuation, StringComparison.Ordinal))
            {
                options[^1] = options[^1] with { Text = $"{options[^1].Text} {line.Trim()}".Trim() };
            }
        }

        return options;
    }
}

/// <summary>The data of one command that completion scripts need, from its flags and its help.</summary>
/// <param name="Positional">The operand of the usage line, such as <c>NODE</c> or <c>bash|zsh|fish</c>, or
/// empty.</param>
/// <param name="Options">The flags, each with whether its value may be the next word.</param>
internal sealed record CommandOptions(
    string Name, string Synopsis, string Positional, List<(HelpOption Option, bool TakesNext)> Options)
{
    public static CommandOptions Of(CommandEntry entry)
    {
        Command command = entry.Create(new FlagSet());
        List<HelpOption> options = HelpOption.Read(command.Help);
        return new(
            entry.Name,
            entry.Synopsis,
            command is KeptClientCommand or KeptCommand ? "DEPLOY" : ReadPositional(command.Help),
            options.ConvertAll(option => (Precise(option), command.Flags.TakesNext(option.Name))));
    }

    /// <summary>Chooses the code that completes an operand. Empty if nothing is known about its
    /// values.</summary>
    /// <param name="list">Generates the code for one of the <see cref="CompletionLists"/>.</param>
    /// <param name="words">Generates the code for a space-separated list of values.</param>
    public static string Complete(
        string operand, string files, Func<string, string> list, Func<string, string> words) =>
        operand switch
        {
            "PATH" or "FILE" or "SOURCE" => files,
            "NODE" or "NODE,..." => list("nodes"),
            "KEY=EXPRESSION" => list("tags"),
            "TAG" => list("tag-keys"),
            "ID" => list("events"),
            "DEPLOY" => list(DeployWords.List),
            _ => operand.Contains('|') ? words(operand.Replace('|', ' ')) : "",
        };

    internal static string ReadPositional(string help)
    {
        string[] words = help.Split('\n', 2)[0].Split(' ');
        string last = words[^1].Trim('[', ']');
        return words.Length > 3 && last is not ("options" or "...") ? last : "";
    }

    // These flags share an operand name with other flags, but complete different values.
    private static HelpOption Precise(HelpOption option) => option switch
    {
        { Name: "name", Operand: "EXPRESSION" } => option with { Operand = "NODE" },
        { Name: "delete", Operand: "KEY" } => option with { Operand = "TAG" },
        _ => option,
    };
}
