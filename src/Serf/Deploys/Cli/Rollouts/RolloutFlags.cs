using System;
using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Rollouts;
using Serf.Formats.Results;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Rollouts;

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
                                    May be repeated, or be a list with commas.
                                    Default: none.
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
    private readonly Flag<TimeSpan> _pause = flags.AddDuration("pause", TimeSpan.Zero);

    /// <summary>The user has given <c>-batch</c> for a kept event, which otherwise implies it.</summary>
    public bool HasBatch { get; private set; }

    /// <summary>The flags that say where a stopped rollout goes on.</summary>
    public static List<string> WordsOf(ResumePlace place)
    {
        List<string> words = place.State is null ? [] : ["-resume=" + place.State];
        if (!place.After.IsEmpty)
        {
            words.Add("-after=" + place.After.ToString());
        }

        words.AddRange(place.Exceptions.ConvertAll(static one => (one.IsIncluded ? "-also=" : "-skip=") + one.Node));
        return words;
    }

    /// <summary>Whether the command works in batches.</summary>
    /// <exception cref="CommandException">The flags conflict.</exception>
    public bool IsWanted() => Mistake() is { } error ? throw new CommandException(error, isUsage: true) : _batch.IsSet;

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

        HasBatch = _batch.IsSet;
        (_batch.Value, _batch.IsSet) = (_batch.IsSet ? _batch.Value : "100%", true);
        _ = IsWanted();
    }

    /// <summary>Call this after <see cref="Keep"/>. What the user has given stays.</summary>
    /// <param name="batch">A value of <c>-batch</c>. Any other text is ignored.</param>
    public void SetDefaults(string batch, TimeSpan pause)
    {
        if (!HasBatch && NodeCount.Parse(batch) is { Number: > 0 })
        {
            _batch.Value = batch;
        }

        if (!_pause.IsSet)
        {
            _pause.Value = pause;
        }
    }

    /// <summary>Adds what a kept version remembers of these flags.</summary>
    public KeptDetails AddTo(KeptDetails details) => details with { Batch = _batch.Value, Pause = _pause.Value };

    /// <param name="members">All members.</param>
    /// <exception cref="CommandException">A node of <c>-skip</c> does not exist.</exception>
    public RolloutOptions AddTo(RolloutOptions options, List<RpcMember> members)
    {
        List<string> names = members.ConvertAll(MemberSelection.NameOf);
        List<string> skip = NodeNames.In(_skip.Value, members);

        // A resume command may name a node that has been removed since.
        if (!_resume.IsSet && skip.Find(name => !names.Contains(name)) is { } unknown)
        {
            string meant = NearestName.Of(unknown, names) is { } near ? $"; did you mean '{near}'?" : "";
            throw new CommandException(VisibleText.Of($"Error: -skip: no member is named '{unknown}'{meant}"));
        }

        return options with
        {
            BatchSize = NodeCount.Parse(_batch.Value)!.Value,
            FailureCountMax = NodeCount.Parse(_failures.Value),
            Pause = _pause.Value,
            After = ByteString.FromText(_after.Value),
            Also = NodeNames.In(_also.Value, members),
            Skip = skip,
            Resume = _resume.IsSet ? ResumeState.Parse(_resume.Value) : null,
        };
    }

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

    private string? Mistake()
    {
        if (_after.IsSet && _after.Value.Length == 0)
        {
            return "-after needs a node name. Is a variable empty?";
        }

        if (!_batch.IsSet)
        {
            return MistakeWithoutBatch();
        }

        if (_pause.Value < TimeSpan.Zero)
        {
            return "-pause must not be negative.";
        }

        if (_pause.Value > HealthWait.TimeoutMax)
        {
            return "-pause must be at most 365d.";
        }

        if (_skip.Value.Contains(""))
        {
            return "-skip needs a node name. Is a variable empty?";
        }

        if (_resume.IsSet && ResumeState.Parse(_resume.Value) is null)
        {
            return "Invalid value for -resume. Copy the command that the stopped rollout has printed.";
        }

        if (_also.IsSet && !_after.IsSet)
        {
            return "-also needs -after.";
        }

        if (_failures.IsSet && NodeCount.Parse(_failures.Value) is null)
        {
            return $"Invalid value for -failures: '{_failures.Value}'. Examples: 0, 2, 10%";
        }

        if (NodeCount.Parse(_batch.Value) is null or { Number: 0 })
        {
            return $"Invalid value for -batch: '{_batch.Value}'. Examples: 3, 10%";
        }

        return null;
    }

    private string? MistakeWithoutBatch()
    {
        if (_pause.IsSet)
        {
            return "-pause needs -batch.";
        }

        if (_skip.IsSet || _resume.IsSet)
        {
            return "-skip and -resume need -batch.";
        }

        return _failures.IsSet || _after.IsSet || _also.IsSet ? "-failures, -after and -also need -batch." : null;
    }
}
