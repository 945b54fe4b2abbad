using System;
using System.Collections.Generic;
using System.IO;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster.Store;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Agent.Store;

/// <summary>The files of an event store. While it is open, no other agent can use the directory.</summary>
internal sealed class StoreDirectory : IStoreDirectory, IDisposable
{
    public const string LockFile = "lock";

    private const uint DirectoryMode = 0x1C0; // rwx------
    private const uint FileMode = 0x180; // rw-------
    private const int OpenCountMax = 3;

    // Longer than a stopping agent waits for its handlers and its disk, and shorter than systemd waits for a start.
    private const int StopMillisecondsMax = 3 * Limits.StoredHandlerEndMillisecondsMax;
    private const int LockPollMilliseconds = 10;

    // An agent that was killed keeps its lock until the kernel has ended all its threads.
    private const int KillMillisecondsMax = 1000;

    private readonly string _path;
    private int _lock = -1;

    // The active file, the file next to it and the journal of the work queue stay open.
    private readonly List<OpenFile> _open = [];

    /// <exception cref="SerfException">The directory cannot be created, or another agent uses it.</exception>
    public StoreDirectory(string path)
    {
        _path = path;
        if (Lock() is not 0 and int error)
        {
            throw new SerfException(error == Libc.ErrorTryAgain
                ? $"{path} is in use by another agent"
                : ConfigFile.IsDirectory(path) ? Error("open", LockFile, error)!
                : Error("create", "", error)!);
        }
    }

    public bool IsFull { get; private set; }

    /// <summary>
    /// Runs on the store thread after somebody has deleted the directory or its files, and the file with this
    /// path was written again.
    /// </summary>
    public Action<string>? Restored { get; set; }

    /// <summary>Opens a default store, and creates the directories above it.</summary>
    /// <param name="path">Empty if there is no place for one.</param>
    /// <exception cref="SerfException">The directory cannot be used.</exception>
    public static StoreDirectory OpenDefault(string path)
    {
        if (RefusalOfPlace(path) is { } reason)
        {
            throw new SerfException(reason);
        }

        for (int end = path.IndexOf('/', 1); end > 0; end = path.IndexOf('/', end + 1))
        {
            if (!ConfigFile.IsDirectory(path[..end])
                && Libc.MakeDirectory(path[..end], DirectoryMode) is not (0 or Libc.ErrorExists) and int error)
            {
                throw new SerfException($"create {path}: {Errno.Text(error)}");
            }
        }

        AwaitEndingAgent(path);
        return new StoreDirectory(path);
    }

    /// <param name="path">Empty if there is no place for a default store.</param>
    /// <returns>Why this user cannot have that default store, or null. It creates nothing.</returns>
    public static string? ProbeDefault(string path)
    {
        if (RefusalOfPlace(path) is { } reason)
        {
            return reason;
        }

        string existing = path;
        while (Libc.CheckAccess(existing) == Libc.ErrorNotFound && Path.GetDirectoryName(existing) is { } parent)
        {
            existing = parent;
        }

        // With the dot, a file in place of a directory is an error too.
        int error = Libc.CheckAccess(existing + "/.", Libc.AccessDirectory);
        return error == 0 ? null : $"create {path}: {Errno.Text(error)}";
    }

    /// <summary>Waits briefly for an agent that was killed, or that has left and is about to stop.</summary>
    public static void AwaitEndingAgent(string path)
    {
        for (long end = Environment.TickCount64 + KillMillisecondsMax; IsInUse(path) && Environment.TickCount64 < end;)
        {
            Thread.Sleep(LockPollMilliseconds);
        }
    }

    /// <summary>Whether an agent holds this event store, or a failing lock cannot rule that out.</summary>
    public static bool IsInUse(string path)
    {
        // NFS gives an exclusive lock only for a file that is open for writing.
        string file = Path.Join(path, LockFile);
        int descriptor = Libc.OpenFile(file, Libc.OpenReadWrite);
        descriptor = descriptor >= 0 ? descriptor : Libc.OpenFile(file, Libc.OpenReadOnly);
        bool isLocked = descriptor >= 0 && Libc.Lock(descriptor) != 0;
        Close(ref descriptor);
        return isLocked;
    }

