namespace Serf.Primitives;

// Limits on what the clients of an agent can ask for, over RPC and HTTP.
internal static partial class Limits
{
    /// <summary>One RPC request, header and body.</summary>
    public const int RpcRequestSizeMax = 1 << 20;

    /// <summary>The large requests that are in memory at the same time, of RPC and HTTP together.</summary>
    public const int RequestTotalSizeMax = 8 * RpcRequestSizeMax;

    /// <summary>
    /// Addresses, tags or names in one RPC request: above what fits into a node's metadata or a sane join.
    /// </summary>
    public const int RpcListCountMax = 4096;

    /// <summary>
    /// Replies and records a client has not read. Above this limit, commands wait and records are dropped.
    /// </summary>
    public const int RpcPendingSizeMax = 16 * 1024 * 1024;

    /// <summary>
    /// Bytes that wait for all clients together. Above this, clients with more than
    /// <c>PendingSizeKept</c> are treated as if they had reached <see cref="RpcPendingSizeMax"/>.
    /// </summary>
    public const long RpcPendingTotalSizeMax = 256 * 1024 * 1024;

    /// <summary>
    /// One answer, as a client accepts it: a member list of a few hundred thousand members.
    /// </summary>
    public const int RpcResponseSizeMax = 256 * 1024 * 1024;

    /// <summary>
    /// Bytes that may always wait for one client, in any number of records: a fifth of a second of the
    /// fastest events.
    /// </summary>
    public const int RpcStreamSizeKept = 1_000_000;

    /// <summary>Jobs in one RPC reply.</summary>
    public const int RpcJobCountMax = 10_000;

    /// <summary>Jobs that one RPC request retries. The node's thread checks a signature for each.</summary>
    public const int RpcRetryCountMax = 500;
}
