using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Server;

namespace Serf.Http;

/// <summary>
/// Decides whether a request is accepted. A page from another site that is open in a browser can send
/// requests to this port, too. It cannot choose the headers Host and Origin, so these are checked.
/// </summary>
/// <param name="token">The token for full access: <c>rpc_auth</c>, or else the <see cref="HttpToken"/>.</param>
/// <param name="hosts">Names under which this port is reached.</param>
/// <param name="isFile">The port is a socket file, which web pages cannot reach.</param>
internal sealed class HttpGate(ByteString token, IReadOnlyCollection<string> hosts, bool isFile)
{
    private const int WordSize = 7;

    private readonly HashSet<string> _hosts = new(hosts, StringComparer.OrdinalIgnoreCase) { "localhost" };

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

    /// <returns>Null if the request was sent to this node by its own dashboard or by a program.</returns>
    public HttpError? CheckPlace(in HttpHead head)
    {
        if (!isFile && !head.Host.IsNil() && !IsOwn(head.Host))
        {
            return new HttpError(
                421, "this node does not have the name in the header Host: add it to http_hosts");
        }

        int scheme = head.Origin.IndexOf("://"u8);
        ReadOnlySpan<byte> site = scheme > 0 ? head.Origin[(scheme + 3)..] : default;
        if (head.Origin.IsNil() || (scheme > 0 && Ascii.EqualsIgnoreCase(site, head.Host)))
        {
            return null;
        }

        // A proxy may have replaced Host. The dashboard's header then shows that Origin has the replaced
        // name.
        return scheme <= 0 || head.Page.IsNil()
            ? new HttpError(403, "pages of other sites may not use this port")
            : IsOwn(site) ? null
            : new HttpError(403, "this node does not have the name of the page: add it to http_hosts");
    }

    /// <summary>Who a new connection is from, as long as it shows no token.</summary>
    /// <param name="isLocal">It has come from a loopback address, or through a socket file.</param>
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

    /// <returns>Null unless the header has one of the tokens.</returns>
    public HttpCaller? HolderOf(ReadOnlySpan<byte> authorization)
    {
        if (!HasBearer(authorization))
        {
            return null;
        }

        return TokenGuard.AccessOf(authorization[WordSize..], token, ReadToken) switch
        {
            ClientAccess.Full => HttpCaller.TokenHolder,
            ClientAccess.ReadOnly => HttpCaller.Reader,
            _ => null,
        };
    }

    /// <summary>Whether a token would give the caller anything on such a route.</summary>
    public static bool GainsByToken(HttpCaller caller, HttpRight right) =>
        caller < LeastCallerOf(right) || (caller < HttpCaller.Reader && right != HttpRight.None);

    /// <returns>Null if the caller may use the route.</returns>
    public HttpError? CheckRight(HttpCaller caller, HttpRoute route, ReadOnlySpan<byte> authorization)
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

        return caller < LeastCallerOf(route.Right) ? RefusalOf(authorization) : null;
    }

    /// <summary>The answer to a caller without a valid token.</summary>
    public HttpError RefusalOf(ReadOnlySpan<byte> authorization)
    {
        if (HasBearer(authorization))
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

    private static bool HasBearer(ReadOnlySpan<byte> authorization) =>
        authorization.Length > WordSize && Ascii.EqualsIgnoreCase(authorization[..WordSize], "bearer "u8);

    private bool IsOwn(ReadOnlySpan<byte> host)
    {
        // [::1]:7374, 10.0.0.5:7374 or a name
        int end = host.StartsWith("["u8) ? host.IndexOf((byte)']') + 1 : host.IndexOf((byte)':');
        string name = ByteText.FromBytes(end <= 0 ? host : host[..end]);
        return NodeAddress.TryParseIp(name.AsSpan().Trim("[]"), 0, out _)
            || _hosts.Contains(name.EndsWith('.') ? name[..^1] : name);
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
        421 => "Misdirected Request",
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
