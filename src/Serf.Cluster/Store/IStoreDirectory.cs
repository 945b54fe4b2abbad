using System;
using System.Collections.Generic;
using Serf.Cluster.Persistence;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;

namespace Serf.Cluster.Store;

/// <summary>
/// The files of an <see cref="EventStore"/>. Calls may wait for the disk. They return null, or the reason why
/// they failed, such as <c>write /var/lib/serf/events/5.log: no space left on device</c>.
/// </summary>
internal interface IStoreDirectory : IStateDirectory
{
    /// <summary>The disk had no room for the last <see cref="Append"/> or replacement.</summary>
    bool IsFull => false;

    IReadOnlyList<StoreFile> List();

    /// <summary>
    /// Appends the bytes to a file, creating it if necessary. On failure, none of the bytes remain in the
    /// file.
    /// </summary>
    string? Append(string file, ReadOnlySpan<byte> bytes);

    /// <summary>Reads up to <paramref name="size"/> bytes, and fewer at the end of the file.</summary>
    string? Read(string file, long offset, int size, ByteBuffer output);

    string? Truncate(string file, long size);

    string? Move(string file, string newName);

    void Remove(string file);

    /// <summary>
    /// Creates an empty file that can grow to this size even on a full disk. If that fails, the file does not exist.
    /// </summary>
    void Allocate(string file, int size)
    {
    }

    /// <summary>Makes everything written to the file so far survive a power failure.</summary>
    string? Sync(string file);

    /// <summary>Like <see cref="IStateDirectory.Replace"/>, for a file that is too large for memory.</summary>
    /// <param name="pieces">It may be enumerated again. Each piece is valid until the next one is read.</param>
    string? ReplaceInPieces(string file, IEnumerable<ReadOnlyMemory<byte>> pieces)
    {
        using ByteBuffer content = new();
        foreach (ReadOnlyMemory<byte> piece in pieces)
        {
            content.Write(piece.Span);
        }

        return Replace(file, content.Written);
    }

    byte[]? IStateDirectory.ReadAll(string file, int sizeMax)
    {
        if (StoreSalvage.Find(this, file) is not { } found)
        {
            return null;
        }

        using ByteBuffer content = new();
        string? error = Read(file, 0, (int)Math.Min(found.Size, sizeMax), content);
        return error is null ? content.Written.ToArray() : throw new SerfException(error);
    }

    // The read fails if the file is missing, which an append would create.
    string? IStateDirectory.AppendSynced(string file, ReadOnlySpan<byte> bytes)
    {
        using ByteBuffer nothing = new();
        return Read(file, 0, 0, nothing) ?? Append(file, bytes) ?? Sync(file);
    }
}

/// <summary>A file and its size in bytes.</summary>
internal readonly record struct StoreFile(string Name, long Size);
