namespace Serf.Primitives;

// Limits on what the clients of an agent can ask for, over RPC and HTTP.
public static partial class Limits
{
    /// <summary>One RPC request, header and body.</summary>
    public const int RpcRequestSizeMax = 1 << 20;

    /// <summary>
    /// The same limit before the handshake, and before authentication if a token is required.
    /// </summary>
    public const int RpcEarlyRequestSizeMax = 64 * 1024;

    /// <summary>
    /// Wrong tokens from all clients together within a short time, after which each token check is delayed.
    /// </summary>
    public const int RpcTokenMissCountMax = 16;

    /// <summary>Wrong tokens that are remembered, so that their repetitions do not count.</summary>
    public const int RpcWrongTokenCountMax = 64;

    /// <summary>
    /// Addresses, tags or names in one RPC request: above what fits into a node's metadata or a sane join.
    /// </summary>
    public const int RpcListCountMax = 4096;

    /// <summary>The filter list of one RPC stream; it is kept as long as the stream.</summary>
    public const int RpcFilterSizeMax = 16 * 1024;

    /// <summary>Query events one RPC connection may still answer; the oldest is evicted.</summary>
    public const int RpcQueryCountMax = 1024;

    /// <summary>
    /// Replies and records a client has not read. Above this limit, commands wait and records are dropped.
    /// </summary>
    public const int RpcPendingSizeMax = 16 * 1024 * 1024;

    /// <summary>
    /// Bytes that may always wait for one client, however many wait for other clients. With the maximum
    /// number of connections they add up to <see cref="RpcPendingTotalSizeMax"/>.
    /// </summary>
    public const int RpcPendingSizeKept = 256 * 1024;

    /// <summary>
    /// Bytes that wait for all clients together. Above this, clients with more than
    /// <see cref="RpcPendingSizeKept"/> are treated as if they had reached <see cref="RpcPendingSizeMax"/>.
    /// </summary>
    public const long RpcPendingTotalSizeMax = 256 * 1024 * 1024;

    /// <summary>
    /// Bytes that wait for all clients together, above which a client that would get more is disconnected.
    /// There is no room for its answers.
    /// </summary>
    public const long RpcPendingTotalSizeEnd = 2 * RpcPendingTotalSizeMax;

    /// <summary>
    /// One answer, as a client accepts it: a member list of a few hundred thousand members.
    /// </summary>
    public const int RpcResponseSizeMax = 256 * 1024 * 1024;

    /// <summary>RPC connections open at the same time.</summary>
    public const int RpcConnectionCountMax = 1024;

    /// <summary>
    /// Records waiting in one RPC stream before new ones are dropped, if they take more bytes than
    /// <see cref="RpcStreamSizeKept"/>.
    /// </summary>
    public const int RpcStreamDepthMax = 512;

    /// <summary>
    /// Bytes that may always wait for one client, in any number of records: a fifth of a second of the
    /// fastest events.
    /// </summary>
    public const int RpcStreamSizeKept = 1_000_000;

    /// <summary>
    /// Seconds after which a connection without a handshake, or without the required token, is closed if
    /// there is no room for a new client.
    /// </summary>
    public const int RpcGreetingSecondsMax = 10;

    /// <summary>
    /// Queries that one RPC connection has open: it must leave some of <see cref="PendingQueryCountMax"/> for
    /// other connections.
    /// </summary>
    public const int RpcOpenQueryCountMax = PendingQueryCountMax / 2;

    /// <summary>Streams on one RPC connection.</summary>
    public const int RpcStreamCountMax = 256;

    /// <summary>
    /// Events whose handlers one RPC connection follows: it must leave some of <see cref="RunWatchCountMax"/>
    /// for other connections.
    /// </summary>
    public const int RpcRunsCountMax = RunWatchCountMax / 2;

    /// <summary>Histories that one RPC connection reads or follows.</summary>
    public const int RpcHistoryCountMax = 16;

    /// <summary>Jobs in one RPC reply: all failed jobs of a queue fit.</summary>
    public const int RpcJobCountMax = FailedJobCountMax;

    /// <summary>Bytes of names and payloads after which a list of jobs is cut.</summary>
    public const int RpcJobsSizeMax = RpcPendingSizeMax / 2;

    /// <summary>Jobs that one RPC request retries. The node's thread checks a signature for each.</summary>
    public const int RpcRetryCountMax = 500;

    /// <summary>HTTP connections open at the same time, each with a read buffer.</summary>
    public const int HttpConnectionCountMax = 256;

    /// <summary>
    /// HTTP connections that follow events, read the history or wait for members. The remaining connections
    /// stay free for health checks and metrics.
    /// </summary>
    public const int HttpFeedCountMax = 192;

    /// <summary>Names whose last events stay in memory for new clients of the event stream.</summary>
    public const int HttpEventNameCountMax = 100;

    /// <summary>The events that stay in memory for each of these names.</summary>
    public const int HttpEventsPerNameMax = 10;

    /// <summary>The request line and headers of an HTTP request, as in other servers.</summary>
    public const int HttpHeadSizeMax = 16 * 1024;

    /// <summary>Empty lines that are ignored before an HTTP request.</summary>
    public const int HttpEmptyLineCountMax = 4;

    /// <summary>The body of an HTTP request: the largest payload of the RPC port.</summary>
    public const int HttpBodySizeMax = RpcRequestSizeMax;

    /// <summary>Requests of one connection that are answered before the node does something else.</summary>
    public const int HttpTurnCountMax = 8;
}
