using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store;

/// <summary>
/// The files of a default store (<c>docs/protocol/event-store.md#the-default-store</c>). Nobody has asked for that
/// store, so its disk must not stop events. From the first write that fails until <see cref="Save"/> succeeds, all
/// changes stay in memory. The size limit of the store limits them.
/// </summary>
internal sealed class FallbackDirectory(IStoreDirectory disk, ILog log) : IStoreDirectory
{
    /// <summary>Tells the next agent that the files lack events. It is empty, so a full disk has room for it.</summary>
    public const string MarkerFile = "unsaved";

    // The files that differ from those on the disk. Null stands for a removed one.
    private readonly SortedDictionary<string, ByteBuffer?> _changed = new(StringComparer.Ordinal);
    private bool _isReported;
    private UnsavedProgress _progress;

    // What the disk has of that progress; null for nothing.
    private UnsavedProgress? _marked = UnsavedProgress.Find(disk);

    public IStoreDirectory Disk => disk;

    /// <summary>Why changes stay in memory; null if the disk has them all.</summary>
    public string? Error { get; private set; }

    /// <summary>An append or a sync fails if the disk does not take it.</summary>
    public bool IsStrict { get; set; }

    /// <summary>Replacing a file is put off, so that the start of the agent waits for no sync.</summary>
    public bool IsOpening { get; set; }

    /// <summary>No handler starts for later events, so they are no progress.</summary>
    public bool HasEnded { get; set; }

    public string PathOf(string file) => disk.PathOf(file);

    public IReadOnlyList<StoreFile> List() =>
    [
        .. disk.List().Where(file => !_changed.ContainsKey(file.Name)),
        .. _changed.Where(static one => one.Value is not null)
            .Select(static one => new StoreFile(one.Key, one.Value!.Length)),
    ];

    public string? Read(string file, long offset, int size, ByteBuffer output)
    {
        if (!_changed.TryGetValue(file, out ByteBuffer? content))
        {
            return disk.Read(file, offset, size, output);
        }

        if (content is null)
        {
            return $"open {PathOf(file)}: no such file or directory";
        }

        ReadOnlySpan<byte> rest = content.Written[(int)Math.Min(offset, content.Length)..];
        output.Write(rest[..Math.Min(size, rest.Length)]);
        return null;
    }

    public string? Append(string file, ReadOnlySpan<byte> bytes)
    {
        if (IsWritable() && IsDone(disk.Append(file, bytes)))
        {
            return null;
        }

        if (IsStrict)
        {
            return Error;
        }

        Load(file).Write(bytes);
        return null;
    }

    public string? Sync(string file)
    {
        if (IsWritable() && !IsDone(disk.Sync(file)))
        {
            // The disk may have lost what was written, so the file is written again later.
            _ = Load(file);
        }

        return IsStrict ? Error : null;
    }

    public string? Replace(string file, ReadOnlySpan<byte> content)
    {
        if (IsOpening || !IsWritable() || !IsDone(disk.Replace(file, content)))
        {
            ByteBuffer copy = new();
            copy.Write(content);
            _changed[file] = copy;
        }

        return null;
    }

    public string? Truncate(string file, long size)
    {
        if (!IsWritable() || !IsDone(disk.Truncate(file, size)))
        {
            ByteBuffer content = Load(file);
            content.Truncate((int)Math.Min(size, content.Length));
        }

        return null;
    }

    public string? Move(string file, string newName)
    {
        if (!IsWritable() || !IsDone(disk.Move(file, newName)))
        {
            _changed[newName] = Load(file);
            _changed[file] = null;
        }

        return null;
    }

    public void Remove(string file)
    {
        if (IsWritable())
        {
            disk.Remove(file);
            if (file == _marked?.File)
            {
                _marked = null;
            }

            return;
        }

        // The markers stay until Save has written all changes.
        if (file.StartsWith(MarkerFile, StringComparison.Ordinal))
        {
            return;
        }

        if (StoreSalvage.Find(disk, file) is null)
        {
            _changed.Remove(file);
        }
        else
        {
            _changed[file] = null;
        }
    }

    /// <summary>Tries to write the changes that are in memory.</summary>
    public void Save()
    {
        if (Error is null)
        {
            _ = IsWritable();
        }
        else if (WriteChanged() is null)
        {
            disk.Remove(MarkerFile);
            Unmark();
            Error = null;
        }
    }

    /// <summary>Call this before the events so far are delivered.</summary>
    public void Record(UnsavedProgress progress)
    {
        if (!HasEnded)
        {
            _progress = progress;
            Mark(progress);
        }
    }

    private void Mark(UnsavedProgress progress)
    {
        if (Error is null || _marked == progress)
        {
            return;
        }

        if ((_marked is { } marked ? disk.Move(marked.File, progress.File) : disk.Append(progress.File, [])) is null)
        {
            _marked = progress;
        }
        else
        {
            // Without a progress, the next agent skips too much rather than too little.
            Unmark();
        }
    }

    private void Unmark()
    {
        if (_marked is { } marked)
        {
            disk.Remove(marked.File);
            _marked = null;
        }
    }

    // What the start has put off is written before any other change.
    private bool IsWritable() => Error is null && (_changed.Count == 0 || IsDone(WriteChanged()));

    private string? WriteChanged()
    {
        // Removals come first, because they make room.
        foreach ((string file, ByteBuffer? content) in _changed.OrderBy(static one => one.Value is not null).ToList())
        {
            if (content is null)
            {
                disk.Remove(file);
            }
            else if (disk.Replace(file, content.Written) is { } error)
            {
                return error;
            }

            _changed.Remove(file);
        }

        return null;
    }

    private bool IsDone(string? error)
    {
        if (error is null)
        {
            return true;
        }

        Error = error;
        _ = disk.Append(MarkerFile, []);
        Mark(_marked ?? _progress);

        // A disk that is nearly full fails and recovers all the time.
        if (!_isReported)
        {
            _isReported = true;
            log.Write(
                LogLevel.Warn, $"serf: Event store: {error}. Events are kept only in memory until the disk takes them");
        }

        return false;
    }

    private ByteBuffer Load(string file)
    {
        bool isChanged = _changed.TryGetValue(file, out ByteBuffer? content);
        if (content is null)
        {
            content = new ByteBuffer();
            if (!isChanged && StoreSalvage.Find(disk, file) is { } found)
            {
                StoreSalvage.Read(disk, found, content);
            }

            _changed[file] = content;
        }

        return content;
    }
}
