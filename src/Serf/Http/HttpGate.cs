using System;
using System.Text;
using Serf.Agent.Addressing;
using Serf.Cluster;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Server;

namespace Serf.Http;

/// <summary>Decides who has sent a request, and whether it is accepted (<c>docs/http.md#access</c>).</summary>
/// <param name="token">The token for full access: <c>rpc_auth</c>, or else the <see cref="HttpToken"/>.</param>
internal sealed class HttpGate(ByteString token)
{
    /// <summary>The answer to a caller that lacks the <see cref="HttpToken"/>.</summary>
    public static HttpError NeedsToken { get; } = Unauthorized(
        "this needs the header Authorization: Bearer TOKEN. To get the token of this node, run: serf dashboard");

    /// <summary>The token is <c>rpc_auth</c>, which closes all but the page and the health checks.</summary>
    public bool IsLocked { get; init; }

    /// <summary>Tells whether all users of this host who reach the port could use the RPC port too.</summary>
    public Func<bool> IsRpcOpen { get; init; } = static () => false;

    /// <inheritdoc cref="IClientAgent.ReadAuthKey"/>
    public ByteString ReadToken { get; init; }

    /// <summary>
    /// The setting <c>http_control</c>. Without it, a port opened for events and queries does not expose the
    /// keys or control of the agent.
    /// </summary>
    public bool AllowsControl { get; init; }

    /// <param name="subject">The feature that needs the setting.</param>
    /// <returns>Null if clients may control the agent.</returns>
    public HttpError? CheckControl(string subject) =>
        AllowsControl ? null : new HttpError(403, subject + " needs the setting http_control of the agent");

    /// <summary>A page of another site that is open in a browser can send requests to this port too.</summary>
    /// <returns>Null if the request is from the dashboard or from a program.</returns>
    public static HttpError? CheckOrigin(in HttpHead head)
    {
        if (head.Origin.IsNil())
        {
            return null;
        }

        // A proxy may have replaced Host. A browser sends the dashboard's header only to the site of the page.
        bool isOwnSite = !head.Page.IsNil() || Ascii.EqualsIgnoreCase(head.Site, head.Host);
        return isOwnSite && !head.Site.IsEmpty
            ? null
            : new HttpError(403, "pages of other sites may not use this port");
    }

    /// <summary>Who has sent a request, as long as it shows no token.</summary>
    /// <param name="connected">Who has made its connection.</param>
    public static HttpCaller CallerOf(HttpCaller connected, in HttpHead head) =>
        connected is HttpCaller.Local or HttpCaller.RpcUser && IsPassedOn(head) ? HttpCaller.Remote : connected;

    /// <summary>Who a new connection is from, as long as it shows no token.</summary>
    /// <param name="isLocal">Both its ends are loopback addresses, or it has come through a socket file.</param>
    public HttpCaller CallerOf(bool isLocal)
    {
        if (IsLocked)
        {
            return HttpCaller.LockedOut;
        }

        if (!isLocal)
        {
            return HttpCaller.Remote;
        }

        return IsRpcOpen() ? HttpCaller.RpcUser : HttpCaller.Local;
    }

    /// <returns>Null unless it is one of the tokens.</returns>
    public HttpCaller? HolderOf(ReadOnlySpan<byte> given) => TokenGuard.AccessOf(given, token, ReadToken) switch
    {
        ClientAccess.Full => HttpCaller.TokenHolder,
        ClientAccess.ReadOnly => HttpCaller.Reader,
        _ => null,
    };

    /// <summary>Whether a token would give the caller anything on such a route.</summary>
    public static bool GainsByToken(HttpCaller caller, HttpRight right) =>
        caller < LeastCallerOf(right) || (caller < HttpCaller.Reader && right != HttpRight.None);

    /// <returns>Null if the caller may use the route.</returns>
    public HttpError? CheckRight(HttpCaller caller, HttpRoute route, ReadOnlySpan<byte> given)
    {
        if (caller == HttpCaller.Reader && !route.IsReadOnly)
        {
            return new HttpError(403, "the token is read-only");
        }

        // A token would not help, so this comes first.
        if (caller >= HttpCaller.RpcUser && route.Right is HttpRight.Control or HttpRight.Keys && !AllowsControl)
        {
            return CheckControl("this");
        }

        return caller < LeastCallerOf(route.Right) ? RefusalOf(given) : null;
    }

