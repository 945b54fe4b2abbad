using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Broker;
using Serf.Compare.Links;
using Serf.Compare.Rpc;

namespace Serf.Compare.Signed;

/// <summary>
/// Bursts from one node to a persistent handler on each of four others. Each handler records its payloads and their
/// signers, so a burst fails unless everything has run once, with the expected signature.
/// </summary>
internal sealed class HandledBursts : IDisposable
{
    public const string EventName = "work";

    private const int HandlerCount = 4;
    private const int TrialCount = 2000;

    // Its arguments are the ledger, and 1 if it prefetches.
    private const string Handler = """
        open(my $ledger, '>>', $ARGV[0]) or die "$ARGV[0]: $!";
        while (<STDIN>) {
            my ($payload) = /"payload":"([^"]*)"/;
            my ($signer) = /"signer":"([^"]*)"/;
            syswrite $ledger, "$payload $signer\n";
            syswrite STDOUT, $ARGV[1] && /"id":"([^"]*)"/ ? "$1 ok\n" : "ok\n";
        }
        """;

    /// <summary>The time for the last acknowledgements and syncs, whose CPU time counts.</summary>
    private static readonly TimeSpan _aftermath = TimeSpan.FromSeconds(1);

    private readonly ProductionSetup _setup = new();
    private readonly AgentCluster _cluster;
    private readonly string[] _ledgers;

    public HandledBursts(Binary binary, bool isQueue, string[] flags, bool prefetches = false)
    {
        string script = _setup.PathOf("handler.pl");
        File.WriteAllText(script, Handler);

        // The workers of a queue share a ledger, so each ledger must have every payload once.
        _ledgers = [.. Enumerable.Range(0, isQueue ? 1 : HandlerCount).Select(number => _setup.PathOf($"ledger{number}"))];
        string filter = $"{(isQueue ? "one" : "user")}:{EventName}{(prefetches ? Loads.PrefetchOption : "")}";
        _cluster = _setup.Init(binary, HandlerCount + 1, number => number == 0 ? flags : [.. flags, WorkerOf(number)]);

        // A member gets the full rate only when it has answered a ping.
        _ = _cluster.Settled(HandlerCount);

        string WorkerOf(int number) =>
            $"-event-worker={filter}=perl {script} {_ledgers[number % _ledgers.Length]} {(prefetches ? 1 : 0)}";
    }

    /// <param name="signer">The name that the handlers must be told; empty for none.</param>
    /// <param name="send">Sends each line of a file to a node.</param>
    public Burst Sustained(string signer, Action<Node, string> send) => Burst.LongEnough(TrialCount, count => Send(count, signer, send));

    public void Dispose()
    {
        _cluster.Dispose();
        _setup.Dispose();
    }

    private Burst Send(int count, string signer, Action<Node, string> send)
    {
        string lines = _setup.PathOf("lines");
        string[] payloads = [.. Enumerable.Range(0, count).Select(number => Parcel.Text(mark: 0, number))];
        string[] expected = Array.ConvertAll(payloads, payload => $"{payload} {signer}");
        long size = expected.Sum(line => line.Length + 1L);
        File.WriteAllLines(lines, payloads);
        Array.ForEach(_ledgers, ledger => File.WriteAllText(ledger, ""));

        TimeSpan[] before = [.. _cluster.Processes.Select(agent => agent.ProcessorTime)];
        long start = Stopwatch.GetTimestamp();
        send(_cluster.Nodes[0], lines);
        LimitedNetwork.Await("the handlers have recorded everything", () => _ledgers.All(ledger => new FileInfo(ledger).Length >= size));
        TimeSpan taken = Stopwatch.GetElapsedTime(start);
        Thread.Sleep(_aftermath);
        double[] costs = [.. _cluster.Processes.Zip(before, (agent, spent) => (agent.ProcessorTime - spent).TotalMicroseconds / count)];

        if (!_ledgers.All(ledger => File.ReadLines(ledger).Order(StringComparer.Ordinal).SequenceEqual(expected)))
        {
            throw new InvalidOperationException($"Not all of {count} payloads have run exactly once with the signer '{signer}'.");
        }

        return new Burst(count, taken, costs);
    }
}
