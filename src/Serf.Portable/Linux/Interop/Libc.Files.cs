using System;
using System.IO;
using Serf.Linux.Portable;
using Serf.Linux.Runtime;
using Serf.Platform;

namespace Serf.Linux.Interop;

// Files. A result is 0 or the error number, unless it says otherwise.
internal static partial class Libc
{
    public const int ErrorNotFound = SystemError.NotFound;

    /// <summary>No read returns this, because all of them wait.</summary>
    public const int ErrorTryAgain = -1;

    public const int OpenReadOnly = 0;
    public const int OpenWriteOnly = 1;
    public const int OpenReadWrite = 2;
    public const int OpenCreate = 0x40;
    public const int OpenExclusive = 0x80;
    public const int OpenNonBlocking = 0x800;

    public const uint AccessRun = 1;

    // On Windows, a directory is private, so that nothing warns of the mode of a file.
    private const int FileModeOfWindows = 0b110_100_100;
    private const int DirectoryModeOfWindows = 0b111_000_000;
    private const int KindRegular = 0x8000;
    private const int KindDirectory = 0x4000;

    public static int ErrorExists => SystemError.Exists;

    /// <summary>Whether the permissions of a file say who may read it.</summary>
    public static bool HasModes => !OperatingSystem.IsWindows();

