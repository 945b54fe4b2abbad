using System;
using System.Collections.Generic;
using System.IO;
using System.Runtime.InteropServices;
using Serf.Linux.Portable;
using Serf.Primitives.Text;

namespace Serf.Linux.Interop;

// Files. Unlike the classes of the runtime, these calls return error numbers and accept names that are not
// UTF-8.
internal static unsafe partial class Libc
{
    /// <summary>Whether the permissions of a file say who may read it.</summary>
    public const bool HasModes = true;

    public const int ErrorNotPermitted = 1;
    public const int ErrorNotFound = 2;
    public const int ErrorNoProgram = 8;
    public const int ErrorAccess = 13;
    public const int ErrorBusy = 16;
    public const int ErrorExists = 17;
    public const int ErrorNoSpace = 28;
    public const int ErrorReadOnly = 30;
    public const int ErrorNotEmpty = 39;
    public const int ErrorQuota = 122;

    public const int OpenReadOnly = 0;
    public const int OpenWriteOnly = 1;
    public const int OpenCreate = 0x40;
    public const int OpenExclusive = 0x80;
    public const int OpenAppend = 0x400;

    private const uint CloseMemoryOnExec = 1;
    private const int AtWorkingDirectory = -100;
    private const int AtEmptyPath = 0x1000;
    private const int AtNoFollow = 0x100;
    private const int PathSizeMax = 4096;
    private const int LockAloneAtOnce = 2 | 4;
    private const int LockSharedAtOnce = 1 | 4;

    /// <summary>In the place of a user or group: leaves it as it is.</summary>
    public const uint KeepOwner = uint.MaxValue;

    public const uint AccessRun = 1;
    public const uint AccessWrite = 2;
    public const uint AccessRead = 4;

    /// <summary>To create files in a directory.</summary>
    public const uint AccessDirectory = AccessRun | AccessWrite;

    // struct dirent on 64-bit Linux: inode, offset, length, kind, name.
    private const int EntryNameOffset = 19;

    /// <returns>The descriptor, or the negated error number.</returns>
    public static int OpenFile(string path, int flags, uint mode = 0)
    {
        fixed (byte* name = PathBytes(path))
        {
            return name is null ? -ErrorInvalid : OpenFile(name, flags, mode);
        }
    }

    /// <param name="path">Ends with a NUL byte.</param>
    /// <inheritdoc cref="OpenFile(string, int, uint)"/>
    public static int OpenFile(byte* path, int flags, uint mode = 0)
    {
        int descriptor = OpenPath(path, flags | OpenCloseOnExec, mode);
        return descriptor >= 0 ? descriptor : -Marshal.GetLastPInvokeError();
    }

    /// <returns>The final target of a link. The path itself if there is no link or no target.</returns>
    public static string TargetOf(string path)
    {
        if (!TryStat(AtWorkingDirectory, path, AtNoFollow, out FileStat stat) || !stat.IsLink)
        {
            return path;
        }

        return RealPathOf(path) ?? path;
    }

    /// <returns>The absolute path without links; null if there is no such file.</returns>
    public static string? RealPathOf(string path)
    {
        byte* target = stackalloc byte[PathSizeMax];
        fixed (byte* name = PathBytes(path))
        {
            return RealPath(name, target) == null
                ? null
                : ByteText.FromBytes(MemoryMarshal.CreateReadOnlySpanFromNullTerminated(target));
        }
    }

    public static bool TryStat(string path, out FileStat stat) =>
        TryStat(AtWorkingDirectory, path, 0, out stat);

    public static bool TryStat(string path, bool followsLinks, out FileStat stat) =>
        TryStat(AtWorkingDirectory, path, followsLinks ? 0 : AtNoFollow, out stat);

    public static bool TryStat(int descriptor, out FileStat stat) =>
        TryStat(descriptor, "", AtEmptyPath, out stat);

