using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>
/// The file that holds a payload which does not fit into its job (<c>docs/protocol/queue.md#large-jobs</c>). Its ID
/// follows from the payload alone, so a client can sign it, and a repeat with a key has the same.
/// </summary>
internal static class PayloadFile
{
    private const string Name = "payload";

    /// <summary>The refusal of a payload above <see cref="Limits.JobPayloadSizeMax"/>.</summary>
    public static string TooLarge(int size) =>
        $"job exceeds limit of {Limits.JobPayloadSizeMax} bytes: its payload has {size}. Store the data elsewhere and "
        + "send its key, or send it with 'serf event -file'";

    /// <param name="hash">See <see cref="IFileHost.Hash"/>.</param>
    public static FileManifest ManifestOf(byte[] payload, Func<ReadOnlySpan<byte>, byte[]> hash)
    {
        List<byte> hashes = [];
        for (int start = 0; start < payload.Length; start += FileManifest.PieceSize)
        {
            hashes.AddRange(hash(payload.AsSpan(start, Math.Min(FileManifest.PieceSize, payload.Length - start))));
        }

        ManifestEntry file = new(Name, payload.Length, FileModes.Private);
        return FileManifest.Read(FileManifest.Encode([(file, [.. hashes])]))!;
    }

    /// <summary>What the job's target has in place of the payload.</summary>
    /// <inheritdoc cref="ManifestOf" path="/param"/>
    public static EventFiles FilesOf(byte[] payload, Func<ReadOnlySpan<byte>, byte[]> hash) =>
        new(new ByteString(hash(ManifestOf(payload, hash).Bytes))) { IsPayload = true };

    /// <summary>A peer can name any files, and these are read into memory.</summary>
    public static bool IsValid(FileManifest manifest) =>
        manifest is { Files: [{ Name: Name }], Size: <= Limits.JobPayloadSizeMax };
}
