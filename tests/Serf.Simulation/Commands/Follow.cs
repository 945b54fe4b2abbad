using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Commands;

/// <summary>A client that follows one event, and compares what it is shown with what the nodes have printed.</summary>
/// <param name="bytesPerSecond">How fast it reads.</param>
internal sealed class Follow(SimCluster cluster, SimAgent agent, EventId id, double bytesPerSecond) : IOutputSink
{
    public const string FollowedRuns = "followed runs";

    /// <summary>The agent was killed before it had kept the output, and the next run was silent.</summary>
    public static readonly Excuse OutputLostWithAgent = new(
        nameof(OutputLostWithAgent), "docs/protocol/results.md",
        "the run was interrupted, and its output is missing", FollowedRuns, 0.001);

    private const int RoomSize = 100_000;

    private readonly Dictionary<string, Reading> _readings = [];

    // A machine that is renamed meanwhile answers under both names.
    private readonly HashSet<string> _finished = [];
    private Instant _emptyAt = cluster.World.Now;

    public SimAgent Agent => agent;

    public bool IsEnded { get; private set; }

    public bool IsAbandoned { get; set; }

    /// <summary>The marks of gaps.</summary>
    public int GapCount { get; private set; }

    public Dictionary<int, EventReport> Reports { get; } = [];

    public bool IsOpen => !IsEnded && !IsAbandoned && !agent.Host.IsStopped;

    public bool WantsOutput { get; init; } = true;

    public bool HasRoomForOutput => UnreadSize < RoomSize;

    public long TailSize { get; init; } = long.MaxValue;

    /// <summary>The time that it needs to read what it was shown.</summary>
    public TimeSpan ReadingTime { get; private set; }

    private double UnreadSize => Math.Max((_emptyAt - cluster.World.Now).TotalSeconds, 0) * bytesPerSecond;

    public override string ToString() => $"the follow of {id} on {agent.Machine}";

    public void Printed(ByteString node, long skipped, ReadOnlySpan<byte> bytes)
    {
        Machine machine = MachineOf(node);
        agent.Note($"shows of {id} on {node}: {skipped} skipped, {bytes.Length} bytes");
        Require(_finished.Contains(node.ToString()) ? $"output of {node} follows its last report" : null);
        _emptyAt = Instant.Max(_emptyAt, cluster.World.Now) + TimeSpan.FromSeconds(bytes.Length / bytesPerSecond);
        ReadingTime += TimeSpan.FromSeconds(bytes.Length / bytesPerSecond);

        // Eight calls, the node itself, and a packet or the results of each member.
        int sizeMax = RoomSize + (9 * OutputResponder.StreamSize) + (cluster.Machines.Count * 4 * Limits.RunOutputSizeMax);
        Require(UnreadSize > sizeMax ? $"{UnreadSize:F0} bytes wait for the client" : null);
        cluster.See("client without room", !HasRoomForOutput);
        cluster.See(skipped < 0 ? "gap of unknown size" : "gap of known size", skipped != 0);
        GapCount += skipped != 0 ? 1 : 0;
        if (!machine.Outputs.IsFaulty)
        {
            Require(ReadingOf(node, machine).Take(skipped, bytes) ? null : $"{node} has not printed these {bytes.Length} bytes after {skipped} skipped ones");
        }
    }

    public void Reported(ByteString node, EventReport report)
    {
        Machine machine = MachineOf(node);
        agent.Note($"shows of {id} on {node}: {report.State}");
        _ = report is { IsFinal: true } or { State: RunState.Down }
            ? _finished.Add(node.ToString())
            : _finished.Remove(node.ToString());
        if (report.State == RunState.Down && node.ToString() != machine.Name)
        {
            return;
        }

        Reports[machine.Slot] = report;
        if (WantsOutput && !machine.Outputs.IsFaulty && report is { State: RunState.Ended, Results: [.., { } last] })
        {
            // What a killed agent has not kept is beyond any promise, but its result says that.
            OutputRecord record = machine.Outputs.Of(id);
            int keptEnd = record.Starts.LastOrDefault() + (record.Size ?? 0);
            int end = last.Kind == FailureKind.Interrupted
                ? Math.Min(record.EndOf(last) ?? keptEnd, keptEnd)
                : record.EndOf(last) ?? 0;

            cluster.World.Report.Excuses.Count(FollowedRuns);
            if (ReadingOf(node, machine).HasReached(end))
            {
                return;
            }

            bool isSilent = record.Size is null && report.Results.All(static result => result is { Output: [], IsShortened: false });
            Require(isSilent ? null : $"the report of {node} comes before the end of its {end} bytes");
            cluster.World.Report.Excuses.Use(OutputLostWithAgent);
        }
    }

    public void Ended()
    {
        Require(null);
        agent.Note($"ends the follow of {id}");
        IsEnded = true;
    }

    private void Require(string? complaint) =>
        agent.Host.Require((IsEnded || IsAbandoned ? "it goes on after its end" : complaint) is { } text ? $"{this}: {text}" : null);

    private Machine MachineOf(ByteString node)
    {
        Require(null);
        return cluster.Machines.First(machine => machine.HasHad(node.ToString()));
    }

    private Reading ReadingOf(ByteString node, Machine machine) =>
        _readings.TryGetValue($"{node}", out Reading? known) ? known : _readings[$"{node}"] = new(machine.Outputs.Of(id));

    /// <summary>The places in the output of one node that fit what the client was shown.</summary>
    private sealed class Reading(OutputRecord record)
    {
        // Null before the first byte. A node may have lost earlier outputs before anybody has asked for them.
        private List<int>? _places;

        // After a gap of unknown size, any later place fits too.
        private bool _isAfterGap;

        public bool HasReached(int end) => _isAfterGap || (_places ?? [0]).Exists(place => place >= end);

        public bool Take(long skipped, ReadOnlySpan<byte> bytes)
        {
            _places ??= [0, .. record.Starts];
            _places.AddRange(record.Erased.FindAll(run => _places.Contains(run.From)).Select(static run => run.To));
            _isAfterGap |= skipped < 0;
            ReadOnlySpan<byte> printed = CollectionsMarshal.AsSpan(record.Printed);
            int first = _places.Min();
            IEnumerable<int> starts = _isAfterGap ? Enumerable.Range(first, printed.Length + 1 - first) : _places;
            List<int> ends = [];
            foreach (int place in starts)
            {
                long start = place + Math.Max(skipped, 0);
                if (start <= printed.Length && printed[(int)start..].StartsWith(bytes))
                {
                    ends.Add((int)start + bytes.Length);
                }
            }

            (_places, _isAfterGap) = (ends, _isAfterGap && bytes.IsEmpty);
            return ends.Count > 0;
        }
    }
}
