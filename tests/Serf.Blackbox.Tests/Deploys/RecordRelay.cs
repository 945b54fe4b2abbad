using System;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using System.Threading.Tasks;

namespace Serf.Blackbox.Deploys;

/// <summary>Passes connections on to an agent. A connection that has carried a deploy's record gets no replies.</summary>
internal sealed class RecordRelay : IDisposable
{
    private readonly Socket _listener = NewSocket();
    private readonly string _agent;
    private readonly bool _dropsRecord;
    private volatile Socket? _muted;

    public RecordRelay(string path, string agent, bool dropsRecord)
    {
        (_agent, _dropsRecord) = (agent, dropsRecord);
        _listener.Bind(new UnixDomainSocketEndPoint(path));
        _listener.Listen();
        _ = Task.Run(AcceptAsync);
    }

    public bool HasSeenRecord => _muted is not null;

    public void Dispose() => _listener.Dispose();

    private static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    private static async Task CopyAsync(Socket from, Socket to, Predicate<string> passes)
    {
        byte[] buffer = new byte[65536];
        while (await from.ReceiveAsync(buffer) is > 0 and int size)
        {
            if (passes(Encoding.Latin1.GetString(buffer, 0, size)))
            {
                await to.SendAsync(buffer.AsMemory(0, size));
            }
        }
    }

    // Like the other tasks, it ends with an exception when its socket is closed.
    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = RelayAsync(await _listener.AcceptAsync());
        }
    }

    private async Task RelayAsync(Socket accepted)
    {
        using Socket client = accepted;
        using Socket server = NewSocket();
        await server.ConnectAsync(new UnixDomainSocketEndPoint(_agent));
        await Task.WhenAny(CopyAsync(client, server, Passes), CopyAsync(server, client, _ => _muted != client));

        bool Passes(string request)
        {
            if (!Regex.IsMatch(request, "(?s)\0keep.r[1-9]"))
            {
                return true;
            }

            _muted = client;
            return !_dropsRecord;
        }
    }
}
