using System;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Pipeline;
using Serf.Jobs;

namespace Serf.Rpc.Protocol;

/// <summary>What a client can conclude from the error of a call.</summary>
internal enum RpcErrorKind : byte
{
    None,
    Other,

    /// <summary>The agent has not executed the call, and may accept it later.</summary>
    Overload,

    /// <summary>The agent or a member lacks what the call needs.</summary>
    MissingFeature,

    /// <summary>The target of an event selects no member.</summary>
    BadTarget,

    /// <summary>The error names a limit of size.</summary>
    TooLarge,

    /// <summary>The answer to <c>ready</c> of an agent that is not.</summary>
    NotReady,

    UnsignedRetry,

    /// <summary>Nothing was sent, because it lacks a signature that any node would accept.</summary>
    RefusedByAll,

    /// <summary>Nothing was sent, because the signature is valid by no node's clock.</summary>
    WrongClock,

    /// <summary>The call needs an event store on this agent.</summary>
    NoEventStore,
}

/// <summary>
/// Decodes the errors of agents (<c>docs/protocol/rpc.md#error-texts</c>). The protocol has only a text for an error,
/// in HashiCorp Serf and in all releases, so these parts of the texts are fixed. No client looks for them itself.
/// </summary>
internal static class RpcErrors
{
    private static readonly (string Prefix, RpcErrorKind Kind)[] _kinds =
    [
        ("event queue is full", RpcErrorKind.Overload),
        ("event buffer is full", RpcErrorKind.Overload),
        ("no room in work queue", RpcErrorKind.Overload),
        ("too many queries are open", RpcErrorKind.Overload),
        ("too many calls wait for votes", RpcErrorKind.Overload),
        ("this node has not heard from its cluster yet", RpcErrorKind.Overload),
        (JobRejections.BusyKeyPrefix, RpcErrorKind.Overload),
        (StoredDelivery.Stopping, RpcErrorKind.Overload),
        (RpcNames.NotJoined, RpcErrorKind.Overload),
        (RpcNames.UnsupportedCommand, RpcErrorKind.MissingFeature),
        ("Feature not supported", RpcErrorKind.MissingFeature),
        ("the agent has nowhere to store votes", RpcErrorKind.MissingFeature),
        (RpcNames.NoJobs, RpcErrorKind.MissingFeature),
        ("no live member has an event store", RpcErrorKind.MissingFeature),
        ("the agent cannot vote", RpcErrorKind.MissingFeature),
        ("an event for some nodes only needs", RpcErrorKind.MissingFeature),
        (JobRejections.UnusableKeyPrefix, RpcErrorKind.MissingFeature),
        (JobDelay.RejectionPrefix, RpcErrorKind.MissingFeature),
        ("no member is named", RpcErrorKind.BadTarget),
        ("no member matches", RpcErrorKind.BadTarget),
        (RpcNames.NotReady, RpcErrorKind.NotReady),
        (RpcNames.RefusedByAll + WrongClock.Prefix, RpcErrorKind.WrongClock),
        (RpcNames.RefusedByAll, RpcErrorKind.RefusedByAll),
    ];

    /// <summary>The error of a call that needs an agent that is in its cluster.</summary>
    public static string OfNotReady(string reason) =>
        reason == RpcNames.Leaving ? StoredDelivery.Stopping : RpcNames.NotJoined + reason;

    /// <summary>Whether the error is that of an event above a configured limit, which names no way out.</summary>
    public static bool NamesEventSizeLimit(string error) =>
        error.Contains("user event exceeds configured limit of ", StringComparison.Ordinal)
        && error.EndsWith(" encoding", StringComparison.Ordinal);

    public static RpcErrorKind KindOf(string error)
    {
        if (error.Length == 0)
        {
            return RpcErrorKind.None;
        }

        foreach ((string prefix, RpcErrorKind kind) in _kinds)
        {
            if (error.StartsWith(prefix, StringComparison.Ordinal))
            {
                return kind;
            }
        }

        if (error.Contains(" exceeds ", StringComparison.Ordinal)
            && error.Contains(" limit of ", StringComparison.Ordinal))
        {
            return RpcErrorKind.TooLarge;
        }

        if (error.EndsWith(" an agent with an event store", StringComparison.Ordinal))
        {
            return RpcErrorKind.NoEventStore;
        }

        return error.EndsWith(FailureText.UnsignedRetry, StringComparison.Ordinal)
            ? RpcErrorKind.UnsignedRetry
            : RpcErrorKind.Other;
    }
}
