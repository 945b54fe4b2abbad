using System;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Threading;
using Microsoft.Extensions.ObjectPool;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Net.Sockets;

/// <summary>
/// Sends datagrams without blocking. A send completes immediately unless the socket's buffer is full. A
/// limited number of sends then waits, and further datagrams are dropped, as the network might have done.
/// </summary>
internal sealed class UdpSender
{
    /// <summary>UDP sends in flight; they pend only while the socket's send buffer is full.</summary>
    private const int SendCountMax = 64;

    private const int AttemptCountMax = 4;

    private readonly Socket _socket;
    private readonly SocketWakeups? _wakeups;
    private readonly RawEndPoint _target;
    private readonly UnresolvedHosts _unresolved;
    private readonly DefaultObjectPool<Transmission> _pool;
    private int _pendingCount;

    public UdpSender(Socket socket, SocketWakeups? wakeups = null)
    {
        _wakeups = wakeups;
        _socket = socket;
        _target = new RawEndPoint(socket.AddressFamily);
        _unresolved = new UnresolvedHosts(socket);
        _pool = new DefaultObjectPool<Transmission>(new TransmissionPolicy(this), SendCountMax);
    }

    /// <summary>Copies and sends a datagram. One thread at a time, and not after the socket's end.</summary>
    /// <param name="scope">The interface number of a link-local address, or 0.</param>
    /// <returns>0, or the error number with which the system refused the datagram. There is no exception,
    /// because a host with one address family refuses all the time.</returns>
    public int Send(in NodeAddress target, ReadOnlySpan<byte> packet, uint scope = 0)
    {
        if (!_target.TryWrite(target, scope))
        {
            return Libc.ErrorFamily;
        }

        if (_unresolved.Blocks(target))
        {
            return 0;
        }

        int pendingCount = Volatile.Read(ref _pendingCount);
        int error = pendingCount > 0 ? Libc.ErrorTryAgain : Send(packet);
        _wakeups?.Switch(EpollEvents.Room, isOn: error == Libc.ErrorTryAgain);
        if (error != Libc.ErrorTryAgain)
        {
            return error;
        }

        if (pendingCount < SendCountMax)
        {
            Transmission transmission = _pool.Get();
            transmission.Prepare(target, scope, packet);
            Interlocked.Increment(ref _pendingCount);
            if (!_socket.SendToAsync(transmission))
            {
                Release(transmission);
            }
        }

        return 0;
    }

    // The socket layer doubles the cost of the system call. It sends what has to wait.
    private unsafe int Send(ReadOnlySpan<byte> packet)
    {
        const int Flags = Libc.SendDontWait | Libc.SendNoSignal;
        int error = 0;
        fixed (byte* bytes = packet, address = _target.Address.Buffer.Span)
        {
            int size = _target.Address.Size;
            for (int attempt = 0; attempt < AttemptCountMax && error != Libc.ErrorTryAgain; attempt++)
            {
                if (Libc.SendTo(_socket.SafeHandle, bytes, packet.Length, Flags, address, size) >= 0)
                {
                    return 0;
                }

                // It may be about an earlier datagram, which was refused. The next call does not report it
                // again.
                error = Marshal.GetLastPInvokeError();
            }
        }

        return error;
    }

    private void Release(Transmission transmission)
    {
        _pool.Return(transmission);
        Interlocked.Decrement(ref _pendingCount);
    }

    private sealed class TransmissionPolicy(UdpSender owner) : PooledObjectPolicy<Transmission>
    {
        public override Transmission Create() => new(owner, owner._socket.AddressFamily);

        public override bool Return(Transmission obj) => true;
    }

    private sealed class Transmission(UdpSender owner, AddressFamily family)
        : SocketAsyncEventArgs(unsafeSuppressExecutionContextFlow: true)
    {
        private readonly RawEndPoint _target = new(family);

        public void Prepare(in NodeAddress target, uint scope, ReadOnlySpan<byte> packet)
        {
            _ = _target.TryWrite(target, scope);
            RemoteEndPoint = _target;
            byte[] buffer = Buffer is { } kept && kept.Length >= packet.Length
                ? kept
                : new byte[Math.Max(packet.Length, Limits.PacketBufferSize)];
            packet.CopyTo(buffer);
            SetBuffer(buffer, 0, packet.Length);
        }

        protected override void OnCompleted(SocketAsyncEventArgs e) => owner.Release(this);
    }
}
