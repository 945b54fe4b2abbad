using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Server;

namespace Serf.Agent.Api.Http;

/// <summary>
/// Decides whether a request is accepted. A page from another site that is open in a browser can send
/// requests to this port, too. It cannot choose the headers Host and Origin, so these are checked.
/// </summary>
/// <param name="token">The token of the RPC port; empty for none.</param>
/// <param name="hosts">Names under which this port is reached.</param>
/// <param name="isFile">The port is a socket file, which web pages cannot reach.</param>
internal sealed class HttpGate(ByteString token, IReadOnlyCollection<string> hosts, bool isFile)
{
    private const int WordSize = 7;

    private readonly HashSet<string> _hosts = new(hosts, StringComparer.OrdinalIgnoreCase) { "localhost" };

    public bool HasToken => !token.IsEmpty;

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

    public static bool HasBearer(ReadOnlySpan<byte> authorization) =>
        authorization.Length > WordSize && Ascii.EqualsIgnoreCase(authorization[..WordSize], "bearer "u8);

    public ClientAccess AccessOf(ReadOnlySpan<byte> authorization) => !HasToken ? ClientAccess.Full
        : HasBearer(authorization) ? TokenGuard.AccessOf(authorization[WordSize..], token, ReadToken)
        : ClientAccess.None;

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
        431 => "Request Header Fields Too Large",
        501 => "Not Implemented",
        503 => "Service Unavailable",
        505 => "HTTP Version Not Supported",
        507 => "Insufficient Storage",
        _ => "Error",
    };
}