    /// <summary>
    /// Whether an open file has no name any more. It does not ask for the file's times: from Linux 6.13 on, that
    /// makes the next write update the inode.
    /// </summary>
    public static bool IsDeleted(int descriptor)
    {
        const uint WantsLinkCount = 0x4;
        const int RecordSize = 256;
        const int LinkCountIndex = 4;
        uint* record = stackalloc uint[RecordSize / sizeof(uint)];
        byte noPath = 0;
        return GetSomeFacts(descriptor, &noPath, AtEmptyPath, WantsLinkCount, record) == 0
            && (record[0] & WantsLinkCount) != 0
                ? record[LinkCountIndex] == 0
                : TryStat(descriptor, out FileStat stat) && stat.LinkCount == 0;
    }

    /// <summary>Writes all bytes, with several calls if necessary.</summary>
    /// <param name="written">Bytes written, also before an error.</param>
    /// <returns>0, or the error number.</returns>
    public static int WriteAll(int descriptor, ReadOnlySpan<byte> bytes, out long written)
    {
        written = 0;
        while (!bytes.IsEmpty)
        {
            nint size;
            fixed (byte* start = bytes)
            {
                size = WriteDescriptor(descriptor, start, bytes.Length);
            }

            if (size < 0 && Marshal.GetLastPInvokeError() is int error and not ErrorInterrupted)
            {
                return error;
            }

            size = Math.Max(size, 0);
            written += size;
            bytes = bytes[(int)size..];
        }

        return 0;
    }

    /// <summary>Reads what is there now, from a file, a pipe or a device.</summary>
    /// <param name="count">0 at the end, and after an error.</param>
    /// <returns>0, or the error number.</returns>
    public static int Read(int descriptor, Span<byte> buffer, out int count)
    {
        int error;
        do
        {
            fixed (byte* start = buffer)
            {
                count = (int)ReadDescriptor(descriptor, start, buffer.Length);
            }

            error = count < 0 ? Marshal.GetLastPInvokeError() : 0;
        }
        while (error == ErrorInterrupted);
        count = Math.Max(count, 0);
        return error;
    }

    /// <summary>Reads from an offset in a file until the span is full or the file ends.</summary>
    /// <returns>0, or the error number.</returns>
    public static int ReadAt(int descriptor, long offset, Span<byte> destination, out int count)
    {
        count = 0;
        while (count < destination.Length)
        {
            nint size;
            fixed (byte* start = destination[count..])
            {
                size = ReadAt(descriptor, start, destination.Length - count, offset + count);
            }

            int error = size < 0 ? Marshal.GetLastPInvokeError() : 0;
            if (size == 0 || error is not 0 and not ErrorInterrupted)
            {
                return error;
            }

            count += (int)Math.Max(size, 0);
        }

        return 0;
    }

    /// <summary>Writes at an offset in a file, which is not at its end.</summary>
    /// <returns>0, or the error number.</returns>
    public static int WriteAt(int descriptor, long offset, ReadOnlySpan<byte> bytes)
    {
        fixed (byte* start = bytes)
        {
            nint size = WriteAt(descriptor, start, bytes.Length, offset);
            return size < 0 ? Marshal.GetLastPInvokeError() : size < bytes.Length ? ErrorNoSpace : 0;
        }
    }

    /// <summary>
    /// Creates an in-memory file that ends with its last descriptor, which no child inherits.
    /// </summary>
    /// <returns>The descriptor, or the negated error number.</returns>
    public static int MakeMemoryFile()
    {
        fixed (byte* name = "serf\0"u8)
        {
            int descriptor = MakeMemoryFile(name, CloseMemoryOnExec);
            return descriptor < 0 ? -Marshal.GetLastPInvokeError() : descriptor;
        }
    }

    /// <returns>0, or the error number.</returns>
    public static int MakeDirectory(string path, uint mode) => Call(&MakeDirectory, path, mode);

    /// <summary>Flushes a file to the disk, if the file system can do that.</summary>
    /// <returns>0, or the error number.</returns>
    public static int SyncFile(int descriptor)
    {
        int error = Outcome(SyncDescriptor(descriptor));
        return error is ErrorInvalid or ErrorNotSupported || IsCallMissing(error) ? 0 : error;
    }

