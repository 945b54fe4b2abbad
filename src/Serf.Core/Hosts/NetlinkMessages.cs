using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;

namespace Serf.Hosts;

/// <summary>The messages with which Linux lists its network tables; see <c>rtnetlink(7)</c>.</summary>
internal static class NetlinkMessages
{
    /// <summary>The kernel sends no more at a time.</summary>
    public const int ReadSizeMax = 32 * 1024;

    public const int Family = 16;
    public const int RawCloseOnExec = 3 | 0x80000;

    private const int HeaderSize = 16;
    private const int AttributeHeaderSize = 4;
    private const ushort TypeDone = 3;
    private const ushort RequestDump = 0x301;
    private const int AttributeTypeMask = 0x3FFF;

    // The largest of the structures that follow the header of a request. Zeros select all entries.
    private const int FilterSize = 16;

    /// <summary>Asks for a whole table.</summary>
    public static byte[] DumpRequest(ushort type)
    {
        byte[] request = new byte[HeaderSize + FilterSize];
        MemoryMarshal.Write(request, request.Length);
        MemoryMarshal.Write(request.AsSpan(4), type);
        MemoryMarshal.Write(request.AsSpan(6), RequestDump);
        return request;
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
