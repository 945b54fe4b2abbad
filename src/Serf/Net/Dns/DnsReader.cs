using System;
using System.Buffers.Binary;

namespace Serf.Net.Dns;

/// <summary>One resource record of a message.</summary>
/// <param name="Name">Offset of the record's name in the message.</param>
/// <param name="Class">Includes the upper bit, which multicast DNS uses as a flag.</param>
/// <param name="TimeToLive">Seconds.</param>
/// <param name="Data">Offset of the record's data in the message.</param>
/// <param name="DataSize">Bytes of data. All of them lie within the message.</param>
internal readonly record struct DnsRecord(
    int Name, ushort Type, ushort Class, uint TimeToLive, int Data, int DataSize);

/// <summary>
/// Reads the questions of a DNS message and then its records (RFC 1035, section 4.1). Forged counts in the
/// header do no harm, because every question and record consumes part of the message.
/// </summary>
internal ref struct DnsReader
{
    public const int HeaderSize = 12;

    private readonly ReadOnlySpan<byte> _message;
    private int _offset;

    private DnsReader(ReadOnlySpan<byte> message)
    {
        _message = message;
        _offset = HeaderSize;
    }

    // header = id flags question-count answer-count authority-count additional-count, two bytes each
    public readonly ushort Id => Word(0);

    public readonly ushort Flags => Word(2);

    public readonly int QuestionCount => Word(4);

    public readonly int AnswerCount => Word(6);

    public readonly int AuthorityCount => Word(8);

    public readonly int AdditionalCount => Word(10);

    /// <returns>False if the header is incomplete.</returns>
    public static bool TryOpen(ReadOnlySpan<byte> message, out DnsReader reader)
    {
        reader = new DnsReader(message);
        return message.Length >= HeaderSize;
    }

    // question = name type class
    /// <param name="name">At least <see cref="DnsName.SizeMax"/> bytes, for the name in wire form.</param>
    public bool TryReadQuestion(scoped Span<byte> name, out int nameSize, out ushort type, out ushort @class)
    {
        type = 0;
        @class = 0;
        if (!DnsName.TryRead(_message, ref _offset, name, out nameSize) || _message.Length - _offset < 4)
        {
            return false;
        }

        type = Word(_offset);
        @class = Word(_offset + 2);
        _offset += 4;
        return true;
    }

    public bool TrySkipQuestions()
    {
        Span<byte> name = stackalloc byte[DnsName.SizeMax];
        int left = QuestionCount;
        while (left > 0 && TryReadQuestion(name, out _, out _, out _))
        {
            left--;
        }

        return left == 0;
    }

    // record = name type class time-to-live data-size data
    /// <returns>False if the message ends before the record does.</returns>
    public bool TryReadRecord(out DnsRecord record)
    {
        const int FixedSize = 10;
        record = default;
        Span<byte> nameBytes = stackalloc byte[DnsName.SizeMax];
        int name = _offset;
        if (!DnsName.TryRead(_message, ref _offset, nameBytes, out _)
            || _message.Length - _offset < FixedSize)
        {
            return false;
        }

        int head = _offset;
        int size = Word(head + 8);
        _offset = head + FixedSize;
        if (_message.Length - _offset < size)
        {
            return false;
        }

        uint timeToLive = BinaryPrimitives.ReadUInt32BigEndian(_message[(head + 4)..]);
        record = new DnsRecord(name, Word(head), Word(head + 2), timeToLive, _offset, size);
        _offset += size;
        return true;
    }

    private readonly ushort Word(int offset) => BinaryPrimitives.ReadUInt16BigEndian(_message[offset..]);
}
