using System;
using System.Collections.Generic;
using System.Numerics;
using System.Runtime.CompilerServices;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Wire.Codec;

/// <summary>Writes a record as a map, or measures it: the <see cref="MsgpackWriter"/> decides that.</summary>
internal ref struct FieldWriter : IFields
{
    private MsgpackWriter _writer;
    private int _count;

    private FieldWriter(MsgpackWriter writer) => _writer = writer;

    /// <returns>The writer after the record.</returns>
    public static MsgpackWriter Write<TRecord>(scoped in TRecord record, MsgpackWriter writer)
        where TRecord : IRecord, allows ref struct
    {
        FieldWriter fields = new(writer);
        fields.Write(ref Unsafe.AsRef(in record));
        return fields._writer;
    }

    public readonly bool Includes(bool isSet) => isSet;

    public readonly bool IncludesOwn(bool isSet) => isSet;

    public void Flag(int index, ReadOnlySpan<byte> name, scoped ref bool value)
    {
        Begin(name);
        _writer.WriteBool(value);
    }

    public void Number<TNumber>(int index, ReadOnlySpan<byte> name, scoped ref TNumber value)
        where TNumber : IBinaryInteger<TNumber>, IMinMaxValue<TNumber>
    {
        Begin(name);
        if (TNumber.IsNegative(TNumber.MinValue))
        {
            _writer.WriteSigned(long.CreateTruncating(value));
        }
        else
        {
            _writer.WriteUnsigned(ulong.CreateTruncating(value));
        }
    }

    public void Real(int index, ReadOnlySpan<byte> name, scoped ref double value)
    {
        Begin(name);
        _writer.WriteDouble(value);
    }

    public void Reals(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<double> value)
    {
        Begin(name);
        _writer.WriteArrayHeader(value.IsNil() ? null : value.Length);
        foreach (double element in value)
        {
            _writer.WriteDouble(element);
        }
    }

    public void Text(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
    {
        Begin(name);
        _writer.WriteText(value);
    }

    public void Bytes(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
    {
        Begin(name);
        _writer.WriteBytes(value);
    }

    public void Texts(int position, ReadOnlySpan<byte> name, scoped ref IReadOnlyList<ByteString>? value)
    {
        Begin(name);
        _writer.WriteArrayHeader(value?.Count);
        for (int index = 0; index < (value?.Count ?? 0); index++)
        {
            _writer.WriteText(value![index].Span);
        }
    }

    public void Tags(int index, ReadOnlySpan<byte> name, scoped ref Tags? value)
    {
        Begin(name);
        TagsCodec.WriteMap(value, ref _writer);
    }

    public void List<TElement>(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
        where TElement : IElement<TElement>, allows ref struct
    {
        Begin(name);
        if (value.IsEmpty)
        {
            _writer.WriteNil();
        }
        else
        {
            _writer.WriteEncoded(value);
        }
    }

    public void Records<TRecord>(int position, ReadOnlySpan<byte> name, scoped ref IReadOnlyList<TRecord> value)
        where TRecord : struct, IRecord
    {
        Begin(name);
        int fieldCount = _count;
        _writer.WriteArrayHeader(value.Count);
        for (int index = 0; index < value.Count; index++)
        {
            TRecord record = value[index];
            Write(ref record);
        }

        _count = fieldCount;
    }

    public void Record<TRecord>(int index, ReadOnlySpan<byte> name, scoped ref TRecord value)
        where TRecord : IRecord, allows ref struct
    {
        Begin(name);
        int count = _count;
        Write(ref value);
        _count = count;
    }

    private void Write<TRecord>(scoped ref TRecord record)
        where TRecord : IRecord, allows ref struct
    {
        if (TRecord.TypeByte is { } type)
        {
            _writer.WriteByte(type);
        }

        // The header has the number of fields, which is known only after the visit.
        int header = _writer.Written;
        _writer.WriteByte(MsgpackCode.FixMap);
        _count = 0;
        record.Visit(ref this);
        _writer.SetFieldCount(header, _count);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void Begin(ReadOnlySpan<byte> name)
    {
        _writer.WriteFieldName(name);
        _count++;
    }
}
