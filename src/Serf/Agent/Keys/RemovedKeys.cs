using System;
using System.Collections.Generic;
using Serf.Agent.Files;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Keys;

/// <summary>
/// Fingerprints of the keys that a node has had, so that no token brings one back
/// (<c>docs/protocol/invites.md#removed-keys</c>).
/// </summary>
internal static class RemovedKeys
{
    /// <summary>Appended to the path of the keyring file.</summary>
    public const string Suffix = ".removed";

    private const string Magic = "serf-removed-keys-1";
    private const int CountMax = 1024;
    private const int SizeMax = 256 * 1024;

    /// <exception cref="SerfException">The file cannot be read.</exception>
    public static bool Has(string keyringPath, ReadOnlySpan<byte> key) => Read(keyringPath).Contains(HashOf(key));

    /// <summary>
    /// Records the keys that the keyring file is about to lose. A failure must not keep a node from saving its new
    /// keys, so it is only returned.
    /// </summary>
    /// <param name="text">The new result of <see cref="KeyringText.Of"/>.</param>
    /// <returns>Null, or a warning.</returns>
    public static string? Record(string keyringPath, string text)
    {
        const string Failure = "Cannot record a removed key: ";
        try
        {
            List<string> kept = HashesOf(ByteText.ToBytes(text));
            List<string> before = Read(keyringPath);
            List<string> after = [.. before];
            if (Libc.TryStat(keyringPath, out FileStat keyring) && keyring.IsRegular)
            {
                after.AddRange(HashesOf(RecordFile.Read(keyringPath, SizeMax)).FindAll(one => !before.Contains(one)));
            }

            after.RemoveAll(kept.Contains);
            after.RemoveRange(0, Math.Max(after.Count - CountMax, 0));
            string path = keyringPath + Suffix;
            string lines = string.Join('\n', after);
            int error = lines == string.Join('\n', before)
                ? 0
                : AtomicFile.WriteOrErrno(path, ByteText.ToBytes(Magic + "\n" + lines + "\n"));
            return error == 0 ? null : Failure + AtomicFile.Error(path, error);
        }
        catch (SerfException exception)
        {
            return Failure + exception.Message;
        }
    }

    private static string HashOf(ReadOnlySpan<byte> key) => Convert.ToHexStringLower(Sodium.Hash(key));

    private static List<string> HashesOf(ReadOnlySpan<byte> json) => GossipKeys.Decode(json).ConvertAll(
        static entry => Base64Text.Decode(TextFile.Bare(entry), out byte[] key) is null ? HashOf(key) : "");

    private static List<string> Read(string keyringPath)
    {
        List<string> lines = [.. ByteText.FromBytes(RecordFile.Read(keyringPath + Suffix, SizeMax)).Split('\n')];
        return lines.Remove(Magic) ? lines.FindAll(static line => line.Length > 0) : [];
    }
}
