using System;
using System.Buffers.Binary;

namespace Serf.Net.Dns;

/// <summary>
/// Writes the records of one answer. Names are compressed as the original does it: if a name or its suffix is
/// already in the message, a pointer refers to it.
/// </summary>
/// <param name="sizeMax">Bytes of a message. A record that does not fit is left out.</param>
internal sealed class DnsWriter(int sizeMax)
{
    // Names that a pointer may refer to. A name whose suffix is not among them is written in full.
    private const int TargetCountMax = 64;

    private readonly byte[] _message = new byte[sizeMax];
    private readonly int[] _targets = new int[TargetCountMax];
    private int _targetCount;
    private int _size;
    private bool _overflowed;

    /// <summary>The message so far. Valid until the next call.</summary>
    public ReadOnlySpan<byte> Message => _message.AsSpan(0, _size);

    public int RecordCount { get; private set; }

    /// <summary>Begins a message without questions.</summary>
    public void Begin(ushort id, ushort flags)
    {
        _message.AsSpan(0, DnsReader.HeaderSize).Clear();
        BinaryPrimitives.WriteUInt16BigEndian(_message, id);
        BinaryPrimitives.WriteUInt16BigEndian(_message.AsSpan(2), flags);
        _size = DnsReader.HeaderSize;
        RecordCount = 0;
        _targetCount = 0;
    }

    /// <summary>Adds a record, unless the message has no room for it.</summary>
    /// <param name="target">A name in wire form that follows the other data. Only that of a PTR record is
    /// compressed (RFC 2782).</param>
    public void Add(
        ReadOnlySpan<byte> name,
        ushort type,
        uint timeToLive,
        ReadOnlySpan<byte> data,
        ReadOnlySpan<byte> target = default)
    {
        const int HeadSize = 10;
        Span<byte> head = stackalloc byte[HeadSize];
        head.Clear();
        BinaryPrimitives.WriteUInt16BigEndian(head, type);
        BinaryPrimitives.WriteUInt16BigEndian(head[2..], DnsMessage.ClassInternet);
        BinaryPrimitives.WriteUInt32BigEndian(head[4..], timeToLive);

        (int start, int targetCount) = (_size, _targetCount);
        _overflowed = false;
        WriteName(name, isCompressed: true);
        Write(head);
        int dataStart = _size;
        Write(data);
        WriteName(target, isCompressed: type == DnsMessage.TypePtr);
        if (_overflowed)
        {
            (_size, _targetCount) = (start, targetCount);
            return;
        }

        int dataSize = _size - dataStart;
        BinaryPrimitives.WriteUInt16BigEndian(_message.AsSpan(dataStart - 2), (ushort)dataSize);
        RecordCount++;
        BinaryPrimitives.WriteUInt16BigEndian(_message.AsSpan(6), (ushort)RecordCount);
    }

    private void WriteName(ReadOnlySpan<byte> name, bool isCompressed)
    {
        while (!name.IsEmpty && name[0] != 0)
        {
            int target = FindTarget(name);
            if (target > 0 && isCompressed)
            {
                Write([(byte)(DnsName.PointerMark | (target >> 8)), (byte)target]);
                return;
            }

            if (target == 0 && _targetCount < TargetCountMax && _size <= DnsName.PointerTargetMax)
            {
                _targets[_targetCount++] = _size;
            }

            int labelSize = 1 + name[0];
            Write(name[..labelSize]);
            name = name[labelSize..];
        }

        Write(name);
    }

    /// <returns>Offset of this name, or of the same suffix in a longer name. 0 if there is none.</returns>
    private int FindTarget(ReadOnlySpan<byte> name)
    {
        Span<byte> known = stackalloc byte[DnsName.SizeMax];
        foreach (int target in _targets.AsSpan(0, _targetCount))
        {
            // The name that is being written is incomplete, and TryRead refuses it.
            int offset = target;
            if (DnsName.TryRead(Message, ref offset, known, out int size)
                && known[..size].SequenceEqual(name))
            {
                return target;
            }
        }

        return 0;
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        _overflowed |= !bytes.TryCopyTo(_message.AsSpan(_size));
        _size += _overflowed ? 0 : bytes.Length;
    }
}
