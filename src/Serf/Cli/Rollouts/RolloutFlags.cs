using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Primitives;

namespace Serf.Cli.Rollouts;

/// <summary>The flag <c>-batch</c>, and those that need it.</summary>
/// <param name="resumes">False for a command that has no flags to resume.</param>
internal sealed class RolloutFlags(FlagSet flags, bool resumes = true)
{
    /// <summary>The help text for these flags, without those to resume.</summary>
    public const string BatchHelp = """
          -batch=NUMBER             Run on at most this many nodes at a time: a number
                                    or a percentage, such as 3 or 10%. Default: all at
                                    once.
          -failures=NUMBER          Stop -batch when more than this number or percentage
                                    of nodes have failed. Default: what -expect allows.
          -pause=TIME               Wait this long between batches. Default: 0s.
        """;

    /// <summary>The help text for these flags.</summary>
    public const string Help = BatchHelp + "\n" + """
          -after=NODE               Resume -batch after this node name. Default: none.
          -also=NODE                Include this earlier node when resuming with -after.
                                    May be repeated. Default: none.
          -skip=NODE                Leave this node out of -batch. May be repeated, or
                                    be a list with commas. Default: none.
          -resume=STATE             What a stopped -batch has sent, as it prints it.
                                    Default: none.
        """;

    private readonly Flag<string> _batch = flags.AddText("batch");
    private readonly Flag<string> _failures = flags.AddText("failures");
    private readonly Flag<string> _after = resumes ? flags.AddText("after") : new() { Value = "" };
    private readonly Flag<List<string>> _also = resumes ? flags.AddList("also") : new() { Value = [] };
    private readonly Flag<List<string>> _skip = resumes ? flags.AddList("skip") : new() { Value = [] };
    private readonly Flag<string> _resume = resumes ? flags.AddText("resume") : new() { Value = "" };

    public BatchPause Pause { get; } = new(flags);

    /// <summary>Empty at the first start of a rollout.</summary>
    public ByteString After => ByteString.FromText(_after.Value);

    public List<string> Also => _also.Value;

    public List<string> Skip => _skip.Value;

    /// <summary>The IDs in <c>-resume</c> (<c>docs/protocol/commands.md#resuming</c>); empty without it.</summary>
    public string[] Resume => _resume.IsSet ? _resume.Value.Split(',') : [];

    /// <summary>Whether the command works in batches.</summary>
    /// <exception cref="CommandException">The flags conflict.</exception>
    public bool IsWanted()
    {
        if (_after.IsSet && _after.Value.Length == 0)
        {
            throw new CommandException("-after needs a node name. Is a variable empty?", isUsage: true);
        }

        Pause.Check(_batch.IsSet);
        CheckResume();
        bool needsBatch = _failures.IsSet || _after.IsSet || _also.IsSet;
        string? error = !_batch.IsSet ? (needsBatch ? "-failures, -after and -also need -batch." : null)
            : _also.IsSet && !_after.IsSet ? "-also needs -after."
            : _failures.IsSet && CountOf(_failures.Value, 100) is null
                ? $"Invalid value for -failures: '{_failures.Value}'. Examples: 0, 2, 10%"
            : CountOf(_batch.Value, 100) is null or 0
                ? $"Invalid value for -batch: '{_batch.Value}'. Examples: 3, 10%"
            : null;
        return error is null ? _batch.IsSet : throw new CommandException(error, isUsage: true);
    }

    /// <summary>A kept event is always a rollout, for all nodes that its tags select.</summary>
    /// <exception cref="CommandException">The flags conflict.</exception>
    public void Keep()
    {
        if (_after.IsSet || _also.IsSet || _skip.IsSet || _resume.IsSet)
        {
            throw new CommandException(
                "-keep cannot be used with -after, -also, -skip or -resume. To resume, repeat the command.",
                isUsage: true);
        }

        (_batch.Value, _batch.IsSet) = (_batch.IsSet ? _batch.Value : "100%", true);
        _ = IsWanted();
    }

    public int BatchSizeOf(int nodeCount) => Math.Max(CountOf(_batch.Value, nodeCount) ?? 0, 1);

    /// <returns>Null without the flag.</returns>
    public int? FailureCountMaxOf(int nodeCount) => CountOf(_failures.Value, nodeCount);

    /// <summary>Rebuilds the command line for the rest of a rollout, ready for a shell.</summary>
    /// <param name="command">The command line, starting with the command name.</param>
    /// <param name="place">The flags that say where to go on; empty to begin anew.</param>
    public string ResumeCommand(string[] command, List<string> place, EventOutcome outcome)
    {
        // A number of nodes counts for all parts of the rollout together.
        Expectation expectation = outcome.Expectation;
        bool isNumber = expectation is { IsShare: false, Number: > 0 };
        List<string> words = ["serf", command[0]];
        int end = command.Length - flags.Arguments.Length;
        for (int index = 1; index < end && command[index] != "--"; index++)
        {
            // The token would end up in logs.
            string name = command[index].TrimStart('-').Split('=')[0];
            int count = !command[index].Contains('=') && flags.TakesNext(name) ? 2 : 1;
            if (name is not ("rpc-auth" or "after" or "also" or "skip" or "resume") && !(name == "expect" && isNumber))
            {
                words.AddRange(command.AsSpan(index, count));
            }

            index += count - 1;
        }

        int missing = Math.Max(expectation.Number - outcome.SucceededCount, 1);
        words.AddRange(isNumber ? [$"-expect={missing}"] : []);
        words.AddRange(place);
        string[] arguments = [.. flags.Arguments];

        // A "--" among the arguments was understood without one before them.
        bool needsSeparator = Array.Exists(arguments, static word => word.StartsWith('-'))
            && Array.IndexOf(arguments, "--") < 0;
        words.AddRange(flags.HasSeparator || needsSeparator ? ["--"] : []);
        words.AddRange(arguments);
        return string.Join(' ', words.ConvertAll(ShellWord.Of));
    }

    private void CheckResume()
    {
        if ((_skip.IsSet || _resume.IsSet) && !_batch.IsSet)
        {
            throw new CommandException("-skip and -resume need -batch.", isUsage: true);
        }

        if (Skip.Contains(""))
        {
            throw new CommandException("-skip needs a node name. Is a variable empty?", isUsage: true);
        }

        if (Resume.Length == 1 || !Array.TrueForAll(Resume, static part => EventId.TryParse(part, out _)))
        {
            throw new CommandException(
                "Invalid value for -resume. Copy the command that the stopped rollout has printed.", isUsage: true);
        }
    }

    /// <returns>The number, or the percentage rounded down; null for any other text.</returns>
    private static int? CountOf(string text, int nodeCount)
    {
        bool isShare = text.EndsWith('%');
        return !int.TryParse(isShare ? text[..^1] : text, NumberStyles.None, null, out int number) ? null
            : !isShare ? number
            : number > 100 ? null
            : nodeCount * number / 100;
    }
}
