using System;
using Serf.Hosts;
using Serf.Net.Connections;
using Serf.Primitives;

namespace Serf.Agent.Handlers.Urls;

/// <summary>The URL of a handler (<c>docs/protocol/urls.md#syntax</c>).</summary>
/// <param name="Authority">The value of the header <c>Host</c>.</param>
/// <param name="Target">The path and the query.</param>
/// <param name="File">Null for TCP.</param>
internal sealed record HandlerUrl(string Authority, string Host, ushort Port, string Target, UnixEndPoint? File)
{
    private const string Scheme = "http://";

    // As in nginx: http://unix:/run/app.sock:/path
    private const string FilePrefix = "unix:/";
    private const ushort DefaultPort = 80;

    /// <exception cref="SerfException">The URL cannot be used. The message omits it, and any password.</exception>
    public static HandlerUrl Parse(string command)
    {
        string url = command.Trim();
        if (url.StartsWith("https://", StringComparison.OrdinalIgnoreCase))
        {
            throw Reject("cannot begin with https://, because the agent has no TLS. Use a script that calls curl");
        }

        if (!url.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase))
        {
            throw Reject("must begin with http://. For a Unix socket, write http://unix:/run/app.sock:/PATH");
        }

        if (url.AsSpan().ContainsAnyExceptInRange('!', '~') || url.Contains('#', StringComparison.Ordinal))
        {
            throw Reject("cannot contain spaces, # or characters beyond ASCII. Percent-encode them, as in %20");
        }

        if (url.Contains("$SERF_", StringComparison.Ordinal) || url.Contains("${", StringComparison.Ordinal))
        {
            throw Reject("cannot contain variables. Read the request's headers, or give each name its own handler");
        }

        string rest = url[Scheme.Length..];
        return rest.StartsWith(FilePrefix, StringComparison.Ordinal)
            ? OfFile(rest[(FilePrefix.Length - 1)..])
            : OfHost(rest);
    }

    private static HandlerUrl OfFile(string text)
    {
        string[] parts = text.Split(':', 2);
        if (parts is [_, not ['/', ..]])
        {
            throw Reject("needs a / after the socket's colon, as in http://unix:/run/app.sock:/PATH");
        }

        return UnixEndPoint.Parse("unix://" + parts[0], out UnixEndPoint file) is { } error
            ? throw Reject("names a socket that cannot exist: " + error)
            : new HandlerUrl("localhost", "", 0, parts is [_, { } target] ? target : "/", file);
    }

    private static HandlerUrl OfHost(string text)
    {
        int end = text.AsSpan().IndexOfAny('/', '?');
        string authority = end < 0 ? text : text[..end];
        if (authority.Contains('@', StringComparison.Ordinal))
        {
            throw Reject("cannot contain a user or a password, which logs would show. Use the option auth-file:PATH");
        }

        bool hasBrackets = authority.StartsWith('[');
        if (JoinAddress.Split(authority, DefaultPort, out string host, out ushort port) is not null || port == 0
            || hasBrackets != host.Contains(':', StringComparison.Ordinal)
            || !(NodeAddress.TryParseIp(host, port, out _) || JoinAddress.IsName(host)))
        {
            throw Reject("needs a host and may have a port, as in http://127.0.0.1:8080/PATH or http://[::1]/PATH");
        }

        string target = text[authority.Length..];
        return new HandlerUrl(authority, host, port, target.StartsWith('/') ? target : "/" + target, File: null);
    }

    private static SerfException Reject(string reason) => new("Invalid event script: the URL " + reason);
}