    /// <summary>Starts to write a file to the disk, and does not wait. <see cref="SyncFile"/> reports errors.</summary>
    public static void BeginSync(int descriptor)
    {
        const uint StartsWrites = 2;
        _ = SyncRange(descriptor, offset: 0, size: 0, StartsWrites);
    }

    /// <summary>
    /// Flushes the names in the directory of a file to the disk. Otherwise a new or replaced file may be gone
    /// after a power failure. Errors are ignored.
    /// </summary>
    public static void SyncDirectoryOf(string path)
    {
        int directory = OpenFile(Path.GetDirectoryName(path) is { Length: > 0 } parent ? parent : ".", 0);
        if (directory >= 0)
        {
            _ = SyncFile(directory);
            _ = CloseDescriptor(directory);
        }
    }

    /// <returns>0, or the error number.</returns>
    public static int CutFile(int descriptor, long size) => Outcome(TruncateDescriptor(descriptor, size));

    /// <summary>Gives the file the disk space for this size, without making it longer.</summary>
    /// <returns>0, or the error number.</returns>
    public static int AllocateFile(int descriptor, long size)
    {
        const int KeepSize = 1;
        return Outcome(Allocate(descriptor, KeepSize, 0, size));
    }

    /// <returns>0, or the error number.</returns>
    public static int MoveFile(string from, string to)
    {
        fixed (byte* source = PathBytes(from), target = PathBytes(to))
        {
            return source is null || target is null ? ErrorInvalid : Outcome(Rename(source, target));
        }
    }

    public static void RemoveFile(string path)
    {
        fixed (byte* name = PathBytes(path))
        {
            _ = name is null ? 0 : Unlink(name);
        }
    }

    /// <summary>Removes a directory if it is empty.</summary>
    /// <returns>0, or the error number.</returns>
    public static int RemoveDirectory(string path)
    {
        fixed (byte* name = PathBytes(path))
        {
            return name is null ? ErrorInvalid : Outcome(RemoveDirectory(name));
        }
    }

    /// <returns>The bytes of a file system, and those that any user may still fill; null if unknown.</returns>
    public static (long Total, long Free)? DiskSpace(string path)
    {
        // struct statvfs: two block sizes, and then the numbers of all, free and available blocks.
        long* record = stackalloc long[32];
        fixed (byte* name = PathBytes(path))
        {
            return name is null || GetDiskSpace(name, record) != 0 || record[2] == 0
                ? null
                : (record[2] * record[1], record[4] * record[1]);
        }
    }

    /// <summary>Copies owner, group and permissions of another file, as far as this process may.</summary>
    public static void TakeOver(int descriptor, in FileStat stat)
    {
        if (ChangeOwner(descriptor, stat.User, stat.Group) != 0)
        {
            _ = ChangeOwner(descriptor, KeepOwner, stat.Group);
        }

        _ = ChangeMode(descriptor, stat.Permissions);
    }

    /// <summary>Sets the permissions of an open file, or of the file that a socket will have.</summary>
    public static void SetMode(int descriptor, uint mode) => _ = ChangeMode(descriptor, mode);

    /// <summary>Sets the permissions of the file with this path.</summary>
    /// <returns>0, or the error number.</returns>
    public static int SetMode(string path, uint mode) => Call(&ChangeMode, path, mode);

    /// <summary>Sets the group of a file, without following a link.</summary>
    /// <returns>0, or the error number.</returns>
    public static int SetGroup(string path, uint group) => Call(&ChangeGroup, path, group);

    /// <summary>Locks a file until it is closed.</summary>
    /// <returns>0, or the error number: <see cref="ErrorTryAgain"/> if it is locked already.</returns>
    public static int Lock(int descriptor) => Outcome(LockFile(descriptor, LockAloneAtOnce));

    /// <summary>Takes a shared lock, which replaces an exclusive one of this descriptor.</summary>
    /// <returns>0, or the error number: <see cref="ErrorTryAgain"/> if another has an exclusive lock.</returns>
    public static int LockShared(int descriptor) => Outcome(LockFile(descriptor, LockSharedAtOnce));

