using System;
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

    /// <summary>
    /// How many nodes have reported a failure. They come first in <see cref="FailedNodes"/>; the others had no result.
    /// </summary>
    public int FailureCount { get; init; }

    public bool IsNone => this is
    {
        State: "", SucceededCount: 0, CountedCount: 0, UnbegunCount: 0, FailedNodes.Count: 0, Output.Length: 0,
        FailureCount: 0,
    };

    /// <param name="reason">That of the <see cref="ClosingEvent"/>.</param>
    /// <returns>What the first node has reported as its failure; null if that is not known.</returns>
    public string? FirstFailureIn(string reason)
    {
        if (FailureCount == 0 || FailedNodes is not [{ } node, ..])
        {
            return null;
        }

        return ("; " + reason).Split($"; {node}: ", 2, StringSplitOptions.None) is [_, { } failure] ? failure : null;
    }
}
