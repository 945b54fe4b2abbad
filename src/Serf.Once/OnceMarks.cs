using System;
using System.Collections.Generic;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>A stored list with one mark for each job (<c>docs/protocol/once.md#alarms</c>).</summary>
/// <param name="afterDamage">What the loss of the file means.</param>
internal sealed class OnceMarks(string fileName, string afterDamage)
{
    /// <summary>Bounds the file and a message, and is part of their formats: a reader takes no more.</summary>
    public const int CountMax = 128;

    private readonly List<OnceMark> _marks = [];
    private Action<byte[]>? _save;

    public FileFormat Format { get; } = new ChecksumFormat(version: 1, sizeMax: CountMax * 1024, afterDamage);

    /// <summary>The oldest first.</summary>
    public IReadOnlyList<OnceMark> All => _marks;

    /// <inheritdoc cref="OnceEnds.Open"/>
    public void Open(ResultFiles files) => _save = files.Open(fileName, Format, Load);

    public OnceMark? Find(string name) => _marks.Find(mark => mark.Name == name);

    /// <summary>In a full list, the oldest mark goes, which may be this one.</summary>
    public void Put(OnceMark mark)
    {
        _marks.RemoveAll(known => known.Name == mark.Name);
        _marks.Insert(_marks.FindLastIndex(known => known.At <= mark.At) + 1, mark);
        _marks.RemoveRange(0, Math.Max(_marks.Count - CountMax, 0));
        _save?.Invoke(Encode());
    }

    public void Remove(Predicate<OnceMark> matches)
    {
        if (_marks.RemoveAll(matches) > 0)
        {
            _save?.Invoke(Encode());
        }
    }

    public void Load(ReadOnlySpan<byte> body) => _marks.AddRange(new VarintReader(body).Items(OnceMark.Read, CountMax));

    public byte[] Encode()
    {
        using ByteBuffer output = new();
        _marks.ForEach(mark => mark.Write(output));
        return output.Written.ToArray();
    }
}
