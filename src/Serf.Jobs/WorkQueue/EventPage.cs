using System;
using Serf.Cluster;

namespace Serf.Jobs.WorkQueue;

/// <summary>Holds <see cref="PackedEvent"/>s of one template. Bytes that it has never change.</summary>
internal sealed class EventPage(EventTemplate template, int size)
{
    private readonly byte[] _bytes = new byte[size];
    private int _length;

    public EventTemplate Template => template;

    public int Size => _bytes.Length;

    public int Room => Size - _length;

    /// <summary>The bytes of the jobs that are in the table.</summary>
    public int UsedSize { get; set; }

    /// <summary>A job of the table or its template refers to it. Any other page is garbage, or about to be.</summary>
    public bool IsInUse => UsedSize > 0 || template.LastPage == this;

    /// <summary>Moving its jobs would free more than an eighth of it.</summary>
    public bool IsSparse => Size - UsedSize > Size / 8;

    public ReadOnlySpan<byte> Slice(int offset, int length) => _bytes.AsSpan(offset, length);

    public PackedEvent Append(EventId id, ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(_bytes.AsSpan(_length));
        PackedEvent packed = new(id, this, _length, bytes.Length);
        _length += bytes.Length;
        return packed;
    }
}
