using System.Collections.Generic;
using Serf.Cluster.History;

namespace Serf.Simulation.Agents;

/// <summary>What the runs for one event have printed on one machine.</summary>
internal sealed class OutputRecord
{
    private readonly Dictionary<(string Handler, int Attempt, long EndedAt), int> _ends = [];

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

    public void NoteResult(HandlerResult result) => _ends[KeyOf(result)] = Printed.Count;

    /// <returns>The length of <see cref="Printed"/> at that time; null if no scheduler has reported it.</returns>
    public int? EndOf(HandlerResult result) => _ends.TryGetValue(KeyOf(result), out int end) ? end : null;

    private static (string, int, long) KeyOf(HandlerResult result) => (result.Command, result.Attempt, result.EndedAt);
}
