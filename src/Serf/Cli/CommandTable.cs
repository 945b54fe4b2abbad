using System;
using System.Text;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Primitives.Text;

namespace Serf.Cli;

/// <summary>One row of the table of commands.</summary>
/// <param name="Synopsis">One line for the general help.</param>
/// <param name="Create">Creates the command, which adds its flags to an empty set.</param>
internal sealed record CommandEntry(string Name, string Synopsis, Func<FlagSet, Command> Create);

/// <summary>
/// Finds and runs the command named on the command line; see docs/protocol/commands.md#program-calls.
/// </summary>
internal static class CommandTable
{
    private const int NameWidth = 16;
    private const string VersionCommand = "version";

    private const string MisplacedFlags =
        "Invalid flags before the subcommand. If these flags are for\n"
        + "the subcommand, please put them after the subcommand.";

    private const string Introduction = """
        Usage: serf [--version] [--help] COMMAND [ARGUMENTS]

        Serf tracks which of your servers are up, and runs your scripts on them when
        you send an event, or when a server joins, leaves or fails. Every server runs
        an agent; there is no central server.

        Start an agent with a handler, send an event, and see each node's result:
          $ serf agent -bind=127.0.0.1 -event-handler=user:greet=cat > serf.log &
          $ serf wait && serf event -wait greet hello

        Work queues, remote commands and deploys are built on events.
        For a command's options and examples, run "serf help COMMAND".

        """;

    // The general help lists these commands by task, in this order, and then the others.
    private static readonly (string Title, string Names)[] _tasks =
    [
        ("Set up a cluster", "init invite join agent install keygen"),
        ("Deploy and roll back", "deploy rollback kept"),
        ("Run commands, handlers and jobs", "run event query queue once"),
        ("See what is happening", "top dashboard members history handlers monitor info watch wait"),
        ("Change the cluster or a node", "tags reload keys leave force-leave reset"),
        ("Examine the network", "reachability rtt decode"),
    ];

    // Commands of other programs, and what to use for them. By its spelling, "stop" would suggest "top".
    private static readonly (string Word, string Advice)[] _foreign =
    [
        ("stop", "to stop the agent, end its process or run \"systemctl stop serf\"; "
            + "to remove a server for good, run \"serf reset\" on it"),
        ("deploys", "did you mean \"kept\"?"),
        ("start", "did you mean \"agent\"?"),
        ("status", "did you mean \"top\"?"),
        ("exec", "did you mean \"run\"?"),
    ];

    private static readonly string[] _topFlags = ["help", "version"];

    /// <summary>
    /// Requested help goes to stdout. A usage error goes to stderr, as <see cref="FlagSet.Reject"/> prints it.
    /// </summary>
    /// <returns>The exit code: 127 if no command, or an unknown one, is called.</returns>
    public static int Run(
        ReadOnlySpan<string> arguments, CliContext context, CommandEntry[] table)
    {
        int end = arguments.IndexOf("--");
        string[] words = arguments[..(end < 0 ? arguments.Length : end)].ToArray();
        int index = Array.FindIndex(words, IsName);
        string name = index < 0 ? "" : words[index];
        words = OwnWords(words, index, Find(table, name));
        string? unknownFlag = Array.Find(
            index < 0 ? words : words[..index],
            static word => word.Length > 0 && word != "-version" && !IsHelp(word));
        bool wantsHelp = Array.Exists(words, IsHelp);
        if (name == "help")
        {
            name = Array.Find(words[(index + 1)..], IsName) ?? "";
            wantsHelp = true;
        }

        CommandEntry? entry = Find(table, name);

        // A version flag is recognized anywhere before a command's "--". HashiCorp Serf also recognizes it
        // after "--", which makes it impossible to send "-v" as a payload.
        ReadOnlySpan<string> flags = entry is null ? arguments : words;
        bool isSkipped = false;
        if (flags.Contains("-v") || flags.Contains("--version"))
        {
            isSkipped = entry is not null && name != VersionCommand && !wantsHelp
                && arguments.Length > index + 2 && HasArguments(entry, [.. arguments[(index + 1)..]]);
            entry = Find(table, VersionCommand);
            unknownFlag = null;
            index = -1;
        }

        if (entry is null)
        {
            return AnswerWithoutCommand(name, unknownFlag, wantsHelp, context, table);
        }

        Command command = entry.Create(new FlagSet());
        if (wantsHelp && command.TakesProgram && arguments.Length > words.Length)
        {
            // pssh names its hosts with -h.
            context.Error.Write(command.Help + "\n\nThe command did not run, because -h prints the help.\n");
            return 1;
        }

        if (wantsHelp)
        {
            context.Output.Write(command.Help + "\n");
            return 0;
        }

        int status = unknownFlag is null
            ? command.Run(arguments[(index + 1)..], context)
            : FlagSet.Reject(MisplacedFlags, command.Help, context);
        if (isSkipped)
        {
            // HashiCorp Serf exits with 0, so a script would believe that its event was sent.
            Hint.Write(
                context,
                $"\"serf {name}\" did not run, because -v and --version only print the version; "
                + "to pass one as an argument, put -- before the arguments");
        }

        return isSkipped ? 1 : status;
    }

