using System;
using System.Collections.Generic;
using System.Net.Sockets;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Net.Addresses;

namespace Serf.Net.Sockets;

/// <summary>The system calls of the agent's <see cref="UnresolvedHostFilter"/>.</summary>
internal sealed class UnresolvedHosts(Socket socket) : UnresolvedHostFilter(
    Libc.GetSocketOption(socket.SafeHandle, Libc.SocketLevel, Libc.SocketSendBuffer) ?? int.MaxValue)
{
    protected override long Milliseconds => Environment.TickCount64;

    protected override int CountUnsent() => Libc.CountUnsent((int)socket.SafeHandle.DangerousGetHandle());

    protected override List<byte[]> ReadTable(ushort type)
    {
        _ = Netlink.Dump(type, out List<byte[]> entries);
        return entries;
    }
}
