using System;
using System.Net.Sockets;
using Microsoft.Extensions.ObjectPool;
using Serf.Primitives;

namespace Serf.Net.Sockets;

/// <summary>The arguments and the buffer for receiving one datagram. Using them again allocates nothing.</summary>
internal sealed class UdpReception : SocketAsyncEventArgs
{
    private readonly RawEndPoint _source;
    private readonly Action<UdpReception> _onCompleted;

    private UdpReception(AddressFamily family, Action<UdpReception> onCompleted)
        : base(unsafeSuppressExecutionContextFlow: true)
    {
        _onCompleted = onCompleted;
        RemoteEndPoint = _source = new RawEndPoint(family);

        // Pages that no datagram has reached take no memory.
        SetBuffer(GC.AllocateUninitializedArray<byte>(Limits.PacketSizeMax, pinned: true).AsMemory());
    }

    public NodeAddress Source => _source.Read();

    public ReadOnlySpan<byte> Datagram => MemoryBuffer.Span[..BytesTransferred];

    /// <param name="onCompleted">Called on the runtime's socket thread when a reception that had to wait ends.</param>
    public static ObjectPool<UdpReception> NewPool(AddressFamily family, Action<UdpReception> onCompleted) =>
        new DefaultObjectPool<UdpReception>(new Policy(family, onCompleted), maximumRetained: 2);

    protected override void OnCompleted(SocketAsyncEventArgs e) => _onCompleted(this);

    private sealed class Policy(AddressFamily family, Action<UdpReception> onCompleted)
        : PooledObjectPolicy<UdpReception>
    {
        public override UdpReception Create() => new(family, onCompleted);

        public override bool Return(UdpReception obj) => true;
    }
}
