using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Persistence;

/// <summary>
/// A <see cref="StateFile"/> that grows by synced appends, until its owner rewrites it. A crash may tear the last
/// append. That is no damage, because nobody has relied on it yet. Nothing is ever appended after a torn end.
/// </summary>
internal sealed class Journal(IStateDirectory directory, string name, JournalFormat format)
{
    private readonly StateFile _file = new(directory, name, format);

    /// <summary>False after a start and after a failed write, when the end of the file may be torn.</summary>
    public bool CanAppend { get; private set; }

    /// <inheritdoc cref="StateFile.Open"/>
    public FileContent Open(ILog log) => _file.Open(log);

    /// <inheritdoc cref="StateFile.Replace"/>
    public string? Rewrite(ReadOnlySpan<byte> body) => EndWrite(_file.Replace(body));

    /// <summary>Adds records to the body, and syncs them.</summary>
    /// <returns>Null, or the error.</returns>
    public string? Append(ReadOnlySpan<byte> records)
    {
        Invariant.Holds(CanAppend);
        return EndWrite(directory.AppendSynced(name, format.WrapAppended(records)));
    }

    private string? EndWrite(string? error)
    {
        CanAppend = error is null;
        return error;
    }
}

/// <summary>
/// The format of a <see cref="Journal"/>. An append is torn if the file ends in the middle of it, not counting sectors
/// that were never written. A rewrite cannot be torn.
/// </summary>
/// <inheritdoc cref="FileFormat" path="/param"/>
internal abstract class JournalFormat(int version, int sizeMax, string afterDamage)
    : FileFormat(version, sizeMax, afterDamage)
{
    private const int SectorSize = 512;

    /// <returns>The bytes for the end of the file.</returns>
    public abstract ReadOnlySpan<byte> WrapAppended(ReadOnlySpan<byte> records);

    /// <summary>
    /// The bytes from an offset on, without the sectors of zeros at the end. Some file systems store the new size of a
    /// file before its data.
    /// </summary>
    protected static ReadOnlySpan<byte> WrittenFrom(int offset, ReadOnlySpan<byte> file)
    {
        int last = file.LastIndexOfAnyExcept((byte)0);
        if (last < offset)
        {
            return default;
        }

        int sectorEnd = ((last / SectorSize) + 1) * SectorSize;
        return file[offset..Math.Min(sectorEnd, file.Length)];
    }
}
