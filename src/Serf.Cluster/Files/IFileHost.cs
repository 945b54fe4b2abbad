using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>
/// The disk on which a node keeps the files of events: for each ID a directory, or a <see cref="PayloadFile"/>. The
/// methods that take an ID, and <see cref="Hash"/> and <see cref="Room"/>, are called only within <see cref="Run"/>.
/// Strings are null, or an error.
/// </summary>
internal interface IFileHost
{
    /// <summary>The bytes of all files together.</summary>
    long SizeMax { get; }

    /// <summary>How long files stay after their last event.</summary>
    TimeSpan AgeMax { get; }

    /// <summary>The position of the first stored event that some handler still needs.</summary>
    ulong FirstNeeded { get; }

    /// <summary>The directories at the start. Their content may be incomplete or damaged.</summary>
    List<StoredFiles> List();

    /// <summary>The path of a file for handlers.</summary>
    string PathOf(ByteString id, string name);

    /// <summary>Does work on the disk's thread, in order, and then its result on the node's thread.</summary>
    void Run(Func<Action<Instant>> work);

    byte[] Hash(ReadOnlySpan<byte> bytes);

    /// <summary>The bytes that may still be written without filling the disk.</summary>
    long Room();

    /// <returns>The bytes read. They are fewer if the file is short, missing or unreadable.</returns>
    int Read(ByteString id, string name, long offset, Span<byte> destination);

    /// <summary>Creates the directory and the file if necessary.</summary>
    string? Write(ByteString id, string name, long offset, ReadOnlySpan<byte> bytes);

    /// <summary>
    /// Gives a file exactly this size and mode, and syncs it. If that fails, a file with new pieces is removed.
    /// </summary>
    string? Seal(ByteString id, string name, long size, uint mode);

    /// <summary>Gives payloads their size, and syncs them. Called on the node's thread.</summary>
    /// <param name="onSealed">Receives null or the error for each, on the node's thread.</param>
    void SealPayloads(List<FileSet> sets, Action<List<string?>, Instant> onSealed) => Run(() =>
    {
        List<string?> errors = sets.ConvertAll(set => Seal(set.Id, PayloadFile.DiskName, set.Size, FileModes.Private));
        return now => onSealed(errors, now);
    });

    /// <summary>Keeps <see cref="StoredFiles.IsForCommands"/> for the next start, if it can.</summary>
    void Mark(ByteString id, bool isForCommands);

    /// <summary>Replaces <see cref="StoredFiles.Uses"/> in one step, and syncs them.</summary>
    string? SaveUses(ByteString id, byte[] uses);

    void Remove(ByteString id);
}

/// <summary>A directory of <see cref="IFileHost"/>.</summary>
/// <param name="UsedAt">When its manifest was last written, in milliseconds since 1970.</param>
/// <param name="IsForCommands">See <see cref="FilePurpose.Commands"/>.</param>
/// <param name="Uses">The encoded <see cref="FileUses"/>. Null for none, and empty if they cannot be read.</param>
internal sealed record StoredFiles(ByteString Id, long Size, long UsedAt, bool IsForCommands, byte[]? Uses)
{
    /// <summary>It is no directory, but a <see cref="PayloadFile"/>.</summary>
    public bool IsPayload { get; init; }
}
