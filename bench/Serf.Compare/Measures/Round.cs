using System;
using Serf.Compare.Agents;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>Collects the results of one run of a measurement.</summary>
internal sealed class Round(Table table, Binary binary, Binary peer, int number, string measure)
{
    /// <summary>The program that sets the goals, in the rounds of both programs.</summary>
    public Binary Peer => peer;

    public int Number => number;

    public void Add(Figure figure, double value)
    {
        table.Add(figure, binary.Label, value);
        Console.Error.WriteLine($"  {figure.Name}: {Table.Format(value)} {figure.Unit}");
    }

    /// <summary>Whether <see cref="Fail"/> was called.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Of all values so far.</summary>
    public double MedianOf(Figure figure) => table.SamplesOf(figure, binary.Label).Median;

    public void Fail(string reason)
    {
        HasFailed = true;
        Remark($"FAILED: {reason}");
    }

    public void Remark(string text)
    {
        table.Remark($"{measure}, {binary.Label}, round {number}: {text}");
        Console.Error.WriteLine($"  {text}");
    }

    /// <summary>Remarks on events that were lost, repeated or refused.</summary>
    public void RemarkLosses(EventLoad load, int eventCount)
    {
        int expected = eventCount * load.Tally.NodeCount;
        if (load.Tally.ArrivedCount < expected)
        {
            Remark($"{expected - load.Tally.ArrivedCount} of {expected} arrivals never came");
        }

        if (load.Tally.RepeatedCount > 0)
        {
            Remark($"{load.Tally.RepeatedCount} arrivals came again");
        }

        if (load.RefusalCount > 0)
        {
            Remark($"{load.RefusalCount} refusals, each tried again: {load.Refusal}");
        }
    }
}
