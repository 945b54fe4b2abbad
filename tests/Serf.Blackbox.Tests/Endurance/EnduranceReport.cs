using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Endurance;

/// <summary>
/// Agents with event stores get numbered events while faults befall them. Afterwards each handler must have run for each
/// confirmed event, once and in order, except where a log explains why not.
/// </summary>
public sealed class EnduranceReport(ITestOutputHelper output) : IDisposable
{
    private const double ProgressInterval = 15;
    private const double QuietMax = 90;
    private const double SettleMax = 900;
    private const int FindingCountMax = 60;

    private static readonly int _seed = (int)ReportSettings.Number("SERF_SEED", 1);

    private readonly List<Happening> _happenings = [];
    private readonly List<EnduranceNode> _nodes = [];
    private EnduranceNetwork? _network;
    private StreamWriter? _progress;

    [Fact]
    public void Every_handler_runs_once_for_each_event_whatever_happens()
    {
        Require.Target("endure");
        Assert.True(
            Environment.GetEnvironmentVariable("SERF_COMPARE_ISOLATED") == "1",
            "This test needs namespaces of its own: make endure");
        string folder = Path.ChangeExtension(ReportSettings.Report, null);
        _progress = new StreamWriter(Path.Combine(folder, "progress"), append: true) { AutoFlush = true };
        int count = (int)ReportSettings.Number("SERF_NODES", 5);
        _network = new EnduranceNetwork(count);
        for (int index = 0; index < count; index++)
        {
            _nodes.Add(new EnduranceNode(folder, index, count, _network, Note));
        }

        EnduranceNode[] nodes = [.. _nodes];
        Form();
        EnduranceFaults faults = new(nodes, _network, _seed, Kinds(), Note);
        EnduranceSender[] senders = [.. nodes.Select(node => new EnduranceSender(
            node.Name,
            () => RpcConnection.Open(EnduranceNetwork.Address(node.Index), Agent.RpcPort),
            EnduranceHandlers.Rate,
            (_seed * 100) + node.Index))];
        EnduranceLedger[] ledgers = [.. nodes.Select(node => new EnduranceLedger(node.Handlers.Ledger))];
        Endure(faults, senders, ledgers);
        Settle(faults, senders, ledgers);
        EnduranceJudge judge = new(nodes, ledgers, [.. senders.Select(sender => sender.Sent)]);
        string[] text = [.. Text(faults, senders, ledgers, judge.Judge())];
        File.WriteAllLines(ReportSettings.Report, text);
        output.WriteLine(text[0]);
        Assert.True(text[0].EndsWith(" 0 findings.", StringComparison.Ordinal), text[0]);
    }

    public void Dispose()
    {
        foreach (EnduranceNode node in _nodes)
        {
            File.WriteAllLines(
                Path.Combine(Path.ChangeExtension(ReportSettings.Report, null), $"{node.Name}.log"),
                node.Lives.SelectMany(life => life.Log.Select(line => $"{line.At:0.00} {line.Text}")
                    .Prepend($"--- life {life.Number}")));
            node.Dispose();
        }

        _network?.Dispose();
        _progress?.Dispose();
    }

    private static string[] Kinds()
    {
        string? kinds = Environment.GetEnvironmentVariable("SERF_FAULTS");
        return string.IsNullOrEmpty(kinds) ? EnduranceFaults.Kinds : kinds == "none" ? [] : kinds.Split(',');
    }

    private void Note(Happening happening)
    {
        _happenings.Add(happening);
        _progress!.WriteLine(happening);
    }

    /// <summary>Waits until each node has had its first state exchange: a new one takes only events after it.</summary>
    private void Form()
    {
        _nodes.ForEach(node => node.Look());
        string all = string.Join(' ', _nodes.Select(node => $"{node.Name}=alive"));
        _nodes.ForEach(node => node.Lives[0].Agent.AwaitStatuses(all, TimeSpan.FromMinutes(1)));

        // Gossip can name all members before the last of these exchanges has ended, and no command shows their end.
        Thread.Sleep(2000);
    }