    public static bool IsVersion(string word) => word is "-v" or "--version";

    /// <summary>The list of commands with their synopses. It ends with a newline.</summary>
    public static string GeneralHelp(CommandEntry[] table)
    {
        StringBuilder help = new(Introduction);
        CommandEntry[] others = table;
        foreach ((string title, string names) in _tasks)
        {
            string rows = "";
            foreach (string name in names.Split(' '))
            {
                rows += Find(table, name) is { } entry ? Row(entry) : "";
                others = Array.FindAll(others, other => other.Name != name);
            }

            help.Append(rows.Length == 0 ? "" : $"\n{title}:\n{rows}");
        }

        help.Append("\nOther commands:\n");
        foreach (CommandEntry entry in others)
        {
            help.Append(Row(entry));
        }

        return help.ToString();
    }

    private static int AnswerWithoutCommand(
        string name, string? unknownFlag, bool wantsHelp, CliContext context, CommandEntry[] table)
    {
        if (wantsHelp && name.Length == 0)
        {
            context.Output.Write(GeneralHelp(table));
            return 0;
        }

        string mistake = Mistake(name, unknownFlag, table);
        context.Error.Write(name.Length > 0 && context.IsErrorTerminal
            ? $"{mistake}\nFor a list of commands, run \"serf help\".\n"
            : $"{GeneralHelp(table)}\n{mistake}\n");
        return 127;
    }

    /// <summary>Cuts off a payload, or another program's words: the -h of "serf run df -h" belongs to df.</summary>
    /// <param name="index">Of the command's name.</param>
    private static string[] OwnWords(string[] words, int index, CommandEntry? entry)
    {
        if (entry is null || Array.FindLastIndex(words, static word => IsHelp(word) || IsVersion(word)) <= index + 1)
        {
            return words;
        }

        Command command = entry.Create(new FlagSet());
        int end = index + 1 + command.Flags.CountFlagWords(words.AsSpan(index + 1));
        bool isPayload = command.TakesPayload && words[end..] is [_, { } payload] && IsVersion(payload);
        return command.TakesProgram || isPayload ? words[..end] : words;
    }

    private static bool HasArguments(CommandEntry entry, string[] words)
    {
        FlagSet flags = entry.Create(new FlagSet()).Flags;
        return flags.Parse(Array.FindAll(words, static word => !IsVersion(word))) is null
            && !flags.Arguments.IsEmpty;
    }

    private static string Row(CommandEntry entry) =>
        $"    {entry.Name.PadRight(NameWidth)}{entry.Synopsis}\n";

    private static string Mistake(string name, string? unknownFlag, CommandEntry[] table)
    {
        if (name.Length > 0)
        {
            string question = Array.Find(_foreign, known => known.Word == name).Advice is { } advice
                ? "; " + advice
                : Hint.Meant(name, Array.ConvertAll(table, static entry => entry.Name));
            return $"unknown command {GoText.Quote(name)}{question}";
        }

        return unknownFlag is null
            ? "a command is missing"
            : $"unknown flag {GoText.Quote(unknownFlag)}"
                + Hint.Meant(unknownFlag.TrimStart('-'), _topFlags, "--");
    }

    private static bool IsName(string word) => word.Length > 0 && word[0] != '-';

    private static bool IsHelp(string word) => word is "-h" or "-help" or "--help";

    private static CommandEntry? Find(CommandEntry[] table, string name) =>
        Array.Find(table, entry => entry.Name == name);
}
