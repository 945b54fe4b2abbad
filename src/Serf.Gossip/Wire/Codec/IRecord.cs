using System;
using System.Collections.Generic;
using System.Numerics;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Wire.Codec;

/// <summary>
/// A structure on the wire: a MessagePack map from fixed names to values. <see cref="Visit"/> is its only
/// description. Reading, writing, measuring and printing a record all follow from it.
/// </summary>
internal interface IRecord
{
    /// <summary>The byte that precedes a record that is a message of its own.</summary>
    static virtual byte? TypeByte => null;

    /// <summary>Bytes that one string or byte array in the record may have.</summary>
    static virtual int ValueSizeMax => Limits.StreamSizeMax;

    /// <summary>Entries that a list of strings or a set of tags in the record may have.</summary>
    static virtual int EntryCountMax => Limits.MemberCountMax;

    /// <summary>
    /// Passes every field to the visitor. The fields are sorted by name, as they are on the wire.
    /// </summary>
    void Visit<TFields>(ref TFields fields)
        where TFields : struct, IFields, allows ref struct;
}

/// <summary>
/// A visitor of records: reads, writes or prints each field that <see cref="IRecord.Visit"/> passes. A field
/// has a name and a position. Peers may send a record as a list, in which the positions determine the order
/// of values.
/// </summary>
internal interface IFields
{
    /// <summary>Whether the visitor sets the values.</summary>
    static virtual bool IsReader => false;

    /// <summary>Whether to visit a field that peers omit when it is not set.</summary>
    bool Includes(bool isSet);

    /// <summary>
    /// The same for a field that the original does not know. A printed message shows it only when it is set.
    /// </summary>
    bool IncludesOwn(bool isSet);

    void Flag(int index, ReadOnlySpan<byte> name, scoped ref bool value);

    /// <summary>A number outside the range of its type cannot be read.</summary>
    void Number<TNumber>(int index, ReadOnlySpan<byte> name, scoped ref TNumber value)
        where TNumber : IBinaryInteger<TNumber>, IMinMaxValue<TNumber>;

    void Real(int index, ReadOnlySpan<byte> name, scoped ref double value);

    void Reals(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<double> value);

    void Text(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value);

    /// <summary>The default span is the wire's nil.</summary>
    void Bytes(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value);

    /// <summary>Null is the wire's nil.</summary>
    void Texts(int index, ReadOnlySpan<byte> name, scoped ref IReadOnlyList<ByteString>? value);

    /// <summary>Null is the wire's nil.</summary>
    void Tags(int index, ReadOnlySpan<byte> name, scoped ref Tags? value);

    /// <summary>A list that stays encoded, for a <see cref="ListReader{TElement}"/>.</summary>
    void List<TElement>(int index, ReadOnlySpan<byte> name, scoped ref ReadOnlySpan<byte> value)
        where TElement : IElement<TElement>, allows ref struct;

    /// <summary>A list of records that outlives the message. The wire's nil is an empty list.</summary>
    void Records<TRecord>(int index, ReadOnlySpan<byte> name, scoped ref IReadOnlyList<TRecord> value)
        where TRecord : struct, IRecord;

    void Record<TRecord>(int index, ReadOnlySpan<byte> name, scoped ref TRecord value)
        where TRecord : IRecord, allows ref struct;
}
