using System.Collections.Generic;
using System.Globalization;
using Serf.Primitives;

namespace Serf.Cluster.Marks;

/// <summary>
/// Marks an event or a command as a batch, and names its rollout (<c>docs/protocol/rollouts.md#batches</c>). The
/// mark is a filter on a tag that no node has. Its expression matches anything.
/// </summary>
/// <remarks>
/// A rollout is named and ordered like an event: by the Lamport time of its first event, and a random number.
/// </remarks>
internal static class RolloutMark
{
    /// <summary>The bytes that a mark takes while Lamport times have up to ten digits.</summary>
    public const int Size = 25;

    /// <summary>The highest number of a rollout.</summary>
    public const int NumberMax = 0xFFFF;

    /// <summary>In a stored history, it marks a check that a client has run on a node with release 1.19.</summary>
    public static KeyValuePair<ByteString, ByteString> CheckFilter { get; } =
        new(ByteString.FromText("serf-check"), ByteString.FromText(".*"));

    public static ByteString TagName { get; } = ByteString.FromText("\0batch");

    /// <param name="rollout">Its time is 0 in the first event, whose own time is not yet known.</param>
    public static ByteString TagValue(EventId rollout) => ByteString.FromText(
        "^|" + rollout.Time.ToString(CultureInfo.InvariantCulture) + "-"
        + rollout.Hash.ToString("x", CultureInfo.InvariantCulture));

    /// <returns>The default if the value is not valid.</returns>
    public static EventId Parse(string value) =>
        value.Split('-') is [['^', '|', .. string digits], { } hex]
        && ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ulong time)
        && ulong.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong number)
            ? new(time, number)
            : default;

    /// <summary>The rollout of an event with this mark and this Lamport time; the default for none.</summary>
    public static EventId Resolve(EventId mark, ulong time) =>
        mark is { Time: 0, Hash: > 0 } ? new(time, mark.Hash) : mark;
}
