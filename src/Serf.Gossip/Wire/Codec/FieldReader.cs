using System;
using System.Collections.Generic;
using System.Numerics;
using System.Runtime.CompilerServices;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Wire.Codec;

/// <summary>
/// Reads a record in every form that peers accept: docs/protocol/wire.md#accepted-encodings. It stops at the
/// first value that cannot be read.
/// </summary>
internal ref struct FieldReader : IFields
{
    /// <summary>A key of a MessagePack structure; the longest known one has 12.</summary>
    private const int KeySizeMax = 1024;

    private const int NoPlace = -1;

    private readonly int _valueSizeMax;
    private readonly int _entryCountMax;
    private readonly bool _isList;
    private readonly Span<double> _reals;
    private MsgpackReader _reader;
    private ReadStatus _status;
    private int _left;

    // The name or the position of the next value.
    private ReadOnlySpan<byte> _name;
    private int _index = NoPlace;

    // This and SkipUnknown are not inlined, because TryRead exists once for each kind of record.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private FieldReader(ReadOnlySpan<byte> source, int valueSizeMax, int entryCountMax, Span<double> reals)
    {
        _reader = new(source);
        _valueSizeMax = valueSizeMax;
        _entryCountMax = entryCountMax;
        _reals = reals;
        _status = _reader.ReadMapHeader(Limits.MsgpackFieldCountMax, out _left);
        if (_status == ReadStatus.Mismatch)
        {
            _status = _reader.ReadArrayHeader(Limits.MsgpackFieldCountMax, out _left);
            _isList = true;
        }

        FindNext();
    }

    public static bool IsReader => true;

    /// <param name="source">Begins with the record.</param>
    /// <param name="record">Contains what was read before an error.</param>
    /// <param name="size">Bytes of the record; 0 after an error.</param>
    /// <param name="reals">Receives a list of real numbers. A longer list is too large.</param>
    public static ReadStatus Read<TRecord>(
        ReadOnlySpan<byte> source, out TRecord record, out int size, Span<double> reals = default)
        where TRecord : IRecord, allows ref struct
    {
        TRecord read = default!;
        FieldReader fields = new(source, TRecord.ValueSizeMax, TRecord.EntryCountMax, reals);
        int left;
        do
        {
            // One visit reads all fields that are sorted by name, as peers write them. It also sets the
            // values of missing fields.
            left = fields._left;
            read.Visit(ref fields);
            if (fields._left == left && left > 0)
            {
                fields.SkipUnknown();
            }
        }
        while (fields._left > 0);

        record = read;
        size = fields._status == ReadStatus.Ok ? fields._reader.Consumed : 0;
        return fields._status;
    }

    /// <summary>On success moves <paramref name="reader"/> past the record.</summary>
    public static ReadStatus Read<TRecord>(
        scoped ref MsgpackReader reader, out TRecord record, Span<double> reals = default)
        where TRecord : IRecord, allows ref struct
    {
        ReadStatus status = Read(reader.Remaining, out record, out int size, reals);
        reader.Advance(size);
        return status;
    }

    public readonly bool Includes(bool isSet) => true;

    public readonly bool IncludesOwn(bool isSet) => true;

    public void Flag(int index, ReadOnlySpan<byte> name, scoped ref bool value)
    {
        if (IsNext(index, name))
        {
            MoveOn(_reader.ReadBool(out value));
        }
    }

    public void Number<TNumber>(int index, ReadOnlySpan<byte> name, scoped ref TNumber value)
        where TNumber : IBinaryInteger<TNumber>, IMinMaxValue<TNumber>
    {
        if (!IsNext(index, name))
        {
            return;
        }

        if (TNumber.IsNegative(TNumber.MinValue))
        {
            ReadStatus status = _reader.ReadInt64(out long number);
            value = TNumber.CreateTruncating(number);
            MoveOn(long.CreateTruncating(value) == number ? status : ReadStatus.Mismatch);
        }
        else
        {
            MoveOn(_reader.ReadUnsigned(ulong.CreateTruncating(TNumber.MaxValue), out ulong number));
            value = TNumber.CreateTruncating(number);
        }
    }

    public void Real(int index, ReadOnlySpan<byte> name, scoped ref double value)
    {
        if (IsNext(index, name))
        {
            MoveOn(_reader.ReadDouble(out value));
        }
    }

    public void Reals(int position, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<double> value)
    {
        if (!IsNext(position, name))
        {
            return;
        }

        value = default;
        if (!_reader.TryReadNil())
        {
            _status = _reader.ReadArrayHeader(_reals.Length, out int count);
            for (int index = 0; index < count && _status == ReadStatus.Ok; index++)
            {
                _status = _reader.ReadDouble(out _reals[index]);
            }

            value = _reals[..count];
        }

        MoveOn(_status);
    }

    public void Text(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
    {
        if (IsNext(index, name))
        {
            MoveOn(_reader.ReadRaw(_valueSizeMax, out value));
        }
    }

    public void Bytes(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
    {
        if (IsNext(index, name))
        {
            MoveOn(_reader.ReadBytes(_valueSizeMax, out value));
        }
    }

    public void Texts(int index, ReadOnlySpan<byte> name, scoped ref IReadOnlyList<ByteString>? value)
    {
        if (!IsNext(index, name))
        {
            return;
        }

        value = null;
        if (!_reader.TryReadNil())
        {
            List<ByteString> texts = [];
            _status = _reader.ReadArrayHeader(_entryCountMax, out int count);
            while (_status == ReadStatus.Ok && texts.Count < count)
            {
                _status = _reader.ReadRaw(_valueSizeMax, out ReadOnlySpan<byte> text);
                texts.Add(ByteString.Copy(text));
            }

            value = texts;
        }

        MoveOn(_status);
    }

    public void Tags(int index, ReadOnlySpan<byte> name, scoped ref Tags? value)
    {
        if (IsNext(index, name))
        {
            value = null;
            if (!_reader.TryReadNil())
            {
                _status = TagsCodec.ReadMap(ref _reader, out Tags tags, _entryCountMax);
                value = tags;
            }

            MoveOn(_status);
        }
    }

    public void List<TElement>(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
        where TElement : IElement<TElement>, allows ref struct
    {
        if (IsNext(index, name))
        {
            value = TakeList<TElement>();
            MoveOn(_status);
        }
    }

    public void Records<TRecord>(int index, ReadOnlySpan<byte> name, scoped ref IReadOnlyList<TRecord> value)
        where TRecord : struct, IRecord
    {
        if (!IsNext(index, name))
        {
            return;
        }

        List<TRecord> records = [];
        _status = _reader.ReadArrayHeader(Limits.MemberCountMax, out int count);
        while (_status == ReadStatus.Ok && records.Count < count)
        {
            _status = Read(ref _reader, out TRecord record);
            records.Add(record);
        }

        value = records;
        MoveOn(_status);
    }

    public void Record<TRecord>(int index, ReadOnlySpan<byte> name, scoped ref TRecord value)
        where TRecord : IRecord, allows ref struct
    {
        if (IsNext(index, name))
        {
            MoveOn(Read(ref _reader, out value, _reals));
        }
    }

    private readonly bool IsNext(int index, ReadOnlySpan<byte> name) =>
        _isList ? index == _index : name.SequenceEqual(_name);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void SkipUnknown() => MoveOn(_reader.Skip(Limits.MsgpackDepthMax));

    private void MoveOn(ReadStatus status)
    {
        _status = status;
        _left--;
        FindNext();
    }

    private void FindNext()
    {
        if (_status == ReadStatus.Ok && _left > 0)
        {
            _index++;
            if (_isList)
            {
                return;
            }

            _status = _reader.ReadKey(KeySizeMax, out _name);
            if (_status == ReadStatus.Ok)
            {
                return;
            }
        }

        // No field has an empty name.
        _left = 0;
        _name = default;
        _index = NoPlace;
    }

    /// <summary>
    /// Checks every element and steps over the list. Later readers of the list need no checks.
    /// </summary>
    /// <returns>The encoded list; no bytes for nil.</returns>
    private ReadOnlySpan<byte> TakeList<TElement>()
        where TElement : IElement<TElement>, allows ref struct
    {
        ReadOnlySpan<byte> rest = _reader.Remaining;
        ListReader<TElement> list = new(rest);
        while (list.TryNext(out _))
        {
        }

        // A list reader treats no bytes as an empty list. Here, no bytes mean that the message is truncated.
        _status = rest.IsEmpty ? ReadStatus.NeedMore : list.Status;
        if (_status != ReadStatus.Ok || _reader.TryReadNil())
        {
            return default;
        }

        _reader.Advance(list.Consumed);
        return rest[..list.Consumed];
    }
}