    /// <returns>Why the directory cannot be created, or null. Permissions depend on the user, so they pass.</returns>
    public static string? Probe(string path)
    {
        // With the dot, a file in place of a directory is an error too.
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        string needed = Libc.TryStat(full, followsLinks: false, out _) ? full : Path.GetDirectoryName(full) ?? full;
        int error = Libc.CheckAccess(needed + "/.");
        return error is 0 or Libc.ErrorAccess ? null : $"create {path}: {Errno.Text(error)}";
    }

    /// <summary>Waits for a limited time while an agent has the directory after <see cref="AnnounceStop"/>.</summary>
    public static void AwaitStoppingAgent(string path, Action<string> reportWait)
    {
        if (path.Length == 0 || !HasStoppingAgent(path))
        {
            return;
        }

        reportWait($"Waiting for the previous agent to finish its handlers and release {path}...");
        long end = Environment.TickCount64 + StopMillisecondsMax;
        while (HasStoppingAgent(path) && Environment.TickCount64 < end)
        {
            Thread.Sleep(LockPollMilliseconds);
        }
    }

    /// <summary>Makes the lock a shared one, which still keeps other agents out, but tells them to wait.</summary>
    public void AnnounceStop() => _ = Libc.LockShared(_lock);

    /// <summary>Overwrites the start of the lock file. Only the first write needs disk space.</summary>
    public void WriteLockFile(ReadOnlySpan<byte> content) => _ = Libc.WriteAt(_lock, 0, content);

    public string PathOf(string file) => Path.Join(_path, file);

    public IReadOnlyList<StoreFile> List()
    {
        List<string> names = [];
        _ = Libc.ListDirectory(_path, names);
        List<StoreFile> files = [];
        foreach (string name in names)
        {
            if (name != LockFile && Libc.TryStat(PathOf(name), out FileStat stat) && stat.IsRegular)
            {
                files.Add(new StoreFile(name, stat.Size));
            }
        }

        return files;
    }

    public string? Append(string file, ReadOnlySpan<byte> bytes)
    {
        int error = RecordRoom(Open(file, out int descriptor));
        if (error != 0)
        {
            return Error("open", file, error);
        }

        error = RecordRoom(Libc.WriteAll(descriptor, bytes, out long written));
        if (error != 0 && written > 0 && Libc.TryStat(descriptor, out FileStat stat))
        {
            // The write was partial. Truncating needs no disk space.
            _ = Libc.CutFile(descriptor, stat.Size - written);
        }

        return Error("write", file, error);
    }

    public string? Read(string file, long offset, int size, ByteBuffer output)
    {
        OpenFile? open = _open.Find(one => one.Name == file);
        int descriptor = open?.Descriptor ?? Libc.OpenFile(PathOf(file), Libc.OpenReadOnly);
        if (descriptor < 0)
        {
            return Error("open", file, -descriptor);
        }

        int error = Libc.ReadAt(descriptor, offset, output.GetSpan(size)[..size], out int count);
        output.Advance(count);
        if (open is null)
        {
            _ = Libc.CloseDescriptor(descriptor);
        }

        return Error("read", file, error);
    }

    public string? Replace(string file, ReadOnlySpan<byte> content)
    {
        Close(file);
        int error = RecordRoom(AtomicFile.WriteOrErrno(PathOf(file), content));
        return AtomicFile.Error(PathOf(file), error);
    }

    public string? ReplaceInPieces(string file, IEnumerable<ReadOnlyMemory<byte>> pieces)
    {
        Close(file);
        int error = RecordRoom(AtomicFile.WriteOrErrno(PathOf(file), [], pieces));
        return AtomicFile.Error(PathOf(file), error);
    }

    public string? Truncate(string file, long size)
    {
        int error = Open(file, out int descriptor);
        return Error("truncate", file, error != 0 ? error : Libc.CutFile(descriptor, size));
    }

    public string? Move(string file, string newName)
    {
        Close(file);
        Close(newName);
        return Error("rename", file, Libc.MoveFile(PathOf(file), PathOf(newName)));
    }

    public void Remove(string file)
    {
        Close(file);
        Libc.RemoveFile(PathOf(file));
    }

    public void Allocate(string file, int size)
    {
        int descriptor = Libc.OpenFile(PathOf(file), Libc.OpenReadWrite | Libc.OpenCreate, FileMode);

        // After a failure, the file may own the last free blocks.
        if (descriptor >= 0 && Libc.AllocateFile(descriptor, size) != 0)
        {
            Libc.RemoveFile(PathOf(file));
        }

        Close(ref descriptor);
    }

    public string? Sync(string file)
    {
        int error = Open(file, out int descriptor);
        return Error("sync", file, error != 0 ? error : Libc.SyncFile(descriptor));
    }

