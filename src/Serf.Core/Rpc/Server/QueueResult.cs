using System.Collections.Generic;
using Serf.Rpc.Protocol;

namespace Serf.Rpc.Server;

/// <summary>How a change of <see cref="QueueOperations"/> has ended.</summary>
/// <param name="Refusal">Null, or why all or a part of it was not done.</param>
internal sealed record QueueResult(Refusal? Refusal, QueueChange Change)
{
    /// <summary>What a handler has skipped; empty after any other change.</summary>
    public IReadOnlyList<SkippedName> Names { get; init; } = [];

    /// <summary>Nothing has changed.</summary>
    public bool IsRefused => Refusal is not null && Change.Count == 0;

    /// <summary>Null after a full success. Otherwise the refusal and what is unconfirmed, as one message.</summary>
    public string? Error => Change.Unconfirmed.Length == 0
        ? Refusal?.Text
        : $"{Refusal?.Text}{(Refusal is null ? "" : "; ")}the change is made but not confirmed: {Change.Unconfirmed}";
}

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
