using System;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Agent.Files;

/// <summary>
/// A file that is read once, and then has records appended. <see cref="AtomicFile"/> rewrites it.
/// </summary>
internal static class RecordFile
{
    /// <returns>Empty if there is no such file.</returns>
    /// <exception cref="SerfException">The file cannot be read.</exception>
    public static ReadOnlySpan<byte> Read(string path, int sizeMax)
    {
        int descriptor = Libc.OpenFile(path, Libc.OpenReadOnly);
        int error = descriptor == -Libc.ErrorNotFound ? 0 : Math.Max(-descriptor, 0);
        byte[] content = [];
        int count = 0;
        if (descriptor >= 0 && Libc.TryStat(descriptor, out FileStat stat))
        {
            content = new byte[Math.Min(stat.Size, sizeMax)];
            error = Libc.ReadAt(descriptor, 0, content, out count);
        }

        Descriptors.Close(ref descriptor);
        return AtomicFile.Error(path, error) is { } failure
            ? throw new SerfException(failure)
            : content.AsSpan(0, count);
    }

    /// <summary>Appends and syncs. A deleted file is an error: the caller must write all of it
    /// again.</summary>
    /// <returns>0, or the error number.</returns>
    public static int Append(string path, ReadOnlySpan<byte> bytes)
    {
        int descriptor = Libc.OpenFile(path, Libc.OpenWriteOnly | Libc.OpenAppend);
        int error = descriptor < 0 ? -descriptor : Libc.WriteAll(descriptor, bytes, out _);
        error = error != 0 ? error : Libc.SyncFile(descriptor);
        Descriptors.Close(ref descriptor);
        return error;
    }
}
