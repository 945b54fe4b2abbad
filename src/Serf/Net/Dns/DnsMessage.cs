using System;
using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Net.Dns;

/// <summary>
/// Writes questions and reads the A and AAAA records of answers (RFC 1035, section 4). Names in an answer are
/// not compared with the question: aliases resolve to addresses of other names, and all of them are used.
/// </summary>
internal static class DnsMessage
{
    /// <summary>Addresses of one name. A join contacts each of them, which takes time.</summary>
    public const int AddressCountMax = 1024;

    public const ushort TypeA = 1;
    public const ushort TypePtr = 12;
    public const ushort TypeTxt = 16;
    public const ushort TypeAaaa = 28;
    public const ushort TypeSrv = 33;
    public const ushort TypeAny = 255;

    /// <summary>Bytes of a question for the longest name.</summary>
    public const int QuerySizeMax = DnsReader.HeaderSize + DnsName.SizeMax + 4;

    public const ushort ClassInternet = 1;
    public const ushort FlagResponse = 0x8000;
    public const ushort FlagsOperation = 0x7800;
    public const ushort FlagTruncated = 0x0200;
    public const ushort FlagsCode = 0x000F;

    private const ushort FlagRecursionDesired = 0x0100;

    /// <summary>Writes a question that asks for recursion.</summary>
    /// <param name="name">An absolute name, with or without the final dot.</param>
    /// <returns>Bytes written; 0 if the text is not a DNS name.</returns>
    public static int WriteQuery(Span<byte> destination, ushort id, ReadOnlySpan<char> name, ushort type)
    {
        Span<byte> ascii = stackalloc byte[DnsName.SizeMax];
        Span<byte> wire = stackalloc byte[DnsName.SizeMax];
        bool fits = System.Text.Ascii.FromUtf16(name, ascii, out int count) == OperationStatus.Done;
        int size = fits ? DnsName.Write(wire, ascii[..count]) : 0;
        return size == 0 ? 0 : WriteQuery(destination, id, FlagRecursionDesired, wire[..size], type);
    }

    /// <param name="name">In wire form.</param>
    /// <returns>Bytes written.</returns>
    public static int WriteQuery(
        Span<byte> destination, ushort id, ushort flags, ReadOnlySpan<byte> name, ushort type)
    {
        const int HeaderSize = DnsReader.HeaderSize;
        destination[..HeaderSize].Clear();
        BinaryPrimitives.WriteUInt16BigEndian(destination, id);
        BinaryPrimitives.WriteUInt16BigEndian(destination[2..], flags);
        BinaryPrimitives.WriteUInt16BigEndian(destination[4..], 1);
        name.CopyTo(destination[HeaderSize..]);
        int size = HeaderSize + name.Length;
        BinaryPrimitives.WriteUInt16BigEndian(destination[size..], type);
        BinaryPrimitives.WriteUInt16BigEndian(destination[(size + 2)..], ClassInternet);
        return size + 4;
    }

    /// <summary>Adds the addresses of an answer to those found so far, each once.</summary>
    /// <param name="id">The identifier of the question.</param>
    /// <param name="port">The port to use for every address.</param>
    /// <param name="found">Contains at most <see cref="AddressCountMax"/> addresses; further ones
    /// are dropped.</param>
    /// <param name="code">The error code of the server, such as that of an unknown name, or 0.</param>
    /// <returns>False if the message is malformed, or answers another question. Nothing is added then.
    /// </returns>
    public static bool TryRead(
        ReadOnlySpan<byte> message, ushort id, ushort port, List<NodeAddress> found, out int code)
    {
        code = 0;
        if (!DnsReader.TryOpen(message, out DnsReader reader)
            || reader.Id != id || (reader.Flags & (FlagResponse | FlagsOperation)) != FlagResponse)
        {
            return false;
        }

        code = reader.Flags & FlagsCode;
        int known = found.Count;
        if (code != 0 || TryReadAnswers(message, ref reader, port, found))
        {
            return true;
        }

        found.RemoveRange(known, found.Count - known);
        return false;
    }

    /// <summary>Reads the address of an A or AAAA record.</summary>
    /// <returns>False if the size of the data does not fit the type.</returns>
    public static bool TryReadAddress(
        ReadOnlySpan<byte> message, in DnsRecord record, ushort port, out NodeAddress address)
    {
        bool read = NodeAddress.TryFromBytes(
            message.Slice(record.Data, record.DataSize), port, out address);
        address = address.Canonical();
        return read && record.DataSize == (record.Type == TypeA ? 4 : 16);
    }

    private static bool TryReadAnswers(
        ReadOnlySpan<byte> message, ref DnsReader reader, ushort port, List<NodeAddress> found)
    {
        if (!reader.TrySkipQuestions())
        {
            return false;
        }

        for (int index = reader.AnswerCount; index > 0; index--)
        {
            if (!reader.TryReadRecord(out DnsRecord record))
            {
                return false;
            }

            if (record.Class != ClassInternet || record.Type is not (TypeA or TypeAaaa))
            {
                continue;
            }

            if (!TryReadAddress(message, record, port, out NodeAddress address))
            {
                return false;
            }

            if (found.Count < AddressCountMax && !found.Contains(address))
            {
                found.Add(address);
            }
        }

        return true;
    }
}
