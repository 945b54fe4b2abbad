using System;
using System.Collections.Generic;
using Serf.Linux.Interop;
using Serf.Linux.Portable;

namespace Serf.Agent.Files;

/// <summary>Replaces files: keys, tags, snapshots and event store files.</summary>
internal static class AtomicFile
{
    private const uint ModeOfNew = 0x180; // rw-------

    /// <summary>
    /// Replaces the content in one step, so that readers find either the old or the new one, even after a
    /// crash. Only the owner can read a new file. An existing file keeps its mode and owner. A link stays,
    /// and its target is replaced. A device, a pipe or a file that cannot be replaced is written to directly.
    /// </summary>
    /// <param name="rest">Pieces that follow the content. They may be enumerated twice.</param>
    /// <returns>0, or the error number.</returns>
    public static int WriteOrErrno(
        string path, ReadOnlySpan<byte> content, IEnumerable<ReadOnlyMemory<byte>>? rest = null)
    {
        string target = Libc.TargetOf(path);
        bool exists = Libc.TryStat(target, out FileStat old);
        bool mustOverwrite = exists && !old.IsRegular;
        int error = 0;
        if (!mustOverwrite)
        {
            int descriptor = Replace(target, ".new", exists ? old : null, content, out _, rest: rest);
            error = Math.Max(-descriptor, 0);
            _ = error == 0 ? Libc.CloseDescriptor(descriptor) : 0;
            mustOverwrite = exists && (IsIrreplaceable(error) || error == Libc.ErrorExists);
        }

        return mustOverwrite ? Overwrite(target, content, rest) : error;
    }

    /// <returns>Null, or <c>open PATH: REASON</c>.</returns>
    public static string? Error(string path, int error) =>
        error == 0 ? null : $"open {path}: {Errno.Text(error)}";

    /// <summary>
    /// Writes a new file next to the old one, and renames it. After an error the old file is unchanged.
    /// </summary>
    /// <param name="suffix">Appended to the name of the new file until it is complete.</param>
    /// <param name="old">The file whose mode and owner are copied; null if there is none.</param>
    /// <param name="step">The last step attempted; after an error, the step that failed.</param>
    /// <param name="watcher">Called after each step, where tests simulate a crash.</param>
    /// <param name="rest">Pieces that follow the content.</param>
    /// <returns>The new file, open for appending, or the negated error number.</returns>
    internal static int Replace(
        string target, string suffix, FileStat? old, ReadOnlySpan<byte> content, out string step,
        Action<string>? watcher = null, IEnumerable<ReadOnlyMemory<byte>>? rest = null)
    {
        string fresh = target + suffix;
        step = "open";
        Libc.RemoveFile(fresh);
        int descriptor = Libc.OpenFile(
            fresh, Libc.OpenWriteOnly | Libc.OpenAppend | Libc.OpenCreate | Libc.OpenExclusive, ModeOfNew);
        if (descriptor < 0)
        {
            return descriptor;
        }

        watcher?.Invoke(step);
        if (old is { } stat)
        {
            Libc.TakeOver(descriptor, stat);
        }

        step = "write";
        int error = Write(descriptor, content, rest, out _);
        if (error == 0)
        {
            watcher?.Invoke(step);
            step = "sync";
            error = Libc.SyncFile(descriptor);
        }

        if (error == 0)
        {
            watcher?.Invoke(step);
            step = "rename";
            error = Libc.MoveFile(fresh, target);
        }

        if (error != 0)
        {
            _ = Libc.CloseDescriptor(descriptor);
            Libc.RemoveFile(fresh);
            return -error;
        }

        watcher?.Invoke(step);
        Libc.SyncDirectoryOf(target);
        return descriptor;
    }

    /// <summary>
    /// Whether only the content of a file can change, not the file: it is a mount point, as in containers, or
    /// the directory is protected.
    /// </summary>
    internal static bool IsIrreplaceable(int error) =>
        error is Libc.ErrorBusy or Libc.ErrorAccess or Libc.ErrorNotPermitted or Libc.ErrorReadOnly;

    /// <summary>Writes the content into the existing file. Does not wait for the reader of a pipe.</summary>
    internal static int Overwrite(
        string target, ReadOnlySpan<byte> content, IEnumerable<ReadOnlyMemory<byte>>? rest = null)
    {
        int descriptor = Libc.OpenFile(target, Libc.OpenWriteOnly | Libc.OpenNonBlocking);
        if (descriptor < 0)
        {
            return -descriptor;
        }

        bool isRegular = Libc.TryStat(descriptor, out FileStat stat) && stat.IsRegular;
        int error = Write(descriptor, content, rest, out long size);
        error = error != 0 || !isRegular ? error : Libc.CutFile(descriptor, size);
        error = error != 0 || !isRegular ? error : Libc.SyncFile(descriptor);
        _ = Libc.CloseDescriptor(descriptor);
        return error;
    }

    private static int Write(
        int descriptor, ReadOnlySpan<byte> content, IEnumerable<ReadOnlyMemory<byte>>? rest, out long size)
    {
        int error = Libc.WriteAll(descriptor, content, out size);
        if (error != 0 || rest is null)
        {
            return error;
        }

        foreach (ReadOnlyMemory<byte> piece in rest)
        {
            error = Libc.WriteAll(descriptor, piece.Span, out long written);
            size += written;
            if (error != 0)
            {
                return error;
            }
        }

        return 0;
    }
}
