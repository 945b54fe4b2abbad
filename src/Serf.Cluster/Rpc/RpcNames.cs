using Serf.Cluster.Queries;

namespace Serf.Cluster.Rpc;

/// <summary>Kinds of records and error strings, verbatim (<c>docs/protocol/rpc.md#commands</c>).</summary>
internal static class RpcNames
{
    /// <summary>Kinds of records of a query.</summary>
    public const string Ack = "ack";
    public const string Response = "response";
    public const string Done = "done";

    /// <summary>Kinds of records of a query for clients that ask for reports.</summary>
    public const string NoHandler = "no-handler";
    public const string NoOutput = "no-output";
    public const string Failed = "failed";
    public const string TooLong = "too-long";
    public const string Missing = "missing";
    public const string Asked = "asked";
    public const string Overtaken = "overtaken";

    /// <summary>The kind of the stream record that stands for lost events.</summary>
    public const string Gap = "gap";
    public const string Position = "position";

    public const string NoJobs = "the agent cannot run jobs: ";
    public const string BadQueueName = "the name of a queue must have 1 to 255 bytes";
    public const string UnsupportedCommand = "Unsupported command";
    public const string HandshakeRequired = "Handshake required";
    public const string AuthenticationRequired = "Authentication required";
    public const string InvalidToken = "Invalid authentication token";
    public const string ReadOnlyToken = "Permission denied: the token is read-only";
    public const string RequestTooLarge = "Request too large or too deeply nested";
    public const string RequestStalled = "the request has stalled while others wait for its memory";
    public const string TooManyClients = "the agent has too many clients: close some connections, or try again later";
    public const string InvalidFilter = "Invalid event filter";
    public const string RespondFailed = "failed to respond to key query: ";
    public const string ReservedQueryName = "Queries cannot contain the '_serf_' prefix";
    public const string NoSuchHandler = "no handler has this command";
    public const string ChainBroken = "event queue is full: the previous event was refused";
    public const string RefusedByAll = EventRejection.RefusedByAllPrefix;

    /// <summary>The way to send without a key. It follows the advice to sign.</summary>
    public const string OpenNameAdvice = "Or let any member send this name, with 'serf init -allow-unsigned=NAME' on "
        + "each server. See recipes.md#send-from-a-server in the manual";

    /// <summary>The prefix of the reason why an agent has not joined.</summary>
    public const string NotJoined = "the agent has not joined its cluster yet: ";

    /// <summary>The prefix of the error of <c>ready</c>.</summary>
    public const string NotReady = "the agent is not ready: ";

    /// <summary>The section of the statistics that names the members with a wrong clock.</summary>
    public const string ClockErrors = "clock_errors";

    /// <summary>The section of the statistics that names the members that cannot write.</summary>
    public const string DiskErrors = "disk_errors";

    /// <summary>The section of the statistics with the names that members want signed.</summary>
    public const string MemberSigners = "member_signers";

    /// <summary>The key for <c>event_store_age</c> in the section <c>event_store</c> of the statistics.</summary>
    public const string StoreAge = "age_limit";

    /// <summary>The reason why a node that has joined is no longer ready.</summary>
    public const string Leaving = "leaving";

    /// <summary>The one version of the protocol.</summary>
    public const int Version = 1;

    /// <summary>Whether an error is sent without the body that its command normally has.</summary>
    public static bool IsHeaderOnly(string error) =>
        error is HandshakeRequired or AuthenticationRequired or UnsupportedCommand;

    /// <returns>Null for an unknown reason.</returns>
    public static string? KindOf(QuerySilence reason) => reason switch
    {
        QuerySilence.NoHandler => NoHandler,
        QuerySilence.NoOutput => NoOutput,
        QuerySilence.Failed => Failed,
        QuerySilence.TooLong => TooLong,
        _ => null,
    };
}
