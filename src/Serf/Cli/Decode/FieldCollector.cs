using System;
using System.Collections.Generic;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cli.Decode;

/// <summary>
/// Collects the fields of a record in declaration order. Its methods are not inlined, because every record
/// type would get its own copy of them.
/// </summary>
internal readonly struct FieldCollector() : IFields
{
    private readonly List<DecodedField> _fields = [];
    private readonly List<int> _places = [];

    public static List<DecodedField> Collect<TRecord>(in TRecord record)
        where TRecord : IRecord, allows ref struct
    {
        FieldCollector fields = new();
        Unsafe.AsRef(in record).Visit(ref fields);
        return fields._fields;
    }

    /// <summary>Adds the fields of a message, unless they cannot be read.</summary>
    /// <param name="body">Starts after the type byte.</param>
    /// <returns>The error, or null.</returns>
    public static string? Read<TRecord>(ReadOnlySpan<byte> body, DecodedObject message)
        where TRecord : IRecord, allows ref struct
    {
        ReadStatus status = WireCodec.Read(body, out TRecord record);
        if (status == ReadStatus.Ok)
        {
            message.Add("fields", new DecodedObject(null, Collect(record)));
        }

        return MessageDecoder.Reason(status);
    }

    /// <summary>Collects the elements of a list that is still encoded.</summary>
    /// <param name="status">Whether every element could be read.</param>
    public static List<object?> Elements<TElement>(ReadOnlySpan<byte> list, out ReadStatus status)
        where TElement : IElement<TElement>, allows ref struct
    {
        List<object?> elements = [];
        ListReader<TElement> reader = new(list);
        while (reader.TryNext(out TElement element))
        {
            List<DecodedField> fields = Collect(element);
            bool isValue = fields[0].Key.Length == 0;
            elements.Add(isValue ? fields[0].Value : new DecodedObject(null, fields));
        }

        status = reader.Status;
        return elements;
    }

    public bool Includes(bool isSet) => true;

    public bool IncludesOwn(bool isSet) => isSet;

    public void Flag(int index, ReadOnlySpan<byte> name, scoped ref bool value) => Add(index, name, value);

    public void Number<TNumber>(int index, ReadOnlySpan<byte> name, scoped ref TNumber value)
        where TNumber : IBinaryInteger<TNumber>, IMinMaxValue<TNumber> =>
        Add(
            index,
            name,
            TNumber.IsNegative(TNumber.MinValue)
                ? long.CreateTruncating(value)
                : (object)ulong.CreateTruncating(value));

    public void Real(int index, ReadOnlySpan<byte> name, scoped ref double value) => Add(index, name, value);

    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Reals(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<double> value) =>
        Add(index, name, value.IsNil() ? null : (List<object?>)[.. value]);

    public void Text(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value) =>
        Add(index, name, ByteString.Copy(value));

    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Bytes(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
    {
        byte[]? bytes = value.IsNil() ? null : value.ToArray();
        if (!name.SequenceEqual("Meta"u8))
        {
            Add(index, name, bytes);
            return;
        }

        // If tags are damaged, those before the damage are shown, because nodes use them, too.
        bool isWhole = TagsCodec.Read(value, out Tags tags) == ReadStatus.Ok;
        Add(index, name, bytes, isWhole ? FieldUse.Raw : FieldUse.Always);
        Add(index, "tags"u8, tags, FieldUse.Content);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Texts(int index, ReadOnlySpan<byte> name, scoped ref IReadOnlyList<ByteString>? value) =>
        Add(index, name, value is null ? null : (List<object?>)[.. value]);

    public void Tags(int index, ReadOnlySpan<byte> name, scoped ref Tags? value) => Add(index, name, value);

    public void List<TElement>(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
        where TElement : IElement<TElement>, allows ref struct
    {
        // The list was validated when the message was read. If all its slots are empty, it is shown as nil.
        List<object?> elements = Elements<TElement>(value, out _);
        bool isNil = value.IsEmpty || (TElement.SkipsNil && elements.Count == 0);
        Add(index, name, isNil ? null : TElement.IsMapEntry ? TimesOf(elements) : elements);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Records<TRecord>(int index, ReadOnlySpan<byte> name, scoped ref IReadOnlyList<TRecord> value)
        where TRecord : struct, IRecord
    {
        List<DecodedObject> records = [];
        foreach (TRecord record in value)
        {
            records.Add(new DecodedObject(null, Collect(record)));
        }

        Add(index, name, records);
    }

    public void Record<TRecord>(int index, ReadOnlySpan<byte> name, scoped ref TRecord value)
        where TRecord : IRecord, allows ref struct =>
        Add(index, name, new DecodedObject(null, Collect(value)));

    private static MemberTimes TimesOf(List<object?> elements)
    {
        List<KeyValuePair<ByteString, ByteString>> times = [];
        foreach (object? element in elements)
        {
            List<DecodedField> fields = ((DecodedObject)element!).Fields;
            times.Add(new((ByteString)fields[0].Value!, ByteString.FromText($"{fields[1].Value}")));
        }

        return new MemberTimes(Wire.Messages.Tags.From(times));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Add(int position, ReadOnlySpan<byte> name, object? value, FieldUse use = FieldUse.Always)
    {
        int index = _places.Count;
        while (index > 0 && _places[index - 1] > position)
        {
            index--;
        }

        _places.Insert(index, position);
        _fields.Insert(index, new DecodedField(Encoding.UTF8.GetString(name), value, use));
    }
}