    /// <summary>The answer to a caller without a valid token.</summary>
    public HttpError RefusalOf(ReadOnlySpan<byte> given)
    {
        if (!given.IsEmpty)
        {
            return Unauthorized("the token is wrong");
        }

        return IsLocked ? Unauthorized("the header Authorization must be: Bearer TOKEN") : NeedsToken;
    }

    private static HttpCaller LeastCallerOf(HttpRight right) => right switch
    {
        HttpRight.None => HttpCaller.LockedOut,
        HttpRight.Monitor => HttpCaller.Remote,
        HttpRight.Local => HttpCaller.Local,
        HttpRight.Read => HttpCaller.Reader,
        HttpRight.Token or HttpRight.Control => HttpCaller.RpcUser,
        _ => HttpCaller.TokenHolder,
    };

    private static HttpError Unauthorized(string text) => new(401, text, "WWW-Authenticate: Bearer realm=\"serf\"\r\n");

    // A local proxy or browser may be acting for somebody else.
    private static bool IsPassedOn(in HttpHead head)
    {
        if (head.IsForwarded)
        {
            return true;
        }

        // Any other name has led to a proxy, or is that of a website which has pointed it here (DNS rebinding).
        if (!head.Host.IsNil() && !IsLocalHost(head.Host))
        {
            return true;
        }

        // A proxy has replaced Host, and Origin still has the name.
        return !head.Origin.IsNil() && !IsLocalHost(head.Site);
    }

    /// <param name="host">Such as <c>[::1]:7374</c>, <c>127.0.0.1</c> or <c>localhost:7374</c>.</param>
    private static bool IsLocalHost(ReadOnlySpan<byte> host)
    {
        int end = host.StartsWith("["u8) ? host.IndexOf((byte)']') + 1 : host.IndexOf((byte)':');
        string name = ByteText.FromBytes(end <= 0 ? host : host[..end]);

        // Programs connect to the address on which the port listens, and the wildcard leads to this host.
        return NodeAddress.TryParseIp(name.AsSpan().Trim("[]"), 0, out NodeAddress address)
            ? address.IsUnspecified || AgentNetwork.IsLoopback(address.Canonical())
            : name.AsSpan().TrimEnd('.').Equals("localhost", StringComparison.OrdinalIgnoreCase);
    }
}

/// <summary>Why a request is not served.</summary>
/// <param name="Status">The status code, such as 404.</param>
/// <param name="Text">A human-readable message.</param>
/// <param name="Headers">More headers, each with its line ending.</param>
internal sealed record HttpError(int Status, string Text, string Headers = "")
{
    /// <summary>The answer to an event or a query that was refused.</summary>
    public static HttpError Of(EventRejection rejection) => new(
        rejection.Kind switch
        {
            EventRejectionKind.Invalid => 400,
            EventRejectionKind.UnusableKey or EventRejectionKind.NoQueue or EventRejectionKind.FailedJob => 409,
            EventRejectionKind.Unconfirmed => 424,

            // The disk of a stopping agent works, and its client should try again.
            EventRejectionKind.Unwritten when rejection.Text != StoredDelivery.Stopping => 507,
            _ => 503,
        },
        rejection.Text);

    /// <summary>The reason phrase of the status line.</summary>
    public static string ReasonOf(int status) => status switch
    {
        200 => "OK",
        400 => "Bad Request",
        401 => "Unauthorized",
        403 => "Forbidden",
        404 => "Not Found",
        405 => "Method Not Allowed",
        408 => "Request Timeout",
        409 => "Conflict",
        413 => "Content Too Large",
        415 => "Unsupported Media Type",
        417 => "Expectation Failed",
        424 => "Failed Dependency",
        429 => "Too Many Requests",
        431 => "Request Header Fields Too Large",
        501 => "Not Implemented",
        503 => "Service Unavailable",
        505 => "HTTP Version Not Supported",
        507 => "Insufficient Storage",
        _ => "Error",
    };
}
