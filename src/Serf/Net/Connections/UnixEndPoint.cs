using System;
using System.Net;
using System.Net.Sockets;
using Serf.Primitives.Text;

namespace Serf.Net.Connections;

/// <summary>
/// The address of a socket file: <c>unix:///run/serf.sock</c>. The end point of the runtime is no substitute:
/// when its socket is closed, it removes whatever file has the path by then.
/// </summary>
internal sealed class UnixEndPoint : EndPoint
{
    private const string Scheme = "unix://";

    // struct sockaddr_un: two bytes for the family, then the path and a NUL byte.
    private const int PathOffset = 2;
    private const int PathSizeMax = 107;

    private readonly byte[] _path;

    private UnixEndPoint(string path)
    {
        Path = path;
        _path = ByteText.ToBytes(path);
    }

    public string Path { get; }

    public override AddressFamily AddressFamily => AddressFamily.Unix;

    public static bool HasScheme(string address) => address.StartsWith(Scheme, StringComparison.Ordinal);

    public static string WithoutScheme(string address) =>
        HasScheme(address) ? address[Scheme.Length..] : address;

    /// <param name="address">Begins with the scheme.</param>
    /// <returns>Null, or why there can be no such socket: <c>unix /run/...: path too long</c></returns>
    public static string? Parse(string address, out UnixEndPoint endPoint)
    {
        string path = address[Scheme.Length..];
        endPoint = new UnixEndPoint(path);
        if (path.Length == 0)
        {
            return "unix: missing path";
        }

        if (path[0] == '@' || path.Contains('\0', StringComparison.Ordinal))
        {
            return $"unix {path}: abstract sockets have no permissions: use a file path";
        }

        int size = endPoint._path.Length;
        return size <= PathSizeMax ? null :
            $"unix {path}: path too long: {size} bytes, the limit is {PathSizeMax}";
    }

    public override SocketAddress Serialize()
    {
        SocketAddress address = new(AddressFamily.Unix, PathOffset + _path.Length + 1);
        _path.CopyTo(address.Buffer.Span[PathOffset..]);
        return address;
    }

    /// <summary>Returns the local end also for the remote one, which has no name.</summary>
    public override EndPoint Create(SocketAddress socketAddress) => this;

    public override string ToString() => Scheme + Path;
}
