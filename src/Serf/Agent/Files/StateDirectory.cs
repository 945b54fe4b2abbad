using System;
using System.IO;
using Serf.Cluster.Persistence;
using Serf.Linux.Interop;
using Serf.Linux.Portable;

namespace Serf.Agent.Files;

/// <summary>A directory with state files and journals. It keeps no file open, so any thread may use it.</summary>
/// <param name="onError">Gets the error of each failed write, on the thread that wrote.</param>
internal sealed class StateDirectory(string path, Action<string>? onError = null) : IStateDirectory
{
    /// <summary>For files whose name is a path.</summary>
    public static StateDirectory Working { get; } = new("");

    public string PathOf(string file) => Path.Join(path, file);

    public byte[]? ReadAll(string file, int sizeMax) =>
        Libc.CheckAccess(PathOf(file)) == Libc.ErrorNotFound ? null : RecordFile.Read(PathOf(file), sizeMax).ToArray();

    public string? Replace(string file, ReadOnlySpan<byte> content) =>
        ErrorOf(file, AtomicFile.WriteOrErrno(PathOf(file), content));

    public string? AppendSynced(string file, ReadOnlySpan<byte> bytes)
    {
        int descriptor = Libc.OpenFile(PathOf(file), Libc.OpenWriteOnly | Libc.OpenAppend);
        if (descriptor < 0)
        {
            return ErrorOf(file, -descriptor);
        }

        int error = Libc.WriteAll(descriptor, bytes, out _);
        if (error == 0)
        {
            error = Libc.SyncFile(descriptor);
        }

        Descriptors.Close(ref descriptor);
        return ErrorOf(file, error);
    }

    private string? ErrorOf(string file, int error)
    {
        if (error == 0)
        {
            return null;
        }

        string text = $"write {PathOf(file)}: {Errno.Text(error)}";
        onError?.Invoke(text);
        return text;
    }
}
