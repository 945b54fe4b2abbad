using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using Serf.Blackbox.Endurance;

namespace Serf.Blackbox.Outcomes;

/// <summary>The counts and the findings of all clusters, and the report about them.</summary>
public sealed class OutcomeAccount(string progress)
{
    private const int LogLineCountMax = 25;

    private readonly object _gate = new();
    private readonly List<(string Label, int ExitCode, string[] Conditions)> _calls = [];
    private readonly List<(string[] Titles, string[] Details)> _findings = [];

    public (int Calls, int Successes, int Findings) Counts
    {
        get
        {
            lock (_gate)
            {
                return (_calls.Count, _calls.Count(call => call.ExitCode == 0), _findings.Sum(each => each.Titles.Length));
            }
        }
    }

    public void Add(OutcomeRound round, string[] findings)
    {
        string[] details = findings.Length > 0 ? [.. Details(round)] : [];
        string[] conditions = [.. round.Faults.Select(kind => $"{kind}").DefaultIfEmpty("no fault")];
        conditions = round.Rival is null ? conditions : [.. conditions, "two operators"];
        string place = $"cluster {round.Cluster.Number}, round {round.Number}";
        lock (_gate)
        {
            int before = Counts.Successes;
            _calls.AddRange(round.Calls.Select(
                call => (call.Label, call.ExitCode, call.Signal is null ? conditions : [.. conditions, "signal"])));
            string[] titles = [.. findings.Select(finding => $"{place}: {finding}")];
            _findings.AddRange(titles.Length > 0 ? [(titles, details)] : []);
            File.AppendAllLines(progress, Counts.Successes / 25 > before / 25 ? [.. titles, Headline()] : titles);
        }
    }

    public IEnumerable<string> Text(int seed) =>
    [
        $"# Exit codes and handler runs, seed {seed}", "", Headline(), "",
        .. Table("Command", call => [call.Label]), "",
        .. Table("In a round with", call => call.Conditions), "",
        .. _findings.SelectMany(each => each.Titles).Select(title => $"- {title}"),
        .. _findings.SelectMany(each => (string[])["", $"## {each.Titles[0]}", "", "```", .. each.Details, "```"]),
    ];

    /// <summary>The faults, commands and runs in the order of time, then the output of the commands, then the logs.</summary>
    private static IEnumerable<string> Details(OutcomeRound round)
    {
        List<(double At, string Text)> story = [.. round.Story];
        List<string> output = [];
        foreach ((int index, OutcomeCall call) in round.Calls.Index())
        {
            string name = $"command {index + 1}";
            story.Add((call.Start, $"{name} on {call.Caller.Name}: {Printable(call.Script.Trim())}"));
            story.Add((call.End, $"{name} exits with {call.ExitCode}{(call.Signal is null ? "" : $" after the signal {call.Signal}")}"));
            output.AddRange([$"--- {name}, stdout", .. Lines(call.Output), $"--- {name}, stderr", .. Lines(call.Error)]);
        }

        foreach (HandlerRun run in round.Cluster.Ledger.Runs().Where(run => run.End >= round.Start))
        {
            int index = round.Calls.FindIndex(call => call.Request.Input == run.Payload);
            story.Add((run.Start, $"  {run.Node} runs the payload {(index < 0 ? run.Payload : $"of command {index + 1}")}"));
            story.Add((run.End, $"  {run.Node} ends with {run.ExitCode}"));
        }

        return
        [
            .. story.Where(line => double.IsFinite(line.At)).OrderBy(line => line.At).Select(line => string.Create(
                CultureInfo.InvariantCulture, $"{round.StartTime.AddSeconds(line.At - round.Start):HH:mm:ss.ff} {line.Text}")),
            .. output,
            .. round.Cluster.Machines.SelectMany(machine => Log(machine, round.StartTime).Prepend($"--- log of {machine.Name}")),
        ];
    }

    private static IEnumerable<string> Log(OutcomeMachine machine, DateTime since)
    {
        string first = since.ToString("yyyy/MM/dd HH:mm:ss", CultureInfo.InvariantCulture);
        return File.ReadLines(machine.Log)
            .Select(line => line.Trim())
            .Where(line => line.Length > 0 && char.IsAsciiDigit(line[0]) && string.CompareOrdinal(line, first) >= 0)
            .Where(line => !line.Contains("Received event: member-", StringComparison.Ordinal))
            .Take(LogLineCountMax);
    }

    private static IEnumerable<string> Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(Printable);

    private static string Printable(string text) =>
        string.Concat(text.Select(letter => letter is >= ' ' and <= '~' ? $"{letter}" : $"<{(int)letter:x2}>"));

    private string Headline() =>
        $"{Counts.Calls} commands, {Counts.Successes} with exit code 0, {Counts.Findings} findings after {EnduranceClock.Text(EnduranceClock.Now)}";

    private IEnumerable<string> Table(string title, Func<(string Label, int ExitCode, string[] Conditions), string[]> rows) =>
    [
        $"| {title} | Exit code 0 | Exit code 1 | Other |", "| --- | ---: | ---: | ---: |",
        .. _calls.SelectMany(rows, (call, row) => (Row: row, call.ExitCode))
            .GroupBy(each => each.Row, each => each.ExitCode)
            .OrderBy(codes => codes.Key, StringComparer.Ordinal)
            .Select(codes => $"| {codes.Key} | {codes.Count(code => code == 0)} | {codes.Count(code => code == 1)} "
                + $"| {codes.Count(code => code is not (0 or 1))} |"),
    ];
}
