using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text;

namespace Serf.Blackbox.Endurance;

/// <summary>A run of a handler for an event.</summary>
/// <param name="Life">The number of the agent's life that started it.</param>
public sealed record EnduranceRun(string Handler, int Life, string Id, int Attempt, string Payload, double Begin)
{
    /// <summary>When it ended by itself; not a number if it did not.</summary>
    public double End { get; set; } = double.NaN;

    public bool IsFailed { get; set; }

    public bool IsDone => !double.IsNaN(End) && !IsFailed;
}

/// <summary>All runs of one node, as its handlers have noted them.</summary>
public sealed class EnduranceLedger(string path)
{
    private readonly Dictionary<string, OrderedDictionary<string, List<EnduranceRun>>> _runs =
        EnduranceHandlers.Names.ToDictionary(name => name, _ => new OrderedDictionary<string, List<EnduranceRun>>());

    private long _size;

    public int Count { get; private set; }

    /// <summary>The runs of a handler by their event, in the order of the first runs.</summary>
    public OrderedDictionary<string, List<EnduranceRun>> Of(string handler) => _runs[handler];

    /// <summary>Reads what is new.</summary>
    public void Read()
    {
        if (!File.Exists(path))
        {
            return;
        }

        using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        byte[] bytes = new byte[file.Length - _size];
        file.Position = _size;
        file.ReadExactly(bytes);
        int end = Array.LastIndexOf(bytes, (byte)'\n') + 1;
        _size += end;
        foreach (string line in Encoding.UTF8.GetString(bytes, 0, end).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            Take(line.Split(' '));
        }
    }

    /// <summary>Events that a handler still has to run for.</summary>
    public int CountOpen(IEnumerable<SentEvent> sent) => sent.Where(serfEvent => serfEvent.IsConfirmed).Sum(serfEvent =>
        EnduranceHandlers.Names.Count(name =>
            EnduranceHandlers.Owes(name, serfEvent.Number)
            && !(_runs[name].TryGetValue(serfEvent.Payload, out List<EnduranceRun>? runs) && runs[^1].IsDone)));

    private void Take(string[] words)
    {
        (string handler, int life, string id, int attempt, string payload) = (
            words[1], Number(words[2]), words[3], Number(words[4]), words[5]);
        double at = EnduranceClock.Of(words[6]);
        OrderedDictionary<string, List<EnduranceRun>> runs = _runs[handler];
        if (words[0] == "begin")
        {
            Count++;
            EnduranceRun run = new(handler, life, id, attempt, payload, at);
            if (!runs.TryAdd(payload, [run]))
            {
                runs[payload].Add(run);
            }

            return;
        }

        EnduranceRun begun = runs[payload].Last(run => run.Life == life && run.Attempt == attempt && run.Id == id);
        begun.End = at;
        begun.IsFailed = words[0] == "failed";
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
