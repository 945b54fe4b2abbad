using System;
using System.Buffers;
using System.Net.Sockets;
using System.Threading;
using Serf.Cluster.Rpc;
using Serf.Native.Client;

namespace Serf.Native.Memory;

/// <summary>Both ends of an RPC connection. The client's threads use one, and the world's thread the other.</summary>
internal sealed class MemorySocket(MemoryWorld world) : IAgentSocket, IRpcOutput
{
    private readonly object _lock = new();
    private readonly ArrayBufferWriter<byte> _requests = new();
    private readonly ArrayBufferWriter<byte> _responses = new();
    private int _receivedSize;
    private bool _isClosed;
    private volatile bool _isBusy;

    /// <summary>The agent that reads the requests; null until it has accepted the connection.</summary>
    public MemoryHost? Host { get; set; }

    /// <summary>The client has not yet passed on all that the agent has sent.</summary>
    public bool IsBusy => _isBusy;

    long IRpcOutput.PendingSize => 0;

    int IRpcOutput.PendingRecordCount => 0;

    string IRpcOutput.ClientText => "the application";

    /// <returns>Null at the end of the connection.</returns>
    public byte[]? TakeRequests()
    {
        lock (_lock)
        {
            byte[] bytes = _requests.WrittenSpan.ToArray();
            _requests.ResetWrittenCount();
            return _isClosed && bytes.Length == 0 ? null : bytes;
        }
    }

    public void Close()
    {
        lock (_lock)
        {
            (_isClosed, _isBusy) = (true, false);
            Monitor.Pulse(_lock);
        }

        WakeAgent();
    }

    void IRpcOutput.Send(ReadOnlySpan<byte> unit, bool record)
    {
        lock (_lock)
        {
            if (!_isClosed)
            {
                _responses.Write(unit);
                _isBusy = true;
                Monitor.Pulse(_lock);
            }
        }
    }

    bool IAgentSocket.Poll(TimeSpan timeout)
    {
        lock (_lock)
        {
            if (_responses.WrittenCount == 0 && !_isClosed)
            {
                _isBusy = false;
                world.Wake();
                Monitor.Wait(_lock, timeout);
            }

            return _responses.WrittenCount > 0 || _isClosed;
        }
    }

    int IAgentSocket.Receive(Span<byte> buffer, out SocketError error)
    {
        error = SocketError.Success;
        lock (_lock)
        {
            int size = Math.Min(buffer.Length, _responses.WrittenCount - _receivedSize);
            _responses.WrittenSpan.Slice(_receivedSize, size).CopyTo(buffer);
            _receivedSize += size;
            if (_receivedSize == _responses.WrittenCount)
            {
                _responses.ResetWrittenCount();
                _receivedSize = 0;
            }

            return size;
        }
    }

    int IAgentSocket.Send(ReadOnlySpan<byte> bytes, out SocketError error)
    {
        error = SocketError.Success;
        lock (_lock)
        {
            _requests.Write(bytes);
        }

        WakeAgent();
        return bytes.Length;
    }

    void IAgentSocket.Shutdown() => Close();

    void IDisposable.Dispose() => Close();

    // The agent looks at its connections after any work.
    private void WakeAgent() => world.Post(() => Host?.Guard(static _ => { }));
}
