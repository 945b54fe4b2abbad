using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text;
using Serf.Compare.Measures;
using Serf.Compare.Report;

namespace Serf.Compare.Commands;

/// <summary>
/// The time from the printing of a line on another node until it is read from the client's stdout. Each line holds the
/// time at which it was printed.
/// </summary>
internal sealed class LineDelay(int nodeCount) : ICommandPart
{
    // Seconds after each line. The last one keeps the result of the command from bringing a line.
    private const string Pauses = "0.5 0.005 0.2 0.03 1.3 0.07 0.4 1";

    private static readonly Goal _goal = new(GoalKind.AtMost, 100);
    private static readonly int _lineCount = Pauses.Split(' ').Length;

    private static readonly Case[] _few = [new("`serf run` on 8 nodes"), new("`event -follow` on 8 nodes") { IsEvent = true }];
    private static readonly Case[] _all =
    [
        new("`serf run` on 8 nodes with a free core") { HasFreeCore = true },
        new("`event -follow` on 8 nodes with a free core") { IsEvent = true, HasFreeCore = true },
        new("`serf run` on all, 8 print") { IsForAll = true },
        new("`serf run` on all, all print at once") { IsForAll = true, AllPrint = true },
    ];

    private readonly Case[] _cases = nodeCount > CommandCluster.FewCount ? [.. _few, .. _all] : _few;

    public string Name => "lines";

    public IReadOnlyList<Figure> Figures => [.. _cases.SelectMany(static one => new[] { one.Median, one.First, one.Later })];

    public void CheckMachine()
    {
    }

    public void Run(CommandCluster cluster, Round round, int roundCount)
    {
        // The script starts no program. It pauses by reading from a pipe that stays empty. With an argument, only few
        // nodes print: after all others have started, and before they end.
        File.WriteAllText(cluster.Script, $$"""
            LC_ALL=C
            exec 3<> <(:)
            if [ $1 ]; then
              read -t $1 -u 3
              [[ $SERF_SELF_NAME =~ ^({{string.Join('|', cluster.Few.Select(static node => node.Name))}})$ ]] ||
                { read -t $(($1 + 3)) -u 3; exit 0; }
            fi
            for pause in {{Pauses}}; do echo $EPOCHREALTIME; read -t $pause -u 3; done
            exit 0
            """);
        for (int number = 0; number < roundCount; number++)
        {
            foreach (Case one in _cases)
            {
                using ReservedCore? core = one.HasFreeCore ? new(cluster.Nodes, [cluster.Asking, .. cluster.Few]) : null;
                cluster.Rest();
                List<double>[] delays = Measure(cluster, one);
                Samples all = new();
                delays.SelectMany(static node => node).ToList().ForEach(all.Add);
                round.Add(one.Median, all.Median);
                round.Add(one.First, delays.Max(static node => node[0]));
                round.Add(one.Later, delays.Max(static node => node.Skip(1).Max()));
            }
        }
    }

    /// <returns>For each other node, the milliseconds of its lines.</returns>
    private static List<double>[] Measure(CommandCluster cluster, Case one)
    {
        string[] selection = one.IsForAll ? [] : cluster.FewFlags;
        string[] wait = one is { IsForAll: true, AllPrint: false } ? [$"{1 + (cluster.Nodes.Count / 250)}"] : [];
        using PipedCommand client = new(one.IsEvent
            ? cluster.Client("event", [.. selection, "-follow", "-coalesce=false", CommandCluster.ScriptEvent])
            : cluster.Client("run", [.. selection, "--", "bash", cluster.Script, .. wait]));
        Dictionary<string, List<double>> delays =
            (one.AllPrint ? cluster.Nodes : cluster.Few).ToDictionary(static node => node.Name, static _ => new List<double>());
        StringBuilder others = new();
        byte[] buffer = new byte[1 << 16];
        for (string rest = ""; !client.IsAtEnd;)
        {
            int count = client.Read(buffer);
            double now = (DateTime.UtcNow - DateTime.UnixEpoch).TotalSeconds;
            string[] lines = (rest + Encoding.UTF8.GetString(buffer, 0, count)).Split('\n');
            rest = lines[^1];
            foreach (string line in lines[..^1])
            {
                if (line.Split(" | ") is [{ } node, { } text] && double.TryParse(text, CultureInfo.InvariantCulture, out double at))
                {
                    delays[node].Add(1000 * (now - at));
                }
                else
                {
                    others.AppendLine(line);
                }
            }
        }

        CommandCluster.Require(one.IsForAll ? cluster.Nodes.Count : delays.Count, client.Await(), others + client.Errors);
        return delays.Values.All(static node => node.Count == _lineCount)
            ? [.. delays.Where(node => node.Key != cluster.Asking.Name).Select(static node => node.Value)]
            : throw new InvalidOperationException($"{one.Name}: not {_lineCount} lines of each node");
    }

    private sealed record Case(string Name)
    {
        public bool IsEvent { get; init; }

        public bool IsForAll { get; init; }

        /// <summary>The agents that only receive and store the event leave one core to the others.</summary>
        public bool HasFreeCore { get; init; }

        /// <summary>The nodes then wait for the processors that they share, so there is no goal.</summary>
        public bool AllPrint { get; init; }

        public Figure Median => Of("delay of a line, median", Goal.None);

        public Figure First => Of("slowest first line", AllPrint ? Goal.None : _goal);

        public Figure Later => Of("slowest later line", AllPrint ? Goal.None : _goal);

        private Figure Of(string what, Goal goal) => new($"{Name}: {what}", "ms", goal);
    }
}