    /// <summary>Adds the names in a directory, in no order.</summary>
    /// <returns>0, or the error number.</returns>
    public static int ListDirectory(string path, List<string> names)
    {
        nint directory;
        fixed (byte* name = PathBytes(path))
        {
            directory = name is null ? 0 : OpenDirectory(name);
            if (directory == 0)
            {
                return name is null ? ErrorInvalid : Marshal.GetLastPInvokeError();
            }
        }

        byte* entry;
        while ((entry = ReadDirectory(directory)) != null)
        {
            string name = ByteText.FromBytes(
                MemoryMarshal.CreateReadOnlySpanFromNullTerminated(entry + EntryNameOffset));
            if (name is not ("." or ".."))
            {
                names.Add(name);
            }
        }

        // 0 at the end: the runtime clears the number before each call, and readdir sets it only for an
        // error.
        int error = Marshal.GetLastPInvokeError();
        _ = CloseDirectory(directory);
        return error;
    }

    public static bool IsTerminal(int descriptor) => IsATerminal(descriptor) == 1;

    private static int Outcome(int result) => result == 0 ? 0 : Marshal.GetLastPInvokeError();

    /// <summary>Checks what this process may do with a path.</summary>
    /// <param name="mode">0 to find out whether it exists.</param>
    /// <returns>0, or the error number.</returns>
    public static int CheckAccess(string path, uint mode = 0) => Call(&Access, path, mode);

    private static int Call(delegate*<byte*, uint, int> call, string path, uint mode)
    {
        fixed (byte* name = PathBytes(path))
        {
            return name is null ? ErrorInvalid : Outcome(call(name, mode));
        }
    }

    // Ends with a NUL byte. Empty if the path contains one, because the C library would use only the part
    // before it.
    private static byte[] PathBytes(string path) =>
        path.Contains('\0', StringComparison.Ordinal) ? [] : ByteText.ToBytes(path + "\0");

    // struct stat: on x86 the number of links is a long before the mode, on ARM an int after it.
    private static bool TryStat(int directory, string path, int flags, out FileStat stat)
    {
        const int RecordSize = 256;
        ulong* record = stackalloc ulong[RecordSize / sizeof(ulong)];
        stat = default;
        fixed (byte* name = PathBytes(path))
        {
            if (name is null || GetFacts(directory, name, record, flags) != 0)
            {
                return false;
            }
        }

        uint* half = (uint*)record;
        bool isArm = RuntimeInformation.ProcessArchitecture == Architecture.Arm64;
        uint* mode = half + (isArm ? 4 : 6);
        uint* user = half + (isArm ? 6 : 7);
        uint linkCount = isArm ? half[5] : (uint)record[2];
        stat = new(record[0], record[1], (long)record[6], (ushort)*mode, user[0], user[1], linkCount)
        {
            ChangedAt = ((long)record[11] * 1000) + ((long)record[12] / 1_000_000),
        };
        return true;
    }

    /// <summary>The owner of the files that this process creates.</summary>
    [LibraryImport("libc", EntryPoint = "geteuid")]
    public static partial uint OwnUser();

    /// <summary>Whether this process is root or a member of the group, and so may give its files to it.</summary>
    public static bool MayUseGroup(uint group)
    {
        uint[] groups = new uint[Math.Max(OwnGroups(0, null), 0)];
        fixed (uint* first = groups)
        {
            _ = OwnGroups(groups.Length, first);
        }

        return OwnUser() == 0 || OwnGroup() == group || groups.AsSpan().Contains(group);
    }

    [LibraryImport("libc", EntryPoint = "getegid")]
    public static partial uint OwnGroup();

    [LibraryImport("libc", EntryPoint = "getgroups")]
    private static partial int OwnGroups(int count, uint* groups);

    [LibraryImport("libc", EntryPoint = "pread", SetLastError = true)]
    private static partial nint ReadAt(int descriptor, byte* bytes, nint size, long offset);

