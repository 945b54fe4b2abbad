using System;
using System.Collections.Generic;
using System.Numerics;
using System.Runtime.CompilerServices;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Wire.Codec;

/// <summary>
/// Fields of records that outlive the bytes they were read from. Each method passes a value to the visitor
/// and returns the one to keep: a copy of what was read, or else the same value. The result is never null,
/// except for bytes.
/// </summary>
internal static class KeptFields
{
    /// <param name="isOptional">Peers omit the field when it is false.</param>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static bool Flag<TFields>(
        ref this TFields fields, int index, ReadOnlySpan<byte> name, bool value, bool isOptional = false)
        where TFields : struct, IFields, allows ref struct
    {
        if (!isOptional || fields.Includes(value))
        {
            fields.Flag(index, name, ref value);
        }

        return value;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public static TNumber Number<TFields, TNumber>(
        ref this TFields fields, int index, ReadOnlySpan<byte> name, TNumber value)
        where TFields : struct, IFields, allows ref struct
        where TNumber : IBinaryInteger<TNumber>, IMinMaxValue<TNumber>
    {
        fields.Number(index, name, ref value);
        return value;
    }

    /// <summary>A duration in nanoseconds.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static TimeSpan Duration<TFields>(
        ref this TFields fields, int index, ReadOnlySpan<byte> name, TimeSpan value)
        where TFields : struct, IFields, allows ref struct
    {
        long nanoseconds = fields.Number(index, name, value.Ticks * TimeSpan.NanosecondsPerTick);
        return new TimeSpan(nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public static ByteString Text<TFields>(
        ref this TFields fields, int index, ReadOnlySpan<byte> name, ByteString value)
        where TFields : struct, IFields, allows ref struct
    {
        ReadOnlySpan<byte> text = value.Span;
        fields.Text(index, name, ref text);
        return text == value.Span ? value : ByteString.Copy(text);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public static string Text<TFields>(
        ref this TFields fields, int index, ReadOnlySpan<byte> name, string? value)
        where TFields : struct, IFields, allows ref struct
    {
        value ??= "";
        ReadOnlySpan<byte> text = TFields.IsReader ? default : value.Length == 0 ? ""u8 : ByteText.ToBytes(value);
        fields.Text(index, name, ref text);
        return TFields.IsReader && !text.IsEmpty ? ByteText.FromBytes(text) : value;
    }

    /// <summary>Null is the wire's nil.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static byte[]? Bytes<TFields>(
        ref this TFields fields, int index, ReadOnlySpan<byte> name, byte[]? value)
        where TFields : struct, IFields, allows ref struct
    {
        ReadOnlySpan<byte> bytes = value;
        fields.Bytes(index, name, ref bytes);
        return bytes == value ? value : bytes.IsNil() ? null : bytes.ToArray();
    }

    /// <summary>An empty list is written as nil.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static IReadOnlyList<ByteString> Texts<TFields>(
        ref this TFields fields, int index, ReadOnlySpan<byte> name, IReadOnlyList<ByteString>? value)
        where TFields : struct, IFields, allows ref struct
    {
        IReadOnlyList<ByteString>? texts = value is { Count: > 0 } ? value : null;
        fields.Texts(index, name, ref texts);
        return texts ?? [];
    }

    /// <summary>No tags are written as nil.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static Tags Tags<TFields>(ref this TFields fields, int index, ReadOnlySpan<byte> name, Tags? value)
        where TFields : struct, IFields, allows ref struct
    {
        Tags? tags = value is { Count: > 0 } ? value : null;
        fields.Tags(index, name, ref tags);
        return tags ?? Messages.Tags.Empty;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public static IReadOnlyList<TRecord> Records<TFields, TRecord>(
        ref this TFields fields, int index, ReadOnlySpan<byte> name, IReadOnlyList<TRecord>? value)
        where TFields : struct, IFields, allows ref struct
        where TRecord : struct, IRecord
    {
        IReadOnlyList<TRecord> records = value ?? [];
        fields.Records(index, name, ref records);
        return records;
    }
}
