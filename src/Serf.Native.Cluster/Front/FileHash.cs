using System;
using Org.BouncyCastle.Crypto.Digests;
using Serf.Cluster.Files;

namespace Serf.Native.Front;

/// <summary>The hash of files and their pieces (<c>docs/protocol/files.md</c>).</summary>
internal static class FileHash
{
    public static byte[] Of(ReadOnlySpan<byte> bytes)
    {
        Blake2bDigest digest = new(8 * FileManifest.HashSize);
        digest.BlockUpdate(bytes);
        byte[] hash = new byte[FileManifest.HashSize];
        digest.DoFinal(hash);
        return hash;
    }
}
