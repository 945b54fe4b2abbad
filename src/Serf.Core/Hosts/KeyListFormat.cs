using System;
using System.IO.Hashing;
using System.Linq;
using System.Text;
using Serf.Cluster.Persistence;

namespace Serf.Hosts;

/// <summary>
/// The text file of a <see cref="KeyList"/> (<c>docs/protocol/invites.md#removed-keys</c>). Its body has a line for
/// each hash. Release 1.19 takes the lines around the body for hashes, and keeps them when it changes the list. But it
/// drops the empty last line, so only a checksum before that line counts.
/// </summary>
/// <param name="prefix">The first line, without the version.</param>
internal sealed class KeyListFormat(string prefix) : FileFormat(
    version: 1, sizeMax: 1 << 20, afterDamage: "Until you delete it, every key that this node lacks counts as removed")
{
    private const string Begin = "begin";
    private const string End = "end ";
    private const int HashSize = 64;
    private const int ChecksumSize = 8;

    public override int VersionOf(ReadOnlySpan<byte> file) => VersionAfter(Encoding.ASCII.GetBytes(prefix), file);

    public override FileContent Unwrap(ReadOnlySpan<byte> file)
    {
        if (VersionOf(file) != Version || Encoding.ASCII.GetString(file).Split('\n') is not [_, .. { } lines, ""])
        {
            return FileContent.Lost;
        }

        byte[] body = Encoding.ASCII.GetBytes(string.Concat(lines.Where(IsHash).Select(static hash => hash + "\n")));
        bool hasChecksum = lines is [.., string last, ""] && IsEnd(last);
        bool isWhole = hasChecksum ? file.SequenceEqual(Wrap(body)) : AreOfEarlierRelease(lines);
        return isWhole ? new FileContent(body) : FileContent.Lost;
    }

    public override byte[] Wrap(ReadOnlySpan<byte> body) => Encoding.ASCII.GetBytes(
        $"{prefix}{Version}\n{Begin}\n{Encoding.ASCII.GetString(body)}{End}{Crc32.HashToUInt32(body):x8}\n\n");

    private static bool AreOfEarlierRelease(string[] lines)
    {
        bool isCutShort = lines.Length == 0 || (lines.Contains(Begin) && !lines.Any(IsEnd));
        return !isCutShort && lines.All(static line => line is "" or Begin || IsEnd(line) || IsHash(line));
    }

    private static bool IsHash(string line) => line.Length == HashSize && line.All(char.IsAsciiHexDigitLower);

    private static bool IsEnd(string line) =>
        line.Length == End.Length + ChecksumSize && line.StartsWith(End, StringComparison.Ordinal);
}
