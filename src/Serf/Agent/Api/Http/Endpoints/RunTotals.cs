using System;
using System.Collections.Generic;
using System.Text;
using System.Threading;
using Serf.Cluster.Handlers;

namespace Serf.Agent.Api.Http.Endpoints;

/// <summary>The runs of one command since the start.</summary>
/// <param name="Errors">The failures, except those of jobs that are tried again.</param>
internal readonly record struct RunTotal(long Runs, long Failures, long Errors, TimeSpan Time);

/// <summary>The totals of each handler. Commands come from the configuration, so there are few. Any thread.</summary>
internal sealed class RunTotals
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, RunTotal> _commands = new(StringComparer.Ordinal);

    /// <summary>
    /// The command as the page shows it. Commands that differ only in bytes that are not UTF-8 share one
    /// series.
    /// </summary>
    public static string LabelOf(string command) =>
        Ascii.IsValid(command) ? command : Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(command));

    /// <param name="isRetriedJob">The run was of a job, which stays in its queue if the run has failed.</param>
    public void Add(string command, in RunOutcome outcome, bool isRetriedJob = false)
    {
        command = LabelOf(command);
        int failureCount = outcome.IsSuccess ? 0 : 1;
        lock (_gate)
        {
            RunTotal total = _commands.GetValueOrDefault(command);
            _commands[command] = new(
                total.Runs + 1, total.Failures + failureCount, total.Errors + (isRetriedJob ? 0 : failureCount),
                total.Time + outcome.Duration);
        }
    }

    /// <summary>Lists a command, even if it has not run yet.</summary>
    public void Include(string command)
    {
        command = LabelOf(command);
        lock (_gate)
        {
            _commands[command] = _commands.GetValueOrDefault(command);
        }
    }

    /// <summary>The totals of all commands, ordered by command.</summary>
    public KeyValuePair<string, RunTotal>[] ToArray()
    {
        lock (_gate)
        {
            return [.. _commands];
        }
    }
}
