using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Hosts;
using Serf.Linux.Interop;

namespace Serf.Net.Addresses;

/// <summary>Reads the kernel's network tables through <c>rtnetlink(7)</c>, without privileges.</summary>
internal static class Netlink
{
    /// <summary>Reads a whole table.</summary>
    /// <param name="answers">Its entries, without their headers.</param>
    /// <returns>0, or the error number.</returns>
    public static int Dump(ushort type, out List<byte[]> answers)
    {
        answers = [];
        byte[] request = NetlinkMessages.DumpRequest(type);
        byte[] buffer = GC.AllocateUninitializedArray<byte>(NetlinkMessages.ReadSizeMax);
        int socket = Libc.OpenSocket(NetlinkMessages.Family, NetlinkMessages.RawCloseOnExec, 0);
        int error = socket < 0 ? Marshal.GetLastPInvokeError() : Libc.WriteAll(socket, request, out _);
        int size = 1;
        while (error == 0 && size > 0)
        {
            error = Libc.Read(socket, buffer, out size);
            size = NetlinkMessages.Split(buffer.AsSpan(0, size), answers) ? size : 0;
        }

        Descriptors.Close(ref socket);
        return error;
    }
}
