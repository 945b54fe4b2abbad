using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;

namespace Serf.Net.Addresses;

/// <summary>Reads the kernel's network tables through <c>rtnetlink(7)</c>, without privileges.</summary>
internal static class Netlink
{
    private const int FamilyNetlink = 16;
    private const int RawCloseOnExec = 3 | 0x80000;
    private const int HeaderSize = 16;
    private const int AttributeHeaderSize = 4;
    private const ushort TypeDone = 3;
    private const ushort RequestDump = 0x301;
    private const int AttributeTypeMask = 0x3FFF;

    // The largest of the structures that follow the header of a request. Zeros select all entries.
    private const int FilterSize = 16;

    /// <summary>Reads a whole table.</summary>
    /// <param name="answers">Its entries, without their headers.</param>
    /// <returns>0, or the error number.</returns>
    public static int Dump(ushort type, out List<byte[]> answers)
    {
        answers = [];
        Span<byte> request = stackalloc byte[HeaderSize + FilterSize];
        request.Clear();
        MemoryMarshal.Write(request, request.Length);
        MemoryMarshal.Write(request[4..], type);
        MemoryMarshal.Write(request[6..], RequestDump);

        // The kernel sends at most 32 KB at a time.
        byte[] buffer = GC.AllocateUninitializedArray<byte>(32 * 1024);
        int socket = Libc.OpenSocket(FamilyNetlink, RawCloseOnExec, 0);
        int error = socket < 0 ? Marshal.GetLastPInvokeError() : Libc.WriteAll(socket, request, out _);
        int size = 1;
        while (error == 0 && size > 0)
        {
            error = Libc.Read(socket, buffer, out size);
            size = Split(buffer.AsSpan(0, size), answers) ? size : 0;
        }

        Descriptors.Close(ref socket);
        return error;
    }

    /// <summary>Adds the answers of the kernel without their headers.</summary>
    /// <returns>Whether more answers follow.</returns>
    public static bool Split(ReadOnlySpan<byte> messages, List<byte[]> answers)
    {
        while (messages.Length >= HeaderSize)
        {
            int size = MemoryMarshal.Read<int>(messages);
            if (size < HeaderSize || size > messages.Length
                || MemoryMarshal.Read<ushort>(messages[4..]) <= TypeDone)
            {
                return false;
            }

            answers.Add(messages[HeaderSize..size].ToArray());
            messages = messages[Math.Min(Aligned(size), messages.Length)..];
        }

        return true;
    }

    /// <returns>The value of an attribute; empty if it is missing.</returns>
    public static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> attributes, int wanted)
    {
        while (attributes.Length >= AttributeHeaderSize)
        {
            int size = MemoryMarshal.Read<ushort>(attributes);
            if (size < AttributeHeaderSize || size > attributes.Length)
            {
                return default;
            }

            if ((MemoryMarshal.Read<ushort>(attributes[2..]) & AttributeTypeMask) == wanted)
            {
                return attributes[AttributeHeaderSize..size];
            }

            attributes = attributes[Math.Min(Aligned(size), attributes.Length)..];
        }

        return default;
    }

    private static int Aligned(int size) => (size + 3) & ~3;
}
