using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;

namespace Serf.Blackbox.Endurance;

/// <summary>An event that a handler did not get as promised.</summary>
/// <param name="Rule">LOST, UNFINISHED, TWICE or ORDER.</param>
/// <param name="At">When the event was sent; for TWICE, when the run began that should not.</param>
/// <param name="Excuse">Why the node could not do better; null for a finding.</param>
public sealed record Trouble(
    string Rule, string Node, string Handler, string Payload, double At, string Detail, string? Excuse);

/// <summary>
/// Compares the runs of all handlers with the events that agents have confirmed. The rules are in
/// tests/README.md#event-store-under-faults.
/// </summary>
public sealed class EnduranceJudge(
    EnduranceNode[] nodes, EnduranceLedger[] ledgers, IReadOnlyList<SentEvent>[] sent)
{
    private const string Missed = "user events were missed";
    private const string NotFound = "was not found in 30 s";

    // A node with a damaged store may need this long to get its events back.
    private const double FetchTime = 60;

    // The worker may have been killed before the agent had read its answer.
    private const double AnswerTime = 2;

    public List<Trouble> Judge()
    {
        List<Trouble> troubles = [];
        for (int node = 0; node < nodes.Length; node++)
        {
            foreach (string handler in EnduranceHandlers.Names)
            {
                OrderedDictionary<string, List<EnduranceRun>> runs = ledgers[node].Of(handler);
                troubles.AddRange(Missing(node, handler, runs));
                troubles.AddRange(runs.Values.SelectMany(own => Repeated(nodes[node], own)));
                troubles.AddRange(Disorder(node, handler, runs));
            }
        }

        return troubles;
    }

    private IEnumerable<Trouble> Missing(
        int node, string handler, OrderedDictionary<string, List<EnduranceRun>> runs)
    {
        string name = nodes[node].Name;
        for (int sender = 0; sender < nodes.Length; sender++)
        {
            foreach (SentEvent serfEvent in sent[sender])
            {
                if (!serfEvent.IsConfirmed || !EnduranceHandlers.Owes(handler, serfEvent.Number))
                {
                    continue;
                }

                if (!runs.TryGetValue(serfEvent.Payload, out List<EnduranceRun>? own))
                {
                    (string who, string? loss) = Carriers(sender, serfEvent);
                    string? excuse = Absence(nodes[node], handler, serfEvent) ?? loss;
                    yield return new Trouble("LOST", name, handler, serfEvent.Payload, serfEvent.At, who, excuse);
                }
                else if (!own[^1].IsDone)
                {
                    string? line = LineWith(nodes[node], own[^1].Id, own[^1].Begin, double.PositiveInfinity)
                        ?? Carriers(sender, serfEvent).Excuse;
                    yield return new Trouble(
                        "UNFINISHED", name, handler, serfEvent.Payload, own[^1].Begin, Text(own[^1]), line);
                }
            }
        }
    }

    /// <summary>
    /// The nodes that had the event. The loss is excused if a file of each was damaged before they could fetch it from
    /// each other again, and each has said so.
    /// </summary>
    private (string Who, string? Excuse) Carriers(int sender, SentEvent serfEvent)
    {
        int[] carriers =
        [
            .. Enumerable.Range(0, nodes.Length).Where(node => node == sender
                || EnduranceHandlers.Names.Any(name => ledgers[node].Of(name).ContainsKey(serfEvent.Payload))),
        ];
        string who = $"{string.Join('+', carriers.Select(node => nodes[node].Name))} had it";
        foreach (double at in nodes[sender].Damages.Select(damage => damage.At).Where(at => at > serfEvent.At))
        {
            double from = Math.Max(serfEvent.At, at - FetchTime);
            string?[] excuses =
            [
                .. carriers.Select(node => Explanation(nodes[node], from, at + FetchTime, eventsOnly: true)
                    ?? Explanation(nodes[node], from, at + FetchTime)),
            ];
            if (!excuses.Contains(null))
            {
                return (who, string.Join("; ", excuses));
            }
        }

        return (who, null);
    }

    /// <summary>
    /// The handler was not configured for a while, and the store has dropped events in that time.
    /// </summary>
    private static string? Absence(EnduranceNode node, string handler, SentEvent serfEvent) => node.Lives
        .SelectMany(life => life.Log)
        .FirstOrDefault(line => line.At >= serfEvent.At && line.IsComplaint
            && Names(line, "fell too far behind") && Names(line, $"' {handler} '"))
        ?.Text.Trim();

    private static IEnumerable<Trouble> Repeated(EnduranceNode node, List<EnduranceRun> runs)
    {
        for (int index = 1; index < runs.Count; index++)
        {
            (EnduranceRun before, EnduranceRun run) = (runs[index - 1], runs[index]);
            bool isTold = run.Id == before.Id && run.Attempt > before.Attempt;
            if (!isTold || !(before.IsFailed || IsInterrupted(node, before)))
            {
                yield return new Trouble(
                    "TWICE", node.Name, run.Handler, run.Payload, run.Begin, $"{Text(before)}, then {Text(run)}",
                    Explanation(node, before.Begin, run.Begin));
            }
        }
    }

    private static bool IsInterrupted(EnduranceNode node, EnduranceRun run) =>
        double.IsNaN(run.End)
        || run.End >= node.Lives[run.Life - 1].CertainTo
        || (run.Handler == EnduranceHandlers.Worker
            && node.WorkerKills.Any(kill => Math.Abs(kill - run.End) < AnswerTime));

    private IEnumerable<Trouble> Disorder(
        int node, string handler, OrderedDictionary<string, List<EnduranceRun>> runs)
    {
        Dictionary<string, (int Number, EnduranceRun Run)> last = [];
        foreach (EnduranceRun run in runs.Values.Select(own => own[0]))
        {
            string[] words = run.Payload.Split(':');
            int number = int.Parse(words[1], CultureInfo.InvariantCulture);
            (int Number, EnduranceRun Run) latest = last.GetValueOrDefault(words[0]);
            if (number > latest.Number)
            {
                last[words[0]] = (number, run);
                continue;
            }

            int sender = Array.FindIndex(nodes, one => one.Name == words[0]);
            double sentAt = sent[sender][number - 1].At;
            double from = Math.Min(sentAt, latest.Run.Begin - FetchTime);
            yield return new Trouble(
                "ORDER", nodes[node].Name, handler, run.Payload, sentAt, $"{Text(run)} after {Text(latest.Run)}",
                Explanation(nodes[node], latest.Run.Begin, run.Begin)
                    ?? LineWith(nodes[node], Missed, from, run.Begin)
                    ?? LineWith(nodes[node], NotFound, from, run.Begin)
                    ?? Explanation(nodes[sender], sentAt, latest.Run.Begin, eventsOnly: true));
        }
    }

    /// <summary>A file that was damaged in this time, and the line in the log about it.</summary>
    /// <param name="eventsOnly">Not one with the progress of a handler.</param>
    private static string? Explanation(EnduranceNode node, double from, double to, bool eventsOnly = false)
    {
        foreach (Damage damage in node.Damages.Where(damage => damage.At >= from && damage.At <= to))
        {
            if (eventsOnly && damage.File.StartsWith("handler-", StringComparison.Ordinal))
            {
                continue;
            }

            if (damage.How == EnduranceDamage.OlderCopy && damage.File.StartsWith("handler-", StringComparison.Ordinal))
            {
                return $"{node.Name} got an older copy of {damage.File}";
            }

            if (node.Lives.ElementAtOrDefault(damage.Life - 1) is { } life
                && life.Log.FirstOrDefault(line => line.IsComplaint && Names(line, damage)) is { } line)
            {
                return $"{node.Name}, {damage.File}, {damage.How}: {line.Text.Trim()}";
            }
        }

        return null;
    }

    // The store knows which events are missing, but not the name that their file had.
    private static bool Names(LogLine line, Damage damage) => Names(line, damage.File)
        || (damage.How.StartsWith(EnduranceDamage.Deleted, StringComparison.Ordinal) && Names(line, "a file is missing"));

    private static bool Names(LogLine line, string words) => line.Text.Contains(words, StringComparison.Ordinal);

    private static string? LineWith(EnduranceNode node, string words, double from, double to) => node.Lives
        .SelectMany(life => life.Log)
        .FirstOrDefault(line => line.At >= from && line.At <= to && line.IsComplaint && Names(line, words))
        ?.Text.Trim();

    private static string Text(EnduranceRun run)
    {
        string end = double.IsNaN(run.End) ? "no end" : run.IsFailed ? "failed" : "done";
        return $"{run.Payload} ({run.Id}, attempt {run.Attempt}, life {run.Life}, "
            + $"{EnduranceClock.Text(run.Begin)}, {end})";
    }
}
