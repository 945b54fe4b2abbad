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
/// changes stay in memory, and in the <see cref="UnsavedLog"/>. The size limit of the store limits them.
/// </summary>
internal sealed class FallbackDirectory(IStoreDirectory disk, ILog log) : IStoreDirectory
{
    // The files that differ from those on the disk. Null stands for a removed one.
    private readonly SortedDictionary<string, ByteBuffer?> _changed = new(StringComparer.Ordinal);

    // Those whose change neither the disk nor the log has yet, with the number of bytes that are unchanged.
    private readonly SortedDictionary<string, int> _unlogged = new(StringComparer.Ordinal);
    private readonly UnsavedLog _unsaved = new(disk);
    private bool _isReported;
    private UnsavedProgress _progress;

    // The last agent has left no progress, so this one's would understate what has run.
    private bool _lacksProgress;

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

    /// <summary>Takes over the changes that the last agent could not save.</summary>
    public void Recover()
    {
        _unsaved.Replay(Rewrite, file => _changed[file] = null);
        _lacksProgress = _marked is null && StoreSalvage.Find(disk, UnsavedLog.File) is not null;
        _unsaved.Reserve();

        void Rewrite(string file, int offset, ReadOnlySpan<byte> bytes)
        {
            // A shorter file was removed or replaced later, and the disk has taken that change.
            ByteBuffer content = Load(file);
            if (offset <= content.Length)
            {
                content.Truncate(offset);
                content.Write(bytes);
            }
        }
    }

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

        ByteBuffer content = Load(file);
        content.Write(bytes);
        RecordChange(file, content.Length - bytes.Length);
        return null;
    }

    public string? Sync(string file)
    {
        if (IsWritable() && !IsDone(disk.Sync(file)))
        {
            // The disk may have lost what was written, so the file is written again later.
            _ = Load(file);
        }

        _unsaved.Sync();
        return IsStrict ? Error : null;
    }

    public string? Replace(string file, ReadOnlySpan<byte> content)
    {
        if (IsOpening || !IsWritable() || !IsDone(disk.Replace(file, content)))
        {
            ByteBuffer copy = new();
            copy.Write(content);
            _changed[file] = copy;
            RecordChange(file, 0);
            _unsaved.Sync();
        }

        return null;
    }

    public string? Truncate(string file, long size)
    {
        if (!IsWritable() || !IsDone(disk.Truncate(file, size)))
        {
            ByteBuffer content = Load(file);
            content.Truncate((int)Math.Min(size, content.Length));
            RecordChange(file, content.Length);
        }

        return null;
    }

    public string? Move(string file, string newName)
    {
        if (!IsWritable() || !IsDone(disk.Move(file, newName)))
        {
            _changed[newName] = Load(file);
            _changed[file] = null;
            RecordChange(newName, 0);
            RecordChange(file, 0);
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
        if (file.StartsWith(UnsavedLog.File, StringComparison.Ordinal))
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

        RecordChange(file, 0);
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
            _unsaved.End();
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
            Mark();
        }
    }

    private void Mark()
    {
        // The next agent need not refuse the events that the log has.
        UnsavedProgress progress = _marked ?? default;
        if (!_unsaved.IsWhole)
        {
            progress = new(Math.Max(progress.Time, _progress.Time), Math.Max(progress.End, _progress.End));
        }

        if (Error is null || _marked == progress || _lacksProgress)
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

    private void RecordChange(string file, int unchangedSize)
    {
        _unlogged[file] = Math.Min(unchangedSize, _unlogged.GetValueOrDefault(file, int.MaxValue));
        if (Error is not null)
        {
            LogChanges();
        }
    }

    private void LogChanges()
    {
        foreach ((string file, int unchangedSize) in _unlogged)
        {
            if (_changed.GetValueOrDefault(file) is { } content)
            {
                _unsaved.Write(file, unchangedSize, content.Written[unchangedSize..]);
            }
            else
            {
                _unsaved.Remove(file);
            }
        }

        _unlogged.Clear();
        Mark();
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
            _unlogged.Remove(file);
        }

        _lacksProgress = false;
        return null;
    }

    private bool IsDone(string? error)
    {
        if (error is null)
        {
            return true;
        }

        Error = error;
        _unsaved.Begin();
        LogChanges();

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

                // The log continues these bytes, so they must survive a power failure.
                _ = disk.Sync(file);
            }

            _changed[file] = content;
        }

        return content;
    }
}