    public void Dispose()
    {
        while (_open.Count > 0)
        {
            _ = Restore(_open[0]);
            Close(_open[0].Name);
        }

        Close(ref _lock);
    }

    private static string? RefusalOfPlace(string path)
    {
        if (path.Length == 0)
        {
            return "the user has no home directory";
        }

        // Its owner could put events there for this user's handlers.
        return DefaultStore.IsForeign(path) ? $"{path} belongs to another user" : null;
    }

    /// <summary>Whether an agent holds this event store after <see cref="AnnounceStop"/>.</summary>
    public static bool HasStoppingAgent(string path)
    {
        int descriptor = Libc.OpenFile(Path.Join(path, LockFile), Libc.OpenReadWrite);
        bool isShared = descriptor >= 0
            && Libc.Lock(descriptor) == Libc.ErrorTryAgain
            && Libc.LockShared(descriptor) == 0;
        Close(ref descriptor);
        return isShared;
    }

    private static void Close(ref int descriptor)
    {
        if (descriptor >= 0)
        {
            _ = Libc.CloseDescriptor(descriptor);
        }

        descriptor = -1;
    }

    private void Close(string file)
    {
        if (_open.Find(one => one.Name == file) is { } open)
        {
            _open.Remove(open);
            _ = Libc.CloseDescriptor(open.Descriptor);
        }
    }

    private int Open(string file, out int descriptor)
    {
        descriptor = -1;
        if (_open.Find(one => one.Name == file) is { } open)
        {
            int error = Restore(open);
            if (error != 0)
            {
                return error;
            }
        }

        descriptor = _open.Find(one => one.Name == file)?.Descriptor ?? -1;
        return descriptor >= 0 ? 0 : OpenNew(file, out descriptor);
    }

    private int OpenNew(string file, out int descriptor)
    {
        string path = PathOf(file);
        bool isNew = !Libc.TryStat(path, out _);
        descriptor = Libc.OpenFile(path, Libc.OpenReadWrite | Libc.OpenAppend | Libc.OpenCreate, FileMode);
        if (descriptor < 0)
        {
            return -descriptor;
        }

        if (_open.Count >= OpenCountMax)
        {
            Close(_open[0].Name);
        }

        _open.Add(new OpenFile(file, descriptor));
        if (isNew)
        {
            Libc.SyncDirectoryOf(path);
        }

        return 0;
    }

    // Recreates a deleted file. Its content is available as long as it is open.
    private int Restore(OpenFile open)
    {
        if (!Libc.IsDeleted(open.Descriptor) || !Libc.TryStat(open.Descriptor, out FileStat stat))
        {
            return 0;
        }

        using ByteBuffer content = new();
        int size = (int)Math.Min(stat.Size, Limits.StoreFileSizeMax);
        int error = Libc.ReadAt(open.Descriptor, 0, content.GetSpan(size)[..size], out int count);
        content.Advance(count);
        error = error != 0 ? error : Lock();
        string path = PathOf(open.Name);
        if (error != 0)
        {
            return error;
        }

        error = AtomicFile.WriteOrErrno(path, content.Written);
        if (error != 0)
        {
            return error;
        }

        Close(open.Name);
        Restored?.Invoke(path);
        return 0;
    }

    private int Lock()
    {
        int error = Libc.MakeDirectory(_path, DirectoryMode);
        if (error is not 0 and not Libc.ErrorExists)
        {
            return error;
        }

        int descriptor = Libc.OpenFile(PathOf(LockFile), Libc.OpenReadWrite | Libc.OpenCreate, FileMode);
        if (descriptor < 0)
        {
            return -descriptor;
        }

        // The lock of a file that is still there belongs to this agent already.
        bool isOurs = Libc.TryStat(_lock, out FileStat own) && own.LinkCount > 0;
        error = isOurs ? 0 : Libc.Lock(descriptor);
        if (error == 0 && !isOurs)
        {
            (_lock, descriptor) = (descriptor, _lock);
        }

        Close(ref descriptor);
        return error;
    }

    private int RecordRoom(int error)
    {
        IsFull = error is Libc.ErrorNoSpace or Libc.ErrorQuota;
        return error;
    }

    private string? Error(string action, string file, int error) =>
        error == 0 ? null : $"{action} {PathOf(file)}: {Errno.Text(error)}";

    private sealed record OpenFile(string Name, int Descriptor);
}
