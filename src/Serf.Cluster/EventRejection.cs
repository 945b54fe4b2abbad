namespace Serf.Cluster;

/// <summary>Why an event of the host was not sent.</summary>
/// <param name="Text">For the operator.</param>
internal sealed record EventRejection(EventRejectionKind Kind, string Text)
{
    public const string RefusedByAllPrefix = "every node would refuse it: ";

    /// <returns>Null if the text is null.</returns>
    public static EventRejection? Invalid(string? text) =>
        text is null ? null : new(EventRejectionKind.Invalid, text);
}

/// <summary>The cause of an <see cref="EventRejection"/>, classified by who can fix it.</summary>
internal enum EventRejectionKind : byte
{
    /// <summary>The sender: the same event will always be refused.</summary>
    Invalid,

    /// <summary>Nobody: a queue or buffer is full for the moment.</summary>
    Overload,

    /// <summary>An operator: this node is in no state to take the event. The sender may repeat it.</summary>
    Unfit,

    /// <summary>The operator of this node: its event store cannot write the event.</summary>
    Unwritten,

    /// <summary>The sender: the event cannot have a key, and may be accepted without one.</summary>
    UnusableKey,

    /// <summary>The host: the event has a key, and its name has no handler and is no queue yet.</summary>
    NoQueue,

    /// <summary>An operator: the event repeats a failed job, which needs a retry.</summary>
    FailedJob,

    /// <summary>The sender: the job is sent, and may be lost or may run. A repeat is a second job.</summary>
    Unconfirmed,
}
