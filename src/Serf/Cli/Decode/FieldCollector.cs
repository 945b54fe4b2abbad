using System;
using System.Collections.Generic;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cli.Decode;

/// <summary>
/// Collects the fields of a record in declaration order. Its methods are not inlined, because every record
/// type would get its own copy of them.
/// </summary>
internal readonly struct FieldCollector() : IFields
{
    private readonly List<Reading> _fields = [];
    private readonly List<int> _places = [];

    public static List<Reading> Collect<TRecord>(in TRecord record)
        where TRecord : IRecord, allows ref struct
    {
        FieldCollector fields = new();
        Unsafe.AsRef(in record).Visit(ref fields);
        return fields._fields;
    }

    /// <summary>Adds the fields of a message, unless they cannot be read.</summary>
    /// <param name="body">Starts after the type byte.</param>
    /// <returns>The error, or null.</returns>
    public static string? Read<TRecord>(ReadOnlySpan<byte> body, ReadingObject message)
        where TRecord : IRecord, allows ref struct
    {
        ReadStatus status = WireCodec.TryRead(body, out TRecord record);
        if (status == ReadStatus.Ok)
        {
            message.Add("fields", new ReadingObject(null, Collect(record)));
        }

        return MessageReadings.Reason(status);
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
            List<Reading> fields = Collect(element);
            bool isValue = fields[0].Key.Length == 0;
            elements.Add(isValue ? fields[0].Value : new ReadingObject(null, fields));
        }

        status = reader.Status;
        return elements;
    }

    public bool Includes(bool isSet) => true;

    public bool IncludesOwn(bool isSet) => isSet;

    public void Flag(int place, ReadOnlySpan<byte> name, scoped ref bool value) => Add(place, name, value);

    public void Number<TNumber>(int place, ReadOnlySpan<byte> name, scoped ref TNumber value)
        where TNumber : IBinaryInteger<TNumber>, IMinMaxValue<TNumber> =>
        Add(
            place,
            name,
            TNumber.IsNegative(TNumber.MinValue)
                ? long.CreateTruncating(value)
                : (object)ulong.CreateTruncating(value));

    public void Real(int place, ReadOnlySpan<byte> name, scoped ref double value) => Add(place, name, value);

    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Reals(int place, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<double> value) =>
        Add(place, name, value.IsNil() ? null : (List<object?>)[.. value]);

    public void Text(int place, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value) =>
        Add(place, name, ByteString.Copy(value));

    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Bytes(int place, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
    {
        byte[]? bytes = value.IsNil() ? null : value.ToArray();
        if (!name.SequenceEqual("Meta"u8))
        {
            Add(place, name, bytes);
            return;
        }

        // If tags are damaged, those before the damage are shown, because nodes use them, too.
        bool isWhole = TagsCodec.Read(value, out Tags tags) == ReadStatus.Ok;
        Add(place, name, bytes, isWhole ? FieldUse.Raw : FieldUse.Always);
        Add(place, "tags"u8, tags, FieldUse.Content);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Texts(int place, ReadOnlySpan<byte> name, scoped ref IReadOnlyList<ByteString>? value) =>
        Add(place, name, value is null ? null : (List<object?>)[.. value]);

    public void Tags(int place, ReadOnlySpan<byte> name, scoped ref Tags? value) => Add(place, name, value);

    public void List<TElement>(int place, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
        where TElement : IElement<TElement>, allows ref struct
    {
        // The list was validated when the message was read. If all its slots are empty, it is shown as nil.
        List<object?> elements = Elements<TElement>(value, out _);
        bool isNil = value.IsEmpty || (TElement.SkipsNil && elements.Count == 0);
        Add(place, name, isNil ? null : TElement.IsMapEntry ? TimesOf(elements) : elements);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Records<TRecord>(int place, ReadOnlySpan<byte> name, scoped ref IReadOnlyList<TRecord> value)
        where TRecord : struct, IRecord
    {
        List<ReadingObject> records = [];
        foreach (TRecord record in value)
        {
            records.Add(new ReadingObject(null, Collect(record)));
        }

        Add(place, name, records);
    }

    public void Record<TRecord>(int place, ReadOnlySpan<byte> name, scoped ref TRecord value)
        where TRecord : IRecord, allows ref struct =>
        Add(place, name, new ReadingObject(null, Collect(value)));

    private static MemberTimes TimesOf(List<object?> elements)
    {
        List<KeyValuePair<ByteString, ByteString>> times = [];
        foreach (object? element in elements)
        {
            List<Reading> fields = ((ReadingObject)element!).Fields;
            times.Add(new((ByteString)fields[0].Value!, ByteString.FromText($"{fields[1].Value}")));
        }

        return new MemberTimes(Wire.Tags.From(times));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Add(int place, ReadOnlySpan<byte> name, object? value, FieldUse use = FieldUse.Always)
    {
        int index = _places.Count;
        while (index > 0 && _places[index - 1] > place)
        {
            index--;
        }

        _places.Insert(index, place);
        _fields.Insert(index, new Reading(Encoding.UTF8.GetString(name), value, use));
    }
}
