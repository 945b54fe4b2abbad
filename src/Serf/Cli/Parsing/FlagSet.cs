using System;
using System.Collections.Generic;
using Serf.Cli.Formatting;
using Serf.Formats.Text;
using Serf.Primitives.Text;

namespace Serf.Cli.Parsing;

/// <summary>Flags of one command, in the syntax of Go's flag package.</summary>
internal sealed class FlagSet
{
    // HashiCorp Serf has these commands, and answers a mistake in them with the whole help.
    private static readonly string[] _originalCommands =
    [
        "agent", "event", "force-leave", "info", "join", "keygen", "keys", "leave", "members", "monitor", "query",
        "reachability", "rtt", "tags", "version",
    ];

    private readonly Dictionary<string, Syntax> _flags = new(StringComparer.Ordinal);
    private readonly HashSet<string> _lists = new(StringComparer.Ordinal);
    private string[] _arguments = [];
    private List<string> _misplaced = [];

    /// <summary>Names in the order in which they were added.</summary>
    public IReadOnlyCollection<string> Names => _flags.Keys;

    /// <summary>The names of the flags on the command line.</summary>
    public List<string> Given { get; } = [];

    /// <summary>The values of the flags that take a key or a token.</summary>
    public List<string> Secrets { get; } = [];

    /// <summary>The arguments after the flags.</summary>
    public ReadOnlySpan<string> Arguments => _arguments;

    /// <summary>
    /// The name of the first known flag that follows an argument, and so became an argument itself. Null if
    /// there is none before <c>--</c>.
    /// </summary>
    public string? Misplaced => _misplaced.Count > 0 ? _misplaced[0] : null;

    /// <summary>The arguments follow <c>--</c>, so the user has said that none of them is meant for serf.</summary>
    public bool HasSeparator { get; private set; }

    /// <summary>
    /// Prints the error, the usage and the way to the help, which is longer than the screen, to stderr. Outside a
    /// terminal the error comes last, and that of a flag follows the whole help in the commands of HashiCorp Serf.
    /// </summary>
    /// <param name="error">From <see cref="Parse"/>, or about the arguments; may be empty.</param>
    /// <returns>The exit code, 1.</returns>
    public static int Reject(string error, string help, CliContext context, bool isOfFlag = true)
    {
        string mistake = VisibleText.Of(error, hasLines: true);
        string usage = help.Split("\n\n")[0];
        string? name = usage.Split(' ') is ["Usage:", "serf", { } word, ..] ? word : null;
        string brief = $"{usage}\nFor options and examples, run \"serf help {name}\".\n";
        if (mistake.Length == 0)
        {
            context.Error.Write(help + "\n");
        }
        else if (name is not null && context.IsErrorTerminal)
        {
            context.Error.Write($"{mistake}\n{brief}");
        }
        else if (name is not null && (!isOfFlag || Array.IndexOf(_originalCommands, name) < 0))
        {
            context.Error.Write($"{brief}\n{mistake}\n");
        }
        else
        {
            context.Error.Write($"{help}\n\n{mistake}\n");
        }

        return 1;
    }

    /// <summary>Whether the flag exists and can take its value from the next argument.</summary>
    public bool TakesNext(string name) => _flags.TryGetValue(name, out Syntax? flag) && !flag.IsBool;

    /// <summary>Whether the flag exists and may be repeated.</summary>
    public bool IsList(string name) => _lists.Contains(name);

    public Flag<string> AddText(string name, string value = "") =>
        Add(name, value, static (_, text) => text);

    /// <summary>A flag whose value may be a key or a token.</summary>
    public Flag<string> AddSecret(string name) => Add(name, "", (_, text) => RecordSecret(text));

    /// <summary>The same for a repeatable flag.</summary>
    public Flag<List<string>> AddSecrets(string name) =>
        Add<List<string>>(name, [], (texts, text) => [.. texts, RecordSecret(text)]);

    /// <summary>A flag with an optional value, which must follow <c>=</c>.</summary>
    public Flag<string> AddOptionalText(string name) =>
        Add(name, "", static (_, text) => text == "true" ? "" : text, isBool: true);

    /// <param name="hidesValue">The name of the flag invites a secret as its value.</param>
    public Flag<bool> AddBool(string name, bool value = false, bool hidesValue = false) => Add(
        name,
        value,
        (_, text) => text switch
        {
            "1" or "t" or "T" or "true" or "TRUE" or "True" => true,
            "0" or "f" or "F" or "false" or "FALSE" or "False" => false,
            _ => throw new FormatException(
                "invalid boolean value "
                + GoText.Quote(hidesValue ? SecretMask.Hidden : SecretMask.Text(text))
                + $" for -{name}: parse error"),
        },
        isBool: true);

    public Flag<long> AddInt(string name, long value = 0) => Add(
        name,
        value,
        (_, text) => GoInteger.Parse(text, out long number) is { } error
            ? throw Invalid(name, text, error)
            : number);

