using System;
using System.Net.Sockets;

namespace Serf.Net.Connections;

/// <summary>
/// A blocking connection of a command. It fails with a <see cref="SocketException"/> or an
/// <see cref="ObjectDisposedException"/>.
/// </summary>
internal interface IConnection : IDisposable
{
    /// <summary>For <c>poll</c>.</summary>
    int Descriptor { get; }

    /// <summary>Waits until <see cref="Receive"/> would not block.</summary>
    /// <returns>False if the time has passed.</returns>
    bool Poll(TimeSpan timeout);

    /// <returns>0 at the end.</returns>
    int Receive(Span<byte> buffer);

    /// <summary>Sends all bytes.</summary>
    void Send(ReadOnlySpan<byte> bytes);

    /// <summary>Ends both directions, and all waits for them. Safe on any thread.</summary>
    void Shutdown();
}
