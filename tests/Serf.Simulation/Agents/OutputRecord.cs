using System.Collections.Generic;
using Serf.Cluster.History;

namespace Serf.Simulation.Agents;

/// <summary>What the runs for one event have printed on one machine.</summary>
internal sealed class OutputRecord
{
    private readonly Dictionary<(string Handler, int Attempt, long EndedAt), int> _ends = [];

    // Where the output of each attempt began.
    private readonly Dictionary<(string Handler, int Attempt), int> _attemptStarts = [];
    private int _lastEnd;

    public bool IsOfCommand { get; set; }

    /// <summary>All that the agents have read, whether the node still has it or not.</summary>
    public List<byte> Printed { get; } = [];

    /// <summary>
    /// The places in <see cref="Printed"/> at which the node began an output. The last is its offset 0.
    /// </summary>
    public List<int> Starts { get; } = [];

    /// <summary>The bytes of that output that the node has counted; null if it has lost the output.</summary>
    public int? Size { get; set; }

    public ulong Series { get; set; }

    public int SeriesStart { get; set; }

    public bool HasResult => _ends.Count > 0;

    /// <summary>
    /// "After a power failure, a node may repeat a run that finished in the last second." It has no trace of that
    /// run then, and the repetition takes its attempt number and its place in the output.
    /// </summary>
    public List<(int From, int To)> Erased { get; } = [];

    /// <summary>The agent ends. A run that has begun in the last second can be without a trace too.</summary>
    public void NoteEnd(bool isPowerLost)
    {
        if (isPowerLost && _lastEnd < Printed.Count)
        {
            Erased.Add((_lastEnd, Printed.Count));
        }
    }

    public void NoteResult(HandlerResult result)
    {
        if (!_attemptStarts.TryAdd((result.Command, result.Attempt), _lastEnd) && Starts.Contains(_lastEnd))
        {
            Erased.Add((_attemptStarts[(result.Command, result.Attempt)], _lastEnd));
        }

        _ends[KeyOf(result)] = _lastEnd = Printed.Count;
    }

    /// <returns>The length of <see cref="Printed"/> at that time; null if no scheduler has reported it.</returns>
    public int? EndOf(HandlerResult result) => _ends.TryGetValue(KeyOf(result), out int end) ? end : null;

    private static (string, int, long) KeyOf(HandlerResult result) => (result.Command, result.Attempt, result.EndedAt);
}
