using System;
using System.IO;
using Microsoft.Win32.SafeHandles;
using Serf.Native.Node;

namespace Serf.Native.Embedded;

/// <summary>The files of one node. Only their owner can read them, and a lock keeps other nodes out.</summary>
internal sealed class DataDirectory : INodeDirectory, IDisposable
{
    /// <summary>The limits of the core keep all files smaller.</summary>
    private const int SizeMax = 512 << 20;

    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly string _path;
    private readonly FileStream _lock;

    /// <exception cref="IOException">The directory cannot be created, or another node uses it.</exception>
    public DataDirectory(string path)
    {
        _path = (OperatingSystem.IsWindows()
            ? Directory.CreateDirectory(path)
            : Directory.CreateDirectory(path, OwnerOnly | UnixFileMode.UserExecute)).FullName;
        _lock = Create(PathOf("lock"), FileMode.OpenOrCreate, FileShare.None);
    }

    // On other Unix systems, only a write can report that its bytes have not reached the disk.
    private static FileOptions Synced => OperatingSystem.IsLinux() ? FileOptions.None : FileOptions.WriteThrough;

    public string PathOf(string name) => Path.Join(_path, name);

    public byte[]? Read(string name) => SizeOf(name) switch
    {
        < 0 => null,
        > SizeMax and long size => throw new IOException($"'{name}' has {size} bytes, and the limit is {SizeMax}"),
        _ => File.ReadAllBytes(PathOf(name)),
    };

    public long SizeOf(string name) => new FileInfo(PathOf(name)) is { Exists: true } file ? file.Length : -1;

    public void Append(string name, ReadOnlySpan<byte> bytes, bool syncs)
    {
        using SafeFileHandle file = File.OpenHandle(
            PathOf(name), FileMode.Open, FileAccess.Write, FileShare.ReadWrite, syncs ? Synced : FileOptions.None);
        long size = RandomAccess.GetLength(file);
        try
        {
            RandomAccess.Write(file, bytes, size);
        }
        catch (IOException)
        {
            // Removes the incomplete record, which needs no space on the disk.
            RandomAccess.SetLength(file, size);
            throw;
        }

        if (syncs)
        {
            Sync(file, PathOf(name));
        }
    }

    public void Replace(string name, ReadOnlySpan<byte> content)
    {
        string fresh = PathOf(name + ".new");
        try
        {
            File.Delete(fresh);
            using (FileStream file = Create(fresh, FileMode.CreateNew, FileShare.ReadWrite))
            {
                file.Write(content);
                Sync(file.SafeFileHandle, fresh);
            }

            File.Move(fresh, PathOf(name), overwrite: true);
        }
        catch (IOException)
        {
            File.Delete(fresh);
            throw;
        }

        if (OperatingSystem.IsLinux())
        {
            LinuxCalls.SyncDirectory(_path);
        }
        else
        {
            // .NET cannot sync a directory. On journaling file systems, a sync of the renamed file commits its name.
            Append(name, [], syncs: true);
        }
    }

    public void Dispose() => _lock.Dispose();

    private static void Sync(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsLinux())
        {
            LinuxCalls.Sync(file, path);
        }
        else
        {
            RandomAccess.FlushToDisk(file);
        }
    }

    private static FileStream Create(string path, FileMode mode, FileShare share)
    {
        FileStreamOptions options = new()
        {
            Mode = mode,
            Access = FileAccess.Write,
            Share = share,
            BufferSize = 0,
            Options = Synced,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = OwnerOnly;
        }

        return new FileStream(path, options);
    }
}