    private void Endure(EnduranceFaults faults, EnduranceSender[] senders, EnduranceLedger[] ledgers)
    {
        double end = EnduranceClock.Now + (ReportSettings.Number("SERF_MINUTES", 30) * 60);
        for (double told = 0; EnduranceClock.Now < end; Thread.Sleep(50))
        {
            faults.Look();
            if (EnduranceClock.Now > told + ProgressInterval)
            {
                told = EnduranceClock.Now;
                Tell(senders, ledgers);
            }
        }
    }

    /// <summary>Ends all faults, and waits until all handlers have run or nothing runs any more.</summary>
    private void Settle(EnduranceFaults faults, EnduranceSender[] senders, EnduranceLedger[] ledgers)
    {
        _progress!.WriteLine("All faults end.");
        faults.End();
        foreach (EnduranceSender sender in senders)
        {
            sender.End();
        }

        foreach (EnduranceNode node in _nodes)
        {
            Eventually.True($"{node.Name} runs", TimeSpan.FromMinutes(2), () =>
            {
                node.Look(isLast: true);
                return node.IsUp;
            });
            node.Reload(hasPassing: true);
        }

        double changed = EnduranceClock.Now;
        for (double begun = changed; EnduranceClock.Now < Math.Min(begun + SettleMax, changed + QuietMax);)
        {
            int before = ledgers.Sum(ledger => ledger.Count);
            for (int look = 0; look < 100; look++)
            {
                _nodes.ForEach(node => node.Look());
                Thread.Sleep(50);
            }

            bool isComplete = Tell(senders, ledgers) == 0;
            bool isQuiet = before == ledgers.Sum(ledger => ledger.Count);
            changed = isQuiet ? changed : EnduranceClock.Now;
            if (isQuiet && isComplete)
            {
                break;
            }
        }
    }

    /// <returns>The number of runs that are still owed.</returns>
    private int Tell(EnduranceSender[] senders, EnduranceLedger[] ledgers)
    {
        SentEvent[] sent = [.. senders.SelectMany(sender => sender.Sent)];
        int open = 0;
        foreach (EnduranceLedger ledger in ledgers)
        {
            ledger.Read();
            open += ledger.CountOpen(sent);
        }

        _progress!.WriteLine($"{EnduranceClock.Text(EnduranceClock.Now)} {sent.Length} events sent, "
            + $"{ledgers.Sum(ledger => ledger.Count)} runs, {open} to come");
        return open;
    }

    private IEnumerable<string> Text(
        EnduranceFaults faults, EnduranceSender[] senders, EnduranceLedger[] ledgers, List<Trouble> troubles)
    {
        Trouble[] findings = [.. troubles.Where(trouble => trouble.Excuse is null)];
        Happening[] failures = [.. _nodes.SelectMany(node => node.Failures)];
        EnduranceAccount account = new([.. _nodes], _happenings);
        string[] sums = [.. findings.GroupBy(finding => finding.Rule).Select(rule => $"{rule.Count()} {rule.Key}")];
        string[] counts = [.. faults.Counts.OrderBy(kind => kind.Key).Select(kind => $"{kind.Value} {kind.Key}")];
        yield return $"{EnduranceClock.Text(EnduranceClock.Now)}, {_nodes.Count} nodes, seed {_seed}, faults: "
            + $"{(counts.Length > 0 ? string.Join(", ", counts) : "none")}. "
            + $"{senders.Sum(sender => sender.Sent.Count(one => one.IsConfirmed))} confirmed events, "
            + $"{ledgers.Sum(ledger => ledger.Count)} runs, {troubles.Count - findings.Length} explained exceptions, "
            + $"{string.Join(", ", sums)}{(sums.Length > 0 ? ": " : string.Empty)}"
            + $"{findings.Length + failures.Length} findings.";
        yield return string.Empty;
        foreach (Happening failure in failures)
        {
            yield return $"### AGENT: {failure}";
        }

        foreach (string line in account.Describe(findings).Take(FindingCountMax * 30))
        {
            yield return line;
        }

        yield return "## Explained exceptions";
        yield return string.Empty;
        foreach (string line in account.Describe(troubles.Except(findings)))
        {
            yield return line;
        }
    }
}
