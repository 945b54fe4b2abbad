using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Persistence;

/// <summary>
/// A file that is read once, and then replaced as a whole (<c>docs/protocol/event-store.md#state-files</c>). Calls wait
/// for the disk, and come from one thread at a time. These rules hold for a <see cref="Journal"/> too:
/// <list type="bullet">
/// <item>A file that is of a later version, or cannot be read, is an error. It is never overwritten.</item>
/// <item>Damage is reported, and the owner must assume the worst about what it has lost. The file stays in place
/// until the owner replaces it, so a crash cannot hide the damage. It is replaced only once a copy exists.</item>
/// </list>
/// </summary>
internal sealed class StateFile(IStateDirectory directory, string name, FileFormat format)
{
    /// <summary>Appended to the name of the copy. Only the last copy of each file is kept.</summary>
    public const string DamagedSuffix = ".damaged";

    private bool _isRead;

    // The damaged file, while it has no copy.
    private byte[]? _uncopied;

    public string Path => directory.PathOf(name);

    /// <summary>The report of damage.</summary>
    public string DamageText => $"{Path} is damaged. {format.AfterDamage}";

    /// <summary>Reads the file. If it is damaged, this logs that and makes the copy.</summary>
    /// <inheritdoc cref="Read" path="/exception"/>
    public FileContent Open(ILog log)
    {
        FileContent content = Read();
        if (content.IsDamaged)
        {
            string copy = CopyDamaged() is { } error ? $"It has no copy yet: {error}" : $"Copy: {Path}{DamagedSuffix}";
            log.Write(LogLevel.Err, $"serf: {DamageText}. {copy}");
        }

        return content;
    }

    /// <summary>Reads the file, and neither writes nor logs.</summary>
    /// <exception cref="SerfException">The file is of a later version, or cannot be read.</exception>
    public FileContent Read()
    {
        byte[]? file = directory.ReadAll(name, format.SizeMax + 1);
        if (file is null)
        {
            _isRead = true;
            return FileContent.Missing;
        }

        // The version comes first, because a later one may have other checksums and limits.
        int version = format.VersionOf(file);
        if (version > format.Version)
        {
            throw new SerfException(
                $"{Path} is from a later release, with format version {version}. "
                + "Upgrade Serf, or move the file away to go on without its content");
        }

        if (file.Length > format.SizeMax)
        {
            throw new SerfException(
                $"{Path} has more than {format.SizeMax} bytes. Move the file away to go on without its content");
        }

        FileContent content = format.Unwrap(file);
        _uncopied = content.IsDamaged ? file : null;
        _isRead = true;
        return content;
    }

    /// <summary>Replaces the file in one step, and syncs it.</summary>
    /// <returns>Null, or the error.</returns>
    public string? Replace(ReadOnlySpan<byte> body)
    {
        Invariant.Holds(_isRead);
        return CopyDamaged() ?? directory.Replace(name, format.Wrap(body));
    }

    private string? CopyDamaged()
    {
        if (_uncopied is null)
        {
            return null;
        }

        string? error = directory.Replace(name + DamagedSuffix, _uncopied);
        if (error is null)
        {
            _uncopied = null;
        }

        return error;
    }
}
