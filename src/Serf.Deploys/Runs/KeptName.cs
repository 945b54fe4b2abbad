using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Deploys.Runs;

/// <summary>What the table of kept events tells the handler thread about a name.</summary>
/// <param name="Latest">The serial of its record or deletion; 0 for none.</param>
internal sealed record KeptName(ByteString Name, ulong Latest, bool IsDeleted)
{
    /// <summary>The highest serial of any rollout that has begun.</summary>
    public ulong Newest { get; init; }

    /// <summary>The content of its record; null for none.</summary>
    public ulong? KeptContent { get; init; }

    /// <summary>The serial of its last deletion; 0 for none. The node forgets what it has run before that.</summary>
    public ulong DeletedAt { get; init; }

    /// <summary>Null if the table has only seen a batch.</summary>
    public bool? IsDeploy { get; init; }

    /// <summary>The kept version replaces plain events below this Lamport time on this node; 0 for none.</summary>
    public ulong Cutoff { get; init; }

    /// <summary>The content of the node's last successful run; 0 for none.</summary>
    public ulong LastContent { get; init; }

    /// <summary><see cref="Latest"/> at the agent's start, if the node had run the name by then; otherwise 0.</summary>
    public ulong SerialAtStart { get; init; }
}

/// <summary>The answer of the handler thread: what this node has of a name.</summary>
/// <param name="Asked">What the table had told.</param>
internal sealed record KeptState(KeptName Asked, NodeVersion Version)
{
    /// <summary>False for an event that no handler of this node takes.</summary>
    public bool CanRun { get; init; } = true;

    /// <summary>The content that the node's tag shows; null for no tag.</summary>
    public ulong? Shown { get; init; } = Version.Content;

    /// <summary>The deploy or the batch in the node's record, which outlives the agent; null for none.</summary>
    public UserEvent? Recorded { get; init; }

    /// <summary>The node's last run, if an earlier agent has begun it; otherwise null.</summary>
    public Records.RecordedRun? EarlierRun { get; init; }

    /// <summary>The version whose run or check is in progress; null for none.</summary>
    public UserEvent? Installing { get; init; }

    /// <summary>For a deploy: see <see cref="Records.RecordedRun.HoldsNode"/>.</summary>
    public bool HoldsNode { get; init; }
}

/// <summary>A run for a kept name has ended.</summary>
/// <param name="IsOver">No retry and no check follows.</param>
internal sealed record KeptEnd(UserEvent Event, bool IsOver, bool HasFailed);
