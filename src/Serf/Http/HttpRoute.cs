using System;
using System.Text;

namespace Serf.Http;

/// <summary>The permission that a client needs for a request.</summary>
internal enum HttpRight : byte
{
    None,

    /// <summary>Anyone, unless the agent has <c>rpc_auth</c>.</summary>
    Monitor,

    /// <summary>Any local user too. <see cref="Endpoints.OpenEvents"/> limits it to some events.</summary>
    Local,

    /// <summary>Either token. The route sends nothing, changes nothing and shows no key.</summary>
    Read,

    /// <summary>The token for full access, or access to the RPC port.</summary>
    Token,

    /// <summary>The same, and the setting <c>http_control</c>.</summary>
    Control,

    /// <summary>That setting, and the token itself.</summary>
    Keys,
}

/// <summary>One path of the HTTP port.</summary>
/// <param name="line">Method and path. An asterisk matches one path segment, which is a name.</param>
/// <param name="response">Returns null if it has answered, or will answer.</param>
internal sealed class HttpRoute(string line, HttpRight right, Func<HttpRequest, HttpError?> response)
{
    public const string UnwantedBody = "this takes no body: parameters belong in the address";

    private readonly byte[] _path = Encoding.ASCII.GetBytes(line[line.IndexOf('/')..]);
    private readonly bool _isPost = line.StartsWith("POST", StringComparison.Ordinal);

    public string Line => line;

    public HttpRight Right => right;

    /// <summary>The read-only token permits it.</summary>
    public bool IsReadOnly => !_isPost && right != HttpRight.Keys;

    /// <summary>The route uses the body. Otherwise a POST must not have a body.</summary>
    public bool TakesBody { get; init; }

    /// <summary>With the parameter <c>wait</c>, the route follows the runs of an event.</summary>
    public bool FollowsRuns { get; init; }

    /// <summary>The header that names the methods, with its line ending.</summary>
    public string Allow => _isPost ? "Allow: POST, OPTIONS\r\n" : "Allow: GET, HEAD, OPTIONS\r\n";

    /// <param name="name">The segment that matched the asterisk, still encoded.</param>
    public bool Matches(ReadOnlySpan<byte> path, out ReadOnlySpan<byte> name)
    {
        name = default;
        ReadOnlySpan<byte> own = _path;
        int star = own.IndexOf((byte)'*');
        if (star < 0 || path.Length < own.Length)
        {
            return path.SequenceEqual(own);
        }

        name = path.Slice(star, path.Length - own.Length + 1);
        return path.StartsWith(own[..star]) && path.EndsWith(own[(star + 1)..]) && !name.Contains((byte)'/');
    }

    /// <returns>Null if the path supports this request.</returns>
    public HttpError? CheckMethod(in HttpHead head)
    {
        bool isKnown = head.IsOptions || (_isPost
            ? head.Method.SequenceEqual("POST"u8)
            : head.Method.SequenceEqual("GET"u8) || head.Method.SequenceEqual("HEAD"u8));
        if (!isKnown)
        {
            return new HttpError(
                405, _isPost ? "send it with POST" : "this path is read-only: use GET", Allow);
        }

        return CheckBody(head.BodySize);
    }

    // The size of a body in chunks is known only now.
    public HttpError? Respond(HttpRequest request) => CheckBody(request.Body?.Length ?? 0) ?? response(request);

    // Parameters in the body would be silently ignored.
    private HttpError? CheckBody(int size) => _isPost && !TakesBody && size > 0
        ? new HttpError(400, UnwantedBody)
        : null;
}
