using System;
using System.Threading;
using System.Threading.Tasks;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;

namespace Serf.Native.Client;

/// <summary>Interprets the errors of agents (<c>docs/protocol/rpc.md#error-texts</c>).</summary>
internal static class AgentErrors
{
    // Room for the header of a request.
    private const int BodySizeMax = Limits.RpcRequestSizeMax - 64;

    private static readonly string[] _overloads =
    [
        "event queue is full", "event buffer is full", "no room in work queue", "too many queries are open",
        "too many calls wait for votes", RpcNames.NotJoined,
    ];

    private static readonly string[] _missingFeatures =
    [
        RpcNames.UnsupportedCommand, "Feature not supported", "the agent has nowhere to store votes",
        "the agent cannot vote", "an event for some nodes only needs",
    ];

    /// <returns>The reply, if it is no error.</returns>
    public static RpcResponse Check(RpcResponse reply) => reply.Error switch
    {
        "" => reply,
        RpcNames.AuthenticationRequired or RpcNames.InvalidToken or RpcNames.ReadOnlyToken =>
            throw Refused(ClusterError.WrongToken, reply),
        _ => throw Refused(
            BeginsWithAny(reply, _missingFeatures) ? ClusterError.Unsupported : ClusterError.Rejected, reply),
    };

    /// <summary>The agent has not executed the call, and may accept it later.</summary>
    public static bool IsOverload(RpcResponse reply) => BeginsWithAny(reply, _overloads);

    /// <summary>The error names a limit of size.</summary>
    public static bool IsTooLarge(RpcResponse reply) =>
        reply.Error.Contains(" exceeds ", StringComparison.Ordinal)
        && reply.Error.Contains(" limit of ", StringComparison.Ordinal);

    public static bool IsBadTarget(RpcResponse reply) =>
        BeginsWithAny(reply, "no member is named", "no member matches");

    /// <summary>Refuses a request for which the agent would close the connection.</summary>
    public static void CheckSize<TRequest>(RpcCommand command, in TRequest request)
        where TRequest : struct, IRecord
    {
        int size = FieldWriter.Write(request, MsgpackWriter.Measuring(modern: true)).Written;
        if (size > BodySizeMax)
        {
            throw new ArgumentException(
                $"The '{command.Name}' request has {size} bytes, and the limit is {BodySizeMax} bytes.");
        }
    }

    /// <inheritdoc cref="CheckSize"/>
    public static void CheckCount(int count, string what)
    {
        if (count > Limits.RpcListCountMax)
        {
            throw new ArgumentException($"The call has {count} {what}, and the limit is {Limits.RpcListCountMax}.");
        }
    }

    public static ClusterException Unreachable(string message, Exception? cause = null) =>
        new(ClusterError.AgentUnreachable, message, cause);

    public static ClusterException InvalidBody() => Unreachable("The agent has sent an invalid reply.");

    /// <summary>Waits for work that goes on after a cancellation, and may then fail without an observer.</summary>
    public static async Task WaitOrAbandonAsync(this Task work, CancellationToken cancel)
    {
        try
        {
            await work.WaitAsync(cancel).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            _ = work.ContinueWith(static ended => ended.Exception, TaskScheduler.Default);
            throw;
        }
    }

    private static ClusterException Refused(ClusterError error, RpcResponse reply) =>
        new(error, "The agent has refused the call: " + reply.Error);

    private static bool BeginsWithAny(RpcResponse reply, params string[] prefixes) =>
        reply.Error.Length > 0
        && Array.Exists(prefixes, prefix => reply.Error.StartsWith(prefix, StringComparison.Ordinal));
}
