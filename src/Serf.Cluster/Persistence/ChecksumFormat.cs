using System;
using System.IO.Hashing;

namespace Serf.Cluster.Persistence;

/// <summary>The format for a new <see cref="StateFile"/>: a version byte, the body, and the CRC-32 of both.</summary>
/// <inheritdoc cref="FileFormat" path="/param"/>
internal sealed class ChecksumFormat(byte version, int sizeMax, string afterDamage)
    : FileFormat(version, sizeMax, afterDamage)
{
    // A higher first byte is damage. Otherwise most garbage would pass for a later version.
    private const int VersionMax = 15;

    private const int ChecksumSize = sizeof(uint);

    public override int VersionOf(ReadOnlySpan<byte> file) => file is [<= VersionMax, ..] ? file[0] : 0;

    public override FileContent Unwrap(ReadOnlySpan<byte> file)
    {
        if (VersionOf(file) != Version || file.Length <= ChecksumSize)
        {
            return FileContent.Lost;
        }

        ReadOnlySpan<byte> covered = file[..^ChecksumSize];
        return file.EndsWith(Crc32.Hash(covered)) ? new FileContent(covered[1..].ToArray()) : FileContent.Lost;
    }

    public override byte[] Wrap(ReadOnlySpan<byte> body)
    {
        byte[] file = new byte[1 + body.Length + ChecksumSize];
        file[0] = (byte)Version;
        body.CopyTo(file.AsSpan(1));
        Crc32.Hash(file.AsSpan(..^ChecksumSize), file.AsSpan(^ChecksumSize..));
        return file;
    }
}
