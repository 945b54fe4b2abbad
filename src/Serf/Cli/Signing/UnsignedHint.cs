using Serf.Cli.Formatting;
using Serf.Cluster.Rpc;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Signing;

/// <summary>Names the way out to the sender of an event or a query that nodes refuse without a signature.</summary>
internal static class UnsignedHint
{
    public static void Write(CliContext context, string kind = "event") => Hint.Write(
        context,
        $"nodes that need a signature for this {kind} run no handler without one. Send it with -sign=KEY, "
        + "using a key that their \"signers\" list for its name. " + RpcNames.OpenNameAdvice);

    /// <returns>The agent's error, with the way out if it is about the signature.</returns>
    public static string AddTo(string error) => RpcErrors.KindOf(error) == RpcErrorKind.RefusedByAll
        ? error + ". Use -sign=KEY, set SERF_SIGN, or add the key to ssh-agent. 'serf info' lists the signers of each "
            + "name. sudo passes the variables on only with --preserve-env. " + RpcNames.OpenNameAdvice
        : error;
}
