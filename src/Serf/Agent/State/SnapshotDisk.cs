using System;
using System.IO;
using System.Runtime.InteropServices;
using Serf.Agent.Files;
using Serf.Cluster.Snapshot;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Agent.State;

/// <summary>
/// The file of a snapshot. Calls may block on the disk; <see cref="SnapshotFile"/> has the thread for them.
/// One thread at a time.
/// </summary>
/// <param name="path">No link.</param>
/// <param name="watcher">Called after each step of a replacement, where tests simulate a crash.</param>
internal sealed class SnapshotDisk(string path, int descriptor, FileStat stat, Action<string>? watcher)
    : IDisposable
{
    /// <summary>Suffix of the new file during a replacement, as in the original.</summary>
    public const string FreshSuffix = ".compact";

    private const uint ModeOfNew = 0x1A4; // rw-r--r--
    private const int ReadSize = 64 * 1024;

    private FileStat _stat = stat;
    private int _descriptor = descriptor;
    private long _size = stat.Size;
    private bool _isTorn;
    private bool _isCut;
    private bool _isDirectorySynced;

    /// <param name="path">The file is created if it does not exist.</param>
    /// <exception cref="SerfException"><c>open PATH: permission denied</c></exception>
    public static SnapshotDisk Open(string path, Action<string>? watcher = null)
    {
        int descriptor = Libc.OpenFile(
            path, Libc.OpenReadWrite | Libc.OpenAppend | Libc.OpenCreate, ModeOfNew);
        int error = descriptor < 0 ? -descriptor : 0;
        FileStat stat = default;
        if (error == 0 && !Libc.TryStat(descriptor, out stat))
        {
            error = Marshal.GetLastPInvokeError();
            _ = Libc.CloseDescriptor(descriptor);
        }

        if (error != 0)
        {
            throw new SerfException($"open {path}: {Errno.Text(error)}");
        }

        // A link stays, and its target is replaced.
        return new SnapshotDisk(Libc.TargetOf(path), descriptor, stat, watcher);
    }

    /// <summary>Checks whether <see cref="Open"/> can succeed, without creating a file.</summary>
    /// <returns>Null, or <c>open PATH: permission denied</c>.</returns>
    public static string? Probe(string path)
    {
        int descriptor = Libc.OpenFile(path, Libc.OpenReadWrite | Libc.OpenAppend);
        if (descriptor >= 0)
        {
            _ = Libc.CloseDescriptor(descriptor);
            return null;
        }

        int error = -descriptor;
        string directory = Path.GetDirectoryName(path) is { Length: > 0 } parent ? parent : ".";
        error = error == Libc.ErrorNotFound ? Libc.CheckAccess(directory, Libc.AccessDirectory) : error;
        return error == 0 ? null : $"open {path}: {Errno.Text(error)}";
    }

    /// <summary>Reads the whole file. Does not read a device, which may have no end.</summary>
    /// <exception cref="SerfException"><c>read PATH: input/output error</c></exception>
    public SnapshotState Read(SnapshotReader reader)
    {
        byte[] buffer = new byte[ReadSize];
        int error = 0;
        int size = _stat.IsRegular ? 1 : 0;
        while (error == 0 && size > 0)
        {
            error = Libc.Read(_descriptor, buffer, out size);
            reader.Read(buffer.AsSpan(0, size));
        }

        return error == 0 ? reader.Finish()
            : throw new SerfException($"read {path}: {Errno.Text(error)}");
    }

    /// <returns>
    /// Null, or the error. The file may then end in half a line; the next call begins a new one.
    /// </returns>
    public string? Append(ReadOnlySpan<byte> lines)
    {
        long before = _stat.IsRegular && Libc.TryStat(_descriptor, out FileStat now) ? now.Size : -1;
        _isCut |= before >= 0 && before < _size;
        int error = _isTorn ? Libc.WriteAll(_descriptor, "\n"u8, out _) : 0;
        _isTorn &= error != 0;
        long written = 0;
        error = error != 0 ? error : Libc.WriteAll(_descriptor, lines, out written);
        _size = Math.Max(before, 0);
        if (error == 0)
        {
            _size += written;
            return null;
        }

        // Removes the incomplete line, which needs no space on the disk. If that fails, the next call begins
        // a new line.
        _isTorn |= written > 0 && (before < 0 || Libc.CutFile(_descriptor, before) != 0);
        return $"write {path}: {Errno.Text(error)}";
    }

    /// <returns>Null, or the error.</returns>
    public string? Sync()
    {
        int error = _stat.IsRegular ? Libc.SyncFile(_descriptor) : 0;
        if (_stat.IsRegular && !_isDirectorySynced)
        {
            // The entry of a new file in its directory must reach the disk, too.
            _isDirectorySynced = true;
            Libc.SyncDirectoryOf(path);
        }

        return error == 0 ? null : $"sync {path}: {Errno.Text(error)}";
    }

    /// <summary>Whether the open file still has its name, and has not been truncated.</summary>
    public bool IsInPlace() =>
        !_stat.IsRegular || (IsNamed(out long size) && !_isCut && size >= _size);

    /// <summary>Replaces the content. The old one stays until the new one is complete.</summary>
    /// <returns>
    /// Null, or the error. The old content is then still there, unless the file had to be overwritten.
    /// </returns>
    public string? Replace(ReadOnlySpan<byte> content)
    {
        if (!_stat.IsRegular)
        {
            return Append(content);
        }

        int descriptor = AtomicFile.Replace(
            path, FreshSuffix, _stat, content, out string step, watcher);
        if (descriptor >= 0)
        {
            Adopt(descriptor);
            return null;
        }

        return -descriptor == Libc.ErrorBusy || (AtomicFile.IsIrreplaceable(-descriptor) && IsNamed(out _))
            ? Overwrite(content)
            : $"{step} {path}{FreshSuffix}: {Errno.Text(-descriptor)}";
    }

    public void Dispose()
    {
        if (_descriptor >= 0)
        {
            _ = Libc.CloseDescriptor(_descriptor);
            _descriptor = -1;
        }
    }

    private bool IsNamed(out long size)
    {
        bool isThere = Libc.TryStat(path, out FileStat found);
        size = found.Size;
        return isThere && found.Device == _stat.Device && found.Inode == _stat.Inode;
    }

    private void Adopt(int descriptor)
    {
        _ = Libc.CloseDescriptor(_descriptor);
        _descriptor = descriptor;
        _isTorn = false;
        _ = Libc.TryStat(descriptor, out _stat);
        _size = _stat.Size;
        _isCut = false;
    }

    // For a file that cannot be replaced. The rest of the old content is truncated last: until then the end
    // of the file still has the last events.
    private string? Overwrite(ReadOnlySpan<byte> content)
    {
        int error = AtomicFile.Overwrite(path, content);
        if (error == 0)
        {
            _isTorn = false;
            _isCut = false;
            _size = content.Length;
        }

        return error == 0 ? null : $"write {path}: {Errno.Text(error)}";
    }
}
