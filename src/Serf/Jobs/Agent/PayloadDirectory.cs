using System;
using System.Collections.Generic;
using Serf.Agent.Store;
using Serf.Cluster.Files;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Jobs.Agent;

/// <summary>
/// The payloads of large jobs in a <see cref="FileDirectory"/>. Each is one file without a manifest, and no handler
/// learns its path. Any thread.
/// </summary>
internal sealed class PayloadDirectory(string path)
{
    public const string Suffix = ".payload";

    private bool _isDirectorySynced;

    public string PathOf(ByteString id) => $"{path}/{Convert.ToHexStringLower(id.Span)}{Suffix}";

    /// <inheritdoc cref="IFileHost.Write"/>
    public string? Write(ByteString id, long offset, ReadOnlySpan<byte> bytes)
    {
        const int Flags = Libc.OpenWriteOnly | Libc.OpenCreate;
        int file = Libc.OpenFile(PathOf(id), Flags, FileModes.Private);
        if (file == -Libc.ErrorNotFound)
        {
            _ = Libc.MakeDirectory(path, FileDirectory.DirectoryMode);
            file = Libc.OpenFile(PathOf(id), Flags, FileModes.Private);
        }

        int error = file < 0 ? -file : Libc.WriteAt(file, offset, bytes);
        Descriptors.Close(ref file);
        return ErrorOf(error);
    }

    /// <returns>Null or the error for each.</returns>
    public List<string?> Seal(List<FileSet> sets)
    {
        // The disk writes all of them at once, and a file system with a journal commits it once.
        if (sets.Count > 1)
        {
            sets.ForEach(BeginSync);
        }

        List<string?> errors = sets.ConvertAll(Seal);
        Libc.SyncDirectoryOf(PathOf(sets[0].Id));
        if (!_isDirectorySynced)
        {
            _isDirectorySynced = true;
            Libc.SyncDirectoryOf(path);
        }

        return errors;
    }

    private static string? ErrorOf(int error) => error == 0 ? null : $"cannot write the payload: {Errno.Text(error)}";

    private void BeginSync(FileSet set)
    {
        int file = Libc.OpenFile(PathOf(set.Id), Libc.OpenWriteOnly);
        if (file >= 0)
        {
            Libc.BeginSync(file);
            Descriptors.Close(ref file);
        }
    }

    private string? Seal(FileSet set)
    {
        int file = Libc.OpenFile(PathOf(set.Id), Libc.OpenWriteOnly);
        if (file < 0)
        {
            return ErrorOf(-file);
        }

        bool hasSize = Libc.TryStat(file, out FileStat stat) && stat.Size == set.Size;
        int error = hasSize ? 0 : Libc.CutFile(file, set.Size);
        if (error == 0)
        {
            error = Libc.SyncFile(file);
        }

        Descriptors.Close(ref file);
        return ErrorOf(error);
    }
}
