using System;
using System.Collections.Generic;
using System.Net.Sockets;
using System.Runtime.Versioning;
using Serf.Hosts;

namespace Serf.Native.Embedded;

/// <summary>The system calls of an embedded node's <see cref="UnresolvedHostFilter"/>.</summary>
[SupportedOSPlatform("linux")]
internal sealed class LinuxNeighbours(Socket socket) : UnresolvedHostFilter(LinuxCalls.SendBufferSize(socket))
{
    protected override long Milliseconds => Environment.TickCount64;

    protected override int CountUnsent() => LinuxCalls.CountUnsent(socket);

    protected override List<byte[]> ReadTable(ushort type) => LinuxCalls.ReadTable(type);
}