    /// <summary>A duration such as <c>1m30s</c>. A bad one is a syntax error.</summary>
    public Flag<TimeSpan> AddDuration(string name, TimeSpan value = default) => Add(name, value, (_, text) =>
    {
        if (GoDuration.TryParse(text, out TimeSpan duration, out string? _))
        {
            return duration;
        }

        string question = DurationHint.Of(text) is { } meant ? $"; did you mean \"{meant}\"?" : "";
        throw Invalid(name, text, "parse error" + question);
    });

    /// <summary>A repeatable flag. Its value lists all arguments in order.</summary>
    public Flag<List<string>> AddList(string name)
    {
        _lists.Add(name);
        return Add<List<string>>(name, [], static (texts, text) => [.. texts, text]);
    }

    /// <summary>Gives a flag a second name.</summary>
    public void AddAlias(string alias, string name) => _flags.Add(alias, _flags[name]);

    /// <returns>Null, or an error such as <c>flag provided but not defined: -x</c>. The error is empty for
    /// <c>-h=x</c> and <c>-help=x</c>, which HashiCorp Serf rejects without a message.</returns>
    public string? Parse(ReadOnlySpan<string> arguments)
    {
        int index = 0;
        string? error = null;
        bool isEnded = false;
        while (error is null && index < arguments.Length && arguments[index] is ['-', _, ..] argument)
        {
            index++;
            if (argument == "--")
            {
                isEnded = true;
                break;
            }

            error = ParseOne(argument, arguments, ref index);
        }

        HasSeparator = isEnded;
        _arguments = arguments[index..].ToArray();
        _misplaced = error is null && !isEnded ? FindFlags(_arguments) : [];
        return error;
    }

    /// <summary>The first of these flags that follows an argument, as <see cref="Misplaced"/> does; or null.</summary>
    public string? FindMisplaced(params string[] names) => _misplaced.Find(name => Array.IndexOf(names, name) >= 0);

    /// <summary>How many of the words are flags and their values. Unknown flags count as having no value.</summary>
    public int CountFlagWords(ReadOnlySpan<string> words)
    {
        int index = 0;
        while (index < words.Length && words[index] is ['-', _, ..] word and not "--")
        {
            index += TakesNext(word.TrimStart('-')) ? 2 : 1;
        }

        return Math.Min(index, words.Length);
    }

    private string RecordSecret(string text)
    {
        Secrets.Add(text);
        return text;
    }

    private List<string> FindFlags(ReadOnlySpan<string> words)
    {
        int end = words.IndexOf("--");
        List<string> names = [.. end < 0 ? words : words[..end]];
        return names
            .ConvertAll(static word =>
                word is ['-', _, ..] ? word[(word[1] == '-' ? 2 : 1)..].Split('=', 2)[0] : "")
            .FindAll(_flags.ContainsKey);
    }

    private static FormatException Invalid(string name, string text, string reason) =>
        new($"invalid value {GoText.Quote(text)} for flag -{name}: {reason}");

    /// <param name="read">Computes the new value from the previous value and an argument. Reports a syntax
    /// error by throwing a <see cref="FormatException"/>.</param>
    private Flag<T> Add<T>(string name, T value, Func<T, string, T> read, bool isBool = false)
    {
        Flag<T> flag = new() { Value = value };
        _flags.Add(name, new Syntax(isBool, text =>
        {
            flag.Value = read(flag.Value, text);
            flag.IsSet = true;
            Given.Add(name);
        }));
        return flag;
    }

    private string? ParseOne(string argument, ReadOnlySpan<string> arguments, ref int index)
    {
        string name = argument[(argument[1] == '-' ? 2 : 1)..];
        if (name[0] is '-' or '=')
        {
            return "bad flag syntax: " + SecretMask.Text(argument);
        }

        string[] parts = name.Split('=', 2);
        name = parts[0];
        if (!_flags.TryGetValue(name, out Syntax? flag))
        {
            return name is "h" or "help"
                ? ""
                : "flag provided but not defined: -" + name + Hint.MeantFlag(name, _flags.Keys);
        }

        if (parts.Length == 1 && !flag.IsBool && index == arguments.Length)
        {
            return "flag needs an argument: -" + name;
        }

        try
        {
            flag.Set(parts.Length > 1 ? parts[1] : flag.IsBool ? "true" : arguments[index++]);
            return null;
        }
        catch (FormatException error)
        {
            return error.Message;
        }
    }

    /// <param name="IsBool">Whether the flag takes a value only after <c>=</c>.</param>
    private sealed record Syntax(bool IsBool, Action<string> Set);
}

/// <summary>One flag with its value after parsing.</summary>
internal sealed class Flag<T>
{
    public required T Value { get; set; }

    /// <summary>Whether the flag was on the command line.</summary>
    public bool IsSet { get; set; }
}
