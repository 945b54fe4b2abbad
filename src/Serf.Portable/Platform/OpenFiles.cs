using System;
using System.Collections.Generic;
using System.IO;
using System.Threading;
using Microsoft.Win32.SafeHandles;

namespace Serf.Platform;

/// <summary>What a descriptor stands for.</summary>
/// <param name="Path">A name by which a child process finds the same file.</param>
internal sealed record OpenFile(Stream Stream, string Path)
{
    /// <summary>Takes the place of the stream for all reads; null if these never wait.</summary>
    public PipeReader? Reader { get; init; }

    /// <summary>Closing the descriptor closes the stream.</summary>
    public bool IsOwn { get; init; }
}

/// <summary>The descriptors of the commands, which are numbers on every system.</summary>
internal static class OpenFiles
{
    // Above all numbers that the system gives to sockets and to inherited files.
    private const int OwnFirst = 1 << 28;

    private static readonly Dictionary<int, OpenFile> _files = [];
    private static readonly Lock _lock = new();
    private static int _next = OwnFirst;

    public static int Add(OpenFile file)
    {
        lock (_lock)
        {
            _files.Add(_next, file);
            return _next++;
        }
    }

    /// <returns>Null if it was not open.</returns>
    public static OpenFile? Remove(int descriptor)
    {
        lock (_lock)
        {
            return _files.Remove(descriptor, out OpenFile? file) ? file : null;
        }
    }

    /// <summary>Whether the number is neither stdin nor a result of <see cref="Add"/>.</summary>
    public static bool IsForeign(int descriptor) => descriptor is > 0 and < OwnFirst;

    /// <summary>Also finds the descriptors that the process has inherited.</summary>
    /// <returns>Null if it is not open.</returns>
    public static OpenFile? Find(int descriptor)
    {
        lock (_lock)
        {
            if (!_files.TryGetValue(descriptor, out OpenFile? file) && (file = Inherit(descriptor)) is not null)
            {
                _files.Add(descriptor, file);
            }

            return file;
        }
    }

    private static OpenFile? Inherit(int descriptor)
    {
        string path = $"/dev/fd/{descriptor}";

        // A number that the caller has not passed may be one of the runtime's own, which no child inherits.
        if (descriptor > 2 && (OperatingSystem.IsWindows() || Shell.Run("test -e \"$1\"", path) is null))
        {
            return null;
        }

        try
        {
            return descriptor is 1 or 2 ? new(OpenOutput(descriptor), path) : OpenInput(descriptor, path);
        }
        catch (Exception exception) when (SystemError.IsIn(exception))
        {
            return null;
        }
    }

    private static OpenFile OpenInput(int descriptor, string path)
    {
        FileStream stream = Wrap(descriptor, FileAccess.Read);
        bool mayWait = !stream.CanSeek || (descriptor == 0 && !Console.IsInputRedirected);
        return new(stream, path) { Reader = mayWait ? new PipeReader(stream) : null };
    }

    // The console's stream hides a closed pipe. A FileStream keeps its own offset in a file, and so would overwrite
    // what stderr or the next command writes there.
    private static Stream OpenOutput(int descriptor)
    {
        FileStream stream = Wrap(descriptor, FileAccess.Write);
        if (!stream.CanSeek)
        {
            return stream;
        }

        stream.Dispose();
        return descriptor == 1 ? Console.OpenStandardOutput() : Console.OpenStandardError();
    }

    private static FileStream Wrap(int descriptor, FileAccess access)
    {
        nint handle = OperatingSystem.IsWindows() ? Kernel32.StandardHandle(descriptor) : descriptor;
        return new FileStream(new SafeFileHandle(handle, ownsHandle: false), access, bufferSize: 0);
    }
}
