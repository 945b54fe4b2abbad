namespace Serf.Cluster.Rpc;

/// <param name="Text">For the operator.</param>
internal sealed record Refusal(RefusalKind Kind, string Text);

internal enum RefusalKind : byte
{
    InvalidId,

    /// <summary>There is no such job, queue or handler.</summary>
    Unknown,

    /// <summary>This node does not know the job or queue, but has not joined its cluster, which may.</summary>
    NotJoined,

    /// <summary>The state of the job, the queue or the cluster does not allow it.</summary>
    Conflict,
}
