using System;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Agent.Files;

/// <summary>Reads a file that may be missing, such as one that <see cref="AtomicFile"/> writes.</summary>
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
}
