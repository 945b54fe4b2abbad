using System;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster.Rpc;
using Serf.Native.Front;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;

namespace Serf.Native.Client;

/// <summary>Interprets the errors of agents (<c>docs/protocol/rpc.md#error-texts</c>).</summary>
internal static class AgentErrors
{
    // Room for the header of a request.
    private const int HeaderSizeMax = 64;

    /// <returns>The reply, if it is no error.</returns>
    public static RpcResponse Check(RpcResponse reply) => reply.Error switch
    {
        "" => reply,
        RpcNames.AuthenticationRequired or RpcNames.InvalidToken or RpcNames.ReadOnlyToken =>
            throw Refused(ClusterError.WrongToken, reply),
        RpcNames.TooManyClients => throw Refused(ClusterError.AgentUnreachable, reply),
        _ when Is(reply, RpcErrorKind.MissingFeature) => throw Refused(ClusterError.Unsupported, reply),
        _ when Is(reply, RpcErrorKind.RefusedByAll) || Is(reply, RpcErrorKind.WrongClock) =>
            throw ClusterErrors.RefusedByAll(reply.Error),
        _ => throw Refused(ClusterError.Rejected, reply),
    };

    public static bool IsOverload(RpcResponse reply) => Is(reply, RpcErrorKind.Overload);

    public static bool IsTooLarge(RpcResponse reply) => Is(reply, RpcErrorKind.TooLarge);

    public static bool IsBadTarget(RpcResponse reply) => Is(reply, RpcErrorKind.BadTarget);

    /// <summary>Refuses a request for which the agent would close the connection.</summary>
    public static void CheckSize<TRequest>(RpcCommand command, in TRequest request)
        where TRequest : struct, IRecord
    {
        int size = FieldWriter.Write(request, MsgpackWriter.Measuring(modern: true)).Written;
        int sizeMax = RpcCommands.RequestSizeMaxOf(command) - HeaderSizeMax;
        if (size > sizeMax)
        {
            throw new ArgumentException(
                $"The '{command.Name}' request has {size} bytes, and the limit is {sizeMax} bytes.");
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

    private static bool Is(RpcResponse reply, RpcErrorKind kind) => RpcErrors.KindOf(reply.Error) == kind;
}
