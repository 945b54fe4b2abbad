using System;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;

namespace Serf.Native.Client;

/// <summary>The RPC address of an agent: <c>HOST:PORT</c> or <c>unix://PATH</c>.</summary>
internal sealed class AgentAddress
{
    private const string UnixScheme = "unix://";

    private readonly string _text;
    private readonly EndPoint? _endPoint;
    private readonly Func<IAgentSocket>? _connect;

    /// <summary>The address of an agent in memory.</summary>
    public AgentAddress(string text, Func<IAgentSocket> connect) => (_text, _connect) = (text, connect);

    private AgentAddress(string text, EndPoint endPoint) => (_text, _endPoint) = (text, endPoint);

    /// <exception cref="ArgumentException">The text is not an address. The message does not repeat the text,
    /// which may be a misplaced token.</exception>
    public static AgentAddress Parse(string? text)
    {
        text ??= "";
        if (text.StartsWith(UnixScheme, StringComparison.Ordinal) && text.Length > UnixScheme.Length)
        {
            try
            {
                return new(text, new UnixDomainSocketEndPoint(text[UnixScheme.Length..]));
            }
            catch (ArgumentOutOfRangeException)
            {
                throw new ArgumentException("The path of the agent's socket is too long.");
            }
        }

        int colon = text.LastIndexOf(':');
        if (colon > 0
            && ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
            && port > 0)
        {
            string host = text[..colon];
            if (IPEndPoint.TryParse(text, out IPEndPoint? literal) && literal.Port == port)
            {
                return new(text, literal);
            }

            if (Uri.CheckHostName(host) == UriHostNameType.Dns)
            {
                return new(text, new DnsEndPoint(host, port));
            }
        }

        throw new ArgumentException("The agent's address must be HOST:PORT, unix://PATH or 'local'.");
    }

    public override string ToString() => _text;

    /// <summary>Explains why a connection to this address has failed.</summary>
    public string Describe(SocketException failure) => (_endPoint, failure.SocketErrorCode) switch
    {
        (UnixDomainSocketEndPoint, SocketError.AccessDenied) => "permission denied. Set the agent's rpc_group to a "
            + "group of this user, and let that group enter the socket's directory",
        (UnixDomainSocketEndPoint, SocketError.AddressNotAvailable) => "the socket does not exist",
        _ => failure.Message,
    };

    /// <summary>Resolves a name at each call, and tries all its addresses.</summary>
    public async Task<IAgentSocket> ConnectAsync(CancellationToken cancel)
    {
        if (_endPoint is null)
        {
            return _connect!();
        }

        Socket socket = _endPoint switch
        {
            UnixDomainSocketEndPoint => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified),
            IPEndPoint ip => new(ip.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true },
            _ => new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true },
        };
        try
        {
            await socket.ConnectAsync(_endPoint, cancel).ConfigureAwait(false);
            socket.Blocking = false;
            return new AgentSocket(socket);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
