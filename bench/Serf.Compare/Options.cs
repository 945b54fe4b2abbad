using System;
using System.Globalization;
using System.IO.Enumeration;
using System.Linq;
using Serf.Compare.Broker;

namespace Serf.Compare;

/// <summary>The command line, in the form `-NAME=VALUE`.</summary>
internal sealed class Options
{
    public Options(string[] words)
    {
        foreach (string word in words)
        {
            string[] parts = word.Split('=', 2);
            string value = parts.Length == 2 ? parts[1] : throw new ArgumentException($"{word}: -NAME=VALUE is expected.");
            switch (parts[0])
            {
                case "-binary":
                    Binary = value;
                    break;
                case "-peer":
                    Peer = value;
                    break;
                case "-release":
                    Release = new EarlierRelease(value);
                    break;
                case "-rounds":
                    Rounds = int.Parse(value, CultureInfo.InvariantCulture);
                    break;
                case "-filter":
                    Filter = value;
                    break;
                case "-nodes":
                    NodeCount = int.Parse(value, CultureInfo.InvariantCulture);
                    break;
                case "-peers":
                    PeerCount = int.Parse(value, CultureInfo.InvariantCulture);
                    break;
                case "-targets":
                    TargetCounts = [.. value.Split(',').Select(count => int.Parse(count, CultureInfo.InvariantCulture))];
                    break;
                case "-report":
                    Report = value;
                    break;
                default:
                    throw new ArgumentException(
                        $"{word}: there are -binary, -peer, -release, -rounds, -filter, -nodes, -peers, -targets and -report.");
            }
        }
    }

    /// <summary>The program that must reach the goals.</summary>
    public string Binary { get; } = "out/serf";

    /// <summary>The program that sets the goals.</summary>
    public string Peer { get; } = "/usr/bin/serf";

    /// <summary>The release with which the first program is compared.</summary>
    public EarlierRelease Release { get; } = new(EarlierRelease.DefaultPath);

    public int Rounds { get; } = 3;

    /// <summary>Names of measurements, separated by commas. A star matches any text.</summary>
    public string Filter { get; } = "*";

    /// <summary>Agents of the first program in a crowd; 0 for no such measurement.</summary>
    public int NodeCount { get; }

    /// <summary>Agents of the second program in a crowd.</summary>
    public int PeerCount { get; } = 100;

    /// <summary>Cluster sizes for the comparison with programs that use SSH; empty for no such measurement.</summary>
    public int[] TargetCounts { get; } = [];

    public string Report { get; } = "artifacts/compare.md";

    /// <summary>A pattern such as <c>files</c> also selects <c>files-small</c>.</summary>
    public bool Wants(string measure) => Filter.Split(',').Any(pattern =>
        FileSystemName.MatchesSimpleExpression(pattern.Trim(), measure)
        || measure.StartsWith($"{pattern.Trim()}-", StringComparison.Ordinal));
}
