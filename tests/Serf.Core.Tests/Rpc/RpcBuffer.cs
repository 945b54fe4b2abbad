using System;
using System.Text;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Codec;

namespace Serf.Core.Tests.Rpc;

/// <summary>Writes values one after another, in the modern forms of MessagePack.</summary>
internal sealed class RpcBuffer : IDisposable
{
    // Bytes of the longest number. The head of a text or list is shorter.
    private const int HeadSizeMax = 9;

    private readonly ByteBuffer _bytes = new();

    public ReadOnlySpan<byte> Written => _bytes.Written;

    public void Clear() => _bytes.Clear();

    public void Dispose() => _bytes.Dispose();

    public void Record<TRecord>(in TRecord record)
        where TRecord : struct, IRecord, allows ref struct
    {
        int size = FieldWriter.Write(record, MsgpackWriter.Measuring(modern: true)).Written;
        FieldWriter.Write(record, new MsgpackWriter(_bytes.GetSpan(size), modern: true));
        _bytes.Advance(size);
    }

    /// <summary>Copies a value that is encoded already.</summary>
    public void Encoded(ReadOnlySpan<byte> value) => _bytes.Write(value);

    public void Map(int count)
    {
        MsgpackWriter writer = Reserve(0);
        writer.WriteMapHeader(count);
        _bytes.Advance(writer.Written);
    }

    public void Array(int count)
    {
        MsgpackWriter writer = Reserve(0);
        writer.WriteArrayHeader(count);
        _bytes.Advance(writer.Written);
    }

    public void Bool(bool value)
    {
        MsgpackWriter writer = Reserve(0);
        writer.WriteBool(value);
        _bytes.Advance(writer.Written);
    }

    public void Unsigned(ulong value)
    {
        MsgpackWriter writer = Reserve(0);
        writer.WriteUnsigned(value);
        _bytes.Advance(writer.Written);
    }

    public void Signed(long value)
    {
        MsgpackWriter writer = Reserve(0);
        writer.WriteSigned(value);
        _bytes.Advance(writer.Written);
    }

    public void Text(ReadOnlySpan<byte> utf8)
    {
        MsgpackWriter writer = Reserve(utf8.Length);
        writer.WriteText(utf8);
        _bytes.Advance(writer.Written);
    }

    public void Text(string text)
    {
        if (text.Length > 512 || ByteText.HoldsBytes(text))
        {
            Text(ByteText.ToBytes(text));
            return;
        }

        Span<byte> utf8 = stackalloc byte[3 * 512];
        Text(utf8[..Encoding.UTF8.GetBytes(text, utf8)]);
    }

    /// <summary>Null becomes nil; an empty array stays empty.</summary>
    public void Bytes(byte[]? bytes)
    {
        MsgpackWriter writer = Reserve(bytes is null ? 0 : bytes.Length);
        writer.WriteBytes(bytes);
        _bytes.Advance(writer.Written);
    }

    private MsgpackWriter Reserve(int size) => new(_bytes.GetSpan(size + HeadSizeMax), modern: true);
}
