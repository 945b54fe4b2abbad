using System;
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;

namespace Serf.Library.Tests.Client;

/// <summary>Passes connections on to an agent, and records what its clients send.</summary>
internal sealed class RpcRelay : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentQueue<string> _requests = [];
    private int _connectionCount;

    public RpcRelay(string agent)
    {
        _listener.Start();
        _ = AcceptAsync(IPEndPoint.Parse(agent));
    }

    /// <summary>This key is renamed in replies, as if the agent were older.</summary>
    public string? HiddenKey { get; init; }

    /// <summary>Until this ends, the agent's bytes wait, as if the clients were frozen.</summary>
    public Task Freeze { get; set; } = Task.CompletedTask;

    /// <summary>This key is renamed in requests, so the agent skips it like an older one.</summary>
    public string? HiddenRequestKey { get; init; }

    /// <summary>The connection breaks in place of the first reply that has this text.</summary>
    public string? LostReply { get; set; }

    public string Address => _listener.LocalEndpoint.ToString()!;

    public int ConnectionCount => Volatile.Read(ref _connectionCount);

    /// <summary>One character for each byte.</summary>
    public string Requests => string.Concat(_requests);

    public void Dispose() => _listener.Dispose();

    private static async Task CopyAsync(Socket from, Socket to, Func<string, Task<string>> change)
    {
        byte[] buffer = new byte[65536];
        try
        {
            while (await from.ReceiveAsync(buffer) is > 0 and int size)
            {
                await to.SendAsync(Encoding.Latin1.GetBytes(await change(Encoding.Latin1.GetString(buffer, 0, size))));
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // One side has closed.
        }
    }

    private async Task AcceptAsync(IPEndPoint agent)
    {
        try
        {
            while (true)
            {
                _ = RelayAsync(await _listener.AcceptSocketAsync(), agent);
            }
        }
        catch (Exception exception) when (exception is SocketException or InvalidOperationException)
        {
            // The relay is disposed.
        }
    }

    private async Task RelayAsync(Socket accepted, IPEndPoint agent)
    {
        Interlocked.Increment(ref _connectionCount);
        using Socket client = accepted;
        using Socket server = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await server.ConnectAsync(agent);
        await Task.WhenAny(CopyAsync(client, server, RecordAsync), CopyAsync(server, client, HideAsync));
    }

    private Task<string> RecordAsync(string bytes)
    {
        _requests.Enqueue(bytes);
        return Task.FromResult(Hide(bytes, HiddenRequestKey));
    }

    private async Task<string> HideAsync(string bytes)
    {
        await Freeze;
        if (LostReply is { } lost && bytes.Contains(lost, StringComparison.Ordinal))
        {
            LostReply = null;
            throw new SocketException((int)SocketError.ConnectionReset);
        }

        return Hide(bytes, HiddenKey);
    }

    private static string Hide(string bytes, string? key) =>
        key is null ? bytes : bytes.Replace(key, new string('x', key.Length), StringComparison.Ordinal);
}
