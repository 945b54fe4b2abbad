using System;
using Serf.Cluster.Queries;
using Serf.Cluster.Rpc;
using Serf.Rpc.Protocol;

namespace Serf.Native.Front;

/// <summary>The exceptions that all backends share.</summary>
internal static class ClusterErrors
{
    private const int FailureLengthMax = 512;

    /// <param name="reason">The text of the node or the agent, which has the limit.</param>
    public static ArgumentException Invalid(OutgoingEvent outgoing, string reason) =>
        Invalid("event", outgoing.Name.Length + outgoing.Payload.Length, reason);

    /// <param name="reason">The text of the node or the agent, which has the limit.</param>
    public static ArgumentException Invalid(QueryParameters query, string reason) =>
        Invalid("query", query.Name.Length + (query.Payload?.Length ?? 0), reason);

    public static ArgumentException Invalid(string kind, long size, string reason) =>
        new($"The {kind} has {size} bytes of name and payload, and was refused: {reason}");

    /// <param name="size">The encoded size of all tags after the change.</param>
    public static ArgumentException TagsTooLarge(int size, int limit) =>
        new($"The tags have {size} bytes when encoded, and the limit is {limit} bytes.");

    public static ClusterException NoJobs() => new(
        ClusterError.Unsupported,
        "An embedded node has no work queues. Connect to an agent, with Serf:Agent or SerfCluster.ConnectAsync.");

    /// <param name="error">The text of the agent, or one like it.</param>
    public static ClusterException RefusedByAll(string error) => RpcErrors.KindOf(error) == RpcErrorKind.WrongClock
        ? new(ClusterError.Rejected, $"Nothing was sent, because {error}.")
        : new(
            ClusterError.SignatureNeeded,
            $"Nothing was sent, because {error}. Set SigningKey or SigningKeyFile to a key that the agents list for "
            + $"this name in their \"signers\". {RpcNames.OpenNameAdvice}.");

    /// <summary>One line about the exception of a handler, for other members.</summary>
    public static string Describe(Exception exception)
    {
        string text = $"{exception.GetType().Name}: {exception.Message}".ReplaceLineEndings(" ");
        return text.Length > FailureLengthMax ? text[..FailureLengthMax] : text;
    }

    public static ClusterException OldAgent() =>
        new(ClusterError.Unsupported, "The agent is too old: jobs need Serf.Native 2.0 or later.");
}
