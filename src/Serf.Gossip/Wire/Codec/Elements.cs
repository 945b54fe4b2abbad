using System;
using Serf.Primitives;

namespace Serf.Wire.Codec;

// The elements of lists that stay encoded in messages.

/// <summary>A string, such as the name of a member that left.</summary>
internal ref struct TextElement : IElement<TextElement>
{
    public ReadOnlySpan<byte> Value;

    public static ReadStatus Read(scoped ref MsgpackReader reader, out TextElement element)
    {
        element = default;
        return reader.ReadRaw(Limits.StreamSizeMax, out element.Value);
    }

    void IRecord.Visit<TFields>(ref TFields fields) => fields.Text(0, default, ref Value);
}

/// <summary>
/// One filter of a query: a kind byte and a MessagePack body. A nil or empty element is an empty span.
/// </summary>
internal ref struct QueryFilterElement : IElement<QueryFilterElement>
{
    public ReadOnlySpan<byte> Value;

    public static int CountMax => Limits.PacketSizeMax;

    public static ReadStatus Read(scoped ref MsgpackReader reader, out QueryFilterElement element)
    {
        element = default;
        return reader.ReadBytes(Limits.StreamSizeMax, out element.Value);
    }

    void IRecord.Visit<TFields>(ref TFields fields) => fields.Bytes(0, default, ref Value);
}

/// <summary>
/// A member and the Lamport time of its last intent. If a name comes twice, the last time wins.
/// </summary>
internal ref struct StatusTimeElement : IElement<StatusTimeElement>
{
    public ReadOnlySpan<byte> Name;
    public ulong Time;

    public static bool IsMapEntry => true;

    public static ReadStatus Read(scoped ref MsgpackReader reader, out StatusTimeElement element)
    {
        element = default;
        ReadStatus status = reader.ReadKey(Limits.StreamSizeMax, out element.Name);
        return status == ReadStatus.Ok ? reader.ReadUInt64(out element.Time) : status;
    }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Text(0, "Name"u8, ref Name);
        fields.Number(1, "Time"u8, ref Time);
    }
}

/// <summary>The user events of one Lamport time.</summary>
internal ref struct EventBucketElement : IElement<EventBucketElement>
{
    public ulong Time;

    /// <summary>Encoded list of <see cref="EventEntryElement"/>, or empty.</summary>
    public ReadOnlySpan<byte> Entries;

    public static bool SkipsNil => true;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.List<EventEntryElement>(1, "Events"u8, ref Entries);
        fields.Number(0, "LTime"u8, ref Time);
    }
}

/// <summary>One user event. A nil element is an event without a name.</summary>
internal ref struct EventEntryElement : IElement<EventEntryElement>
{
    public ReadOnlySpan<byte> Name;
    public ReadOnlySpan<byte> Payload;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Text(0, "Name"u8, ref Name);
        fields.Bytes(1, "Payload"u8, ref Payload);
    }
}

/// <summary>
/// One element of a list inside a message, or one entry of a map. An element that is a plain value passes it
/// to a visitor as its only field, without a name.
/// </summary>
internal interface IElement<TSelf> : IRecord
    where TSelf : IElement<TSelf>, allows ref struct
{
    /// <summary>Whether the elements are the entries of a map.</summary>
    static virtual bool IsMapEntry => false;

    /// <summary>Whether a nil in the list is an empty slot, which is skipped.</summary>
    static virtual bool SkipsNil => false;

    /// <summary>Elements that one list may have.</summary>
    static virtual int CountMax => Limits.MemberCountMax;

    static virtual ReadStatus Read(scoped ref MsgpackReader reader, out TSelf element) =>
        FieldReader.Read(ref reader, out element);
}

/// <summary>Reads a list that stayed encoded in a message, element by element and without a copy.</summary>
internal ref struct ListReader<TElement>
    where TElement : IElement<TElement>, allows ref struct
{
    private MsgpackReader _reader;
    private int _left;

    /// <param name="list">The encoded list. Nil and no bytes have no elements.</param>
    public ListReader(ReadOnlySpan<byte> list)
    {
        _reader = new(list);
        if (!list.IsEmpty)
        {
            Status = TElement.IsMapEntry
                ? _reader.ReadMapHeader(TElement.CountMax, out _left)
                : _reader.ReadArrayHeader(TElement.CountMax, out _left);
        }
    }

    /// <summary>After the last element: whether all elements could be read.</summary>
    public ReadStatus Status { get; private set; }

    /// <summary>Bytes read so far. After the last element this is the size of the list.</summary>
    internal readonly int Consumed => _reader.Consumed;

    /// <returns>False at the end, and at an element that cannot be read: see <see cref="Status"/>.</returns>
    public bool TryNext(out TElement element)
    {
        element = default!;
        while (Status == ReadStatus.Ok && _left > 0)
        {
            _left--;
            if (!TElement.SkipsNil || !_reader.TryReadNil())
            {
                Status = TElement.Read(ref _reader, out element);
                return Status == ReadStatus.Ok;
            }
        }

        return false;
    }
}