    [LibraryImport("libc", EntryPoint = "pwrite", SetLastError = true)]
    private static partial nint WriteAt(int descriptor, byte* bytes, nint size, long offset);

    [LibraryImport("libc", EntryPoint = "memfd_create", SetLastError = true)]
    private static partial int MakeMemoryFile(byte* name, uint flags);

    [LibraryImport("libc", EntryPoint = "mkdir", SetLastError = true)]
    private static partial int MakeDirectory(byte* path, uint mode);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true)]
    private static partial int OpenPath(byte* path, int flags, uint mode);

    [LibraryImport("libc", EntryPoint = "fstatat", SetLastError = true)]
    private static partial int GetFacts(int directory, byte* path, ulong* record, int flags);

    [LibraryImport("libc", EntryPoint = "statx")]
    private static partial int GetSomeFacts(int directory, byte* path, int flags, uint mask, uint* record);

    [LibraryImport("libc", EntryPoint = "isatty")]
    private static partial int IsATerminal(int descriptor);

    [LibraryImport("libc", EntryPoint = "realpath")]
    private static partial byte* RealPath(byte* path, byte* target);

    [LibraryImport("libc", EntryPoint = "access", SetLastError = true)]
    private static partial int Access(byte* path, uint mode);

    /// <summary>Returns when all file systems have written their changes. It reports no error.</summary>
    [LibraryImport("libc", EntryPoint = "sync")]
    public static partial void SyncFileSystems();

    /// <summary>The same for the file system of one path, if that can be opened.</summary>
    public static void SyncFileSystemOf(string path)
    {
        int descriptor = OpenFile(path, OpenReadOnly | OpenNonBlocking);
        if (descriptor >= 0)
        {
            _ = SyncFileSystem(descriptor);
            Descriptors.Close(ref descriptor);
        }
    }

    [LibraryImport("libc", EntryPoint = "syncfs")]
    private static partial int SyncFileSystem(int descriptor);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int SyncDescriptor(int descriptor);

    [LibraryImport("libc", EntryPoint = "sync_file_range")]
    private static partial int SyncRange(int descriptor, long offset, long size, uint flags);

    [LibraryImport("libc", EntryPoint = "ftruncate", SetLastError = true)]
    private static partial int TruncateDescriptor(int descriptor, long size);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int Allocate(int descriptor, int mode, long offset, long size);

    [LibraryImport("libc", EntryPoint = "rename", SetLastError = true)]
    private static partial int Rename(byte* from, byte* to);

    [LibraryImport("libc", EntryPoint = "rmdir", SetLastError = true)]
    private static partial int RemoveDirectory(byte* path);

    [LibraryImport("libc", EntryPoint = "statvfs")]
    private static partial int GetDiskSpace(byte* path, long* record);

    [LibraryImport("libc", EntryPoint = "unlink")]
    private static partial int Unlink(byte* path);

    [LibraryImport("libc", EntryPoint = "fchown", SetLastError = true)]
    private static partial int ChangeOwner(int descriptor, uint user, uint group);

    private static int ChangeGroup(byte* path, uint group) => ChangeOwner(path, KeepOwner, group);

    [LibraryImport("libc", EntryPoint = "lchown", SetLastError = true)]
    private static partial int ChangeOwner(byte* path, uint user, uint group);

    [LibraryImport("libc", EntryPoint = "fchmod")]
    private static partial int ChangeMode(int descriptor, uint mode);

    [LibraryImport("libc", EntryPoint = "chmod", SetLastError = true)]
    private static partial int ChangeMode(byte* path, uint mode);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int LockFile(int descriptor, int operation);

    [LibraryImport("libc", EntryPoint = "opendir", SetLastError = true)]
    private static partial nint OpenDirectory(byte* path);

    [LibraryImport("libc", EntryPoint = "readdir", SetLastError = true)]
    private static partial byte* ReadDirectory(nint directory);

    [LibraryImport("libc", EntryPoint = "closedir")]
    private static partial int CloseDirectory(nint directory);
}
