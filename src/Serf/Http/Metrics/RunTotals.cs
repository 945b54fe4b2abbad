using System;
using System.Buffers;
using System.Collections.Generic;
using System.IO;
using System.Text;
using System.Threading;
using Serf.Cluster.Handlers;

namespace Serf.Http.Metrics;

/// <summary>The runs of one command since the start.</summary>
/// <param name="Errors">The failures, except those of jobs that are tried again.</param>
internal readonly record struct RunTotal(long Runs, long Failures, long Errors, TimeSpan Time)
{
    public RunTotal Plus(RunTotal other) =>
        new(Runs + other.Runs, Failures + other.Failures, Errors + other.Errors, Time + other.Time);
}

/// <summary>The totals of each handler. Commands come from the configuration, so there are few. Any thread.</summary>
internal sealed class RunTotals
{
    private static readonly SearchValues<char> _pathLetters =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-./~");

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, RunTotal> _commands = new(StringComparer.Ordinal);

    /// <summary>
    /// The command as the page shows it. Commands that differ only in bytes that are not UTF-8 share one
    /// series.
    /// </summary>
    public static string LabelOf(string command) =>
        Ascii.IsValid(command) ? command : Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(command));

    /// <summary>Keeps only the program, and the script that it interprets.</summary>
    /// <returns>Such as <c>python3 /opt/mail.py ...</c>.</returns>
    public static string OpenLabelOf(string command)
    {
        string[] words = command.Split([' ', '\t', '\n'], StringSplitOptions.RemoveEmptyEntries);
        int count = words switch
        {
            [string program, string script, ..] when IsPath(program) && IsPath(script)
                && Path.GetExtension(script) is ".sh" or ".py" or ".rb" or ".pl" or ".php" or ".js" or ".dll" => 2,
            [string program, ..] when IsPath(program) => 1,
            _ => 0,
        };
        return count == words.Length ? command : string.Join(' ', [.. words[..count], "..."]);
    }

    /// <param name="isRetriedJob">The run was of a job, which stays in its queue if the run has failed.</param>
    public void Add(string command, in RunOutcome outcome, bool isRetriedJob = false)
    {
        int failureCount = outcome.IsSuccess ? 0 : 1;
        RunTotal run = new(1, failureCount, isRetriedJob ? 0 : failureCount, outcome.Duration);
        lock (_gate)
        {
            _commands[command] = _commands.GetValueOrDefault(command).Plus(run);
        }
    }

    /// <summary>Lists a command, even if it has not run yet.</summary>
    public void Include(string command)
    {
        lock (_gate)
        {
            _commands[command] = _commands.GetValueOrDefault(command);
        }
    }

    /// <summary>The totals of all commands, ordered by their labels.</summary>
    public KeyValuePair<string, RunTotal>[] SumBy(Func<string, string> labelOf)
    {
        SortedDictionary<string, RunTotal> sums = new(StringComparer.Ordinal);
        lock (_gate)
        {
            foreach ((string command, RunTotal total) in _commands)
            {
                string label = labelOf(command);
                sums[label] = sums.GetValueOrDefault(label).Plus(total);
            }
        }

        return [.. sums];
    }

    private static bool IsPath(string word) => !word.AsSpan().ContainsAnyExcept(_pathLetters);
}