    /// <summary>Opens a file to read it, or with <see cref="OpenExclusive"/> creates it.</summary>
    /// <returns>The descriptor, or the negated error number.</returns>
    public static int OpenFile(string path, int flags, uint mode = 0)
    {
        if (path.Length == 0)
        {
            return -ErrorNotFound;
        }

        bool isNew = (flags & OpenExclusive) != 0;
        if (!isNew && TryStat(path, out FileStat stat) && !stat.IsRegular)
        {
            // The runtime opens no directory, and would wait for the writer of a pipe.
            if ((flags & OpenNonBlocking) != 0)
            {
                return OpenFiles.Add(new(Stream.Null, path));
            }

            if (stat.IsDirectory)
            {
                return -SystemError.IsDirectory;
            }
        }

        FileStreamOptions options = new()
        {
            Mode = isNew ? FileMode.CreateNew : FileMode.Open,
            Access = isNew ? FileAccess.ReadWrite : FileAccess.Read,
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (isNew && !OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = (UnixFileMode)mode;
        }

        int descriptor = -1;
        int error = Try(() => descriptor = OpenFiles.Add(new(new FileStream(path, options), path) { IsOwn = true }));
        return error == 0 ? descriptor : -error;
    }

    /// <summary>Only Linux has such files.</summary>
    public static int MakeMemoryFile() => -ErrorNotFound;

    public static int CloseDescriptor(int descriptor) =>
        OpenFiles.Remove(descriptor) is { IsOwn: true } file ? Try(file.Stream.Dispose) : 0;

    /// <param name="count">0 at the end, and after an error.</param>
    public static int Read(int descriptor, Span<byte> buffer, out int count)
    {
        count = 0;
        return OpenFiles.Find(descriptor) switch
        {
            null => SystemError.BadDescriptor,
            { Reader: { } reader } => reader.Read(buffer, out count),
            { } file => SystemError.Read(file.Stream, buffer, out count),
        };
    }

    /// <summary>Reads from an offset in a file until the span is full or the file ends.</summary>
    public static int ReadAt(int descriptor, long offset, Span<byte> destination, out int count)
    {
        count = 0;
        if (FileOf(descriptor) is not { } file)
        {
            return SystemError.BadDescriptor;
        }

        try
        {
            while (RandomAccess.Read(file.SafeFileHandle, destination[count..], offset + count) is > 0 and int size)
            {
                count += size;
            }

            return 0;
        }
        catch (Exception exception) when (SystemError.IsIn(exception))
        {
            return SystemError.Of(exception);
        }
    }

    /// <returns>Negative if the descriptor has no offset.</returns>
    public static long OffsetOf(int descriptor) => FileOf(descriptor)?.Position ?? -1;

    /// <summary>As on Linux, a pipe without a reader raises a signal.</summary>
    /// <param name="written">0 after an error.</param>
    public static int WriteAll(int descriptor, ReadOnlySpan<byte> bytes, out long written)
    {
        int error = Write(descriptor, bytes);
        if (SystemError.IsBrokenPipe(error))
        {
            CommandSignals.RaiseBrokenPipe();
        }

        written = error == 0 ? bytes.Length : 0;
        return error;
    }

    public static int SyncFile(int descriptor) => Try(() => FileOf(descriptor)?.Flush(flushToDisk: true));

    /// <summary>The runtime opens no directory, so this is left to the file system.</summary>
    public static void SyncDirectoryOf(string _)
    {
    }

    public static void RemoveFile(string path) => _ = Try(() => File.Delete(path));

    public static void SetMode(int descriptor, uint mode) => _ = Try(() =>
    {
        if (!OperatingSystem.IsWindows() && FileOf(descriptor) is { } file)
        {
            File.SetUnixFileMode(file.SafeFileHandle, (UnixFileMode)mode);
        }
    });

    /// <param name="mode"><see cref="AccessRun"/>, or 0 to find out whether the path exists.</param>
    public static int CheckAccess(string path, uint mode = 0)
    {
        if (!Path.Exists(path))
        {
            return ErrorNotFound;
        }

        return mode == 0 || SearchPath.IsProgram(path) ? 0 : SystemError.Denied;
    }

    /// <returns>The final target of a link. The path itself if there is no link or no target.</returns>
    public static string TargetOf(string path)
    {
        string? target = null;
        _ = Try(() => target = new FileInfo(path).ResolveLinkTarget(returnFinalTarget: true)?.FullName);
        return Path.Exists(target) ? target : path;
    }

    public static bool TryStat(string path, out FileStat stat)
    {
        FileStat found = default;
        bool exists = Path.Exists(path) && Try(() => found = StatOf(path)) == 0;
        stat = found;
        return exists;
    }

    /// <summary>Of anything but a regular file, nothing is known.</summary>
    public static bool TryStat(int descriptor, out FileStat stat)
    {
        FileStat found = default;
        bool isOpen = OpenFiles.Find(descriptor) is { } file && Try(() => found = StatOf(file)) == 0;
        stat = found;
        return isOpen;
    }

    private static FileStream? FileOf(int descriptor) =>
        OpenFiles.Find(descriptor) is { Reader: null, Stream: FileStream { CanSeek: true } file } ? file : null;

    private static int Write(int descriptor, ReadOnlySpan<byte> bytes)
    {
        if (OperatingSystem.IsWindows()
            && descriptor is DescriptorStream.StandardOutput or DescriptorStream.StandardError)
        {
            return Kernel32.WriteAll(descriptor, bytes);
        }

        if (OpenFiles.Find(descriptor) is not { } file)
        {
            return SystemError.BadDescriptor;
        }

        try
        {
            file.Stream.Write(bytes);
            return 0;
        }
        catch (Exception exception) when (SystemError.IsIn(exception))
        {
            return SystemError.Of(exception);
        }
    }

    // The runtime shows no inode. The full path tells a directory from its parent, which is all that is needed.
    private static FileStat StatOf(string path)
    {
        FileInfo file = new(TargetOf(path));
        ulong identity = (uint)file.FullName.GetHashCode(StringComparison.Ordinal);
        if (Directory.Exists(path))
        {
            int permissions = OperatingSystem.IsWindows() ? DirectoryModeOfWindows : (int)File.GetUnixFileMode(path);
            return new(0, identity, 0, (ushort)(KindDirectory | permissions), 0, 0, 1);
        }

        long size = file.LinkTarget is null ? file.Length : 0;
        int mode = OperatingSystem.IsWindows() ? FileModeOfWindows : (int)File.GetUnixFileMode(path);
        return IsRegular(path, size) ? new(0, identity, size, (ushort)(KindRegular | mode), 0, 0, 1) : default;
    }

    private static FileStat StatOf(OpenFile open)
    {
        if (open is not { Reader: null, Stream: FileStream { CanSeek: true } file }
            || !IsRegular(open.Path, file.Length))
        {
            return default;
        }

        int mode = OperatingSystem.IsWindows() ? FileModeOfWindows : (int)File.GetUnixFileMode(file.SafeFileHandle);
        return new(0, 0, file.Length, (ushort)(KindRegular | mode), 0, 0, 1)
        {
            ChangedAt = new DateTimeOffset(File.GetLastWriteTimeUtc(file.SafeFileHandle)).ToUnixTimeMilliseconds(),
        };
    }

    // To the runtime, a device or a pipe is an empty file.
    private static bool IsRegular(string path, long size) =>
        size > 0 || OperatingSystem.IsWindows() || Shell.Run("test -f \"$1\"", path) is not null;

    private static int Try(Action call)
    {
        try
        {
            call();
            return 0;
        }
        catch (Exception exception) when (SystemError.IsIn(exception))
        {
            return SystemError.Of(exception);
        }
    }
}
