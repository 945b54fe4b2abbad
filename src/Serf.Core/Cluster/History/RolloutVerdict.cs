using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.History;

/// <summary>How a rollout has ended, as its client has seen it.</summary>
/// <param name="State"><see cref="Ok"/>, <see cref="Failed"/> or <see cref="Stopped"/>.</param>
/// <param name="CountedCount">The nodes that have begun, and should have succeeded.</param>
/// <param name="FailedNodes">The first of those that have not.</param>
/// <param name="Output">The end of the output of the first failed run or check.</param>
internal sealed record RolloutVerdict(
    string State, int SucceededCount, int CountedCount, int UnbegunCount, IReadOnlyList<ByteString> FailedNodes,
    byte[] Output)
{
    public const string Ok = "ok";
    public const string Failed = "failed";

    /// <summary>A signal or another rollout has ended it.</summary>
    public const string Stopped = "stopped";

    public static RolloutVerdict None { get; } = new("", 0, 0, 0, [], []);

    public bool IsNone => this is
    {
        State: "", SucceededCount: 0, CountedCount: 0, UnbegunCount: 0, FailedNodes.Count: 0, Output.Length: 0,
    };
}
