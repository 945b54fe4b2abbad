using System;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>
/// The file that holds a payload which does not fit into its job (<c>docs/protocol/queue.md#large-jobs</c>). Its ID
/// follows from the payload alone, so a client can sign it, and a repeat with a key has the same.
/// </summary>
internal static class PayloadFile
{
    /// <summary>Stands for it in calls of <see cref="IFileHost"/>. No file of an event can have this name.</summary>
    public const string DiskName = "";

    /// <summary>The refusal of a payload above <see cref="Limits.JobPayloadSizeMax"/>.</summary>
    public static string TooLarge(int size) =>
        $"job exceeds limit of {Limits.JobPayloadSizeMax} bytes: its payload has {size}. Store the data elsewhere and "
        + "send its key, or send it with 'serf event -file'";

    /// <summary>The manifest, which is not stored.</summary>
    /// <param name="hash">See <see cref="IFileHost.Hash"/>.</param>
    public static byte[] ManifestOf(ReadOnlySpan<byte> payload, Func<ReadOnlySpan<byte>, byte[]> hash)
    {
        using ByteBuffer hashes = new();
        for (int start = 0; start < payload.Length; start += FileManifest.PieceSize)
        {
            hashes.Write(hash(payload.Slice(start, Math.Min(FileManifest.PieceSize, payload.Length - start))));
        }

        return FileManifest.EncodePayload(payload.Length, hashes.Written);
    }

    /// <summary>What the job's target has in place of the payload.</summary>
    /// <inheritdoc cref="ManifestOf" path="/param"/>
    public static EventFiles FilesOf(byte[] payload, Func<ReadOnlySpan<byte>, byte[]> hash) =>
        new(new ByteString(hash(ManifestOf(payload, hash)))) { IsPayload = true };
}
