using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Files;
using Serf.Cluster.Persistence;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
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

    private const int CountMax = 1024;
    private const int KeyringSizeMax = 256 * 1024;

    /// <exception cref="SerfException">The file is damaged, is of a later version, or cannot be read.</exception>
    public static bool Has(string keyringPath, ReadOnlySpan<byte> key) =>
        Read(FileOf(keyringPath)).Has(Sodium.Hash(key));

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
            StateFile file = FileOf(keyringPath);
            KeyList removed = Read(file);
            byte[] before = removed.Body!;
            List<byte[]> kept = HashesOf(ByteText.ToBytes(text));
            kept.ForEach(removed.Remove);
            if (Libc.TryStat(keyringPath, out FileStat keyring) && keyring.IsRegular)
            {
                List<byte[]> lost = HashesOf(RecordFile.Read(keyringPath, KeyringSizeMax));
                lost.RemoveAll(hash => kept.Exists(other => other.SequenceEqual(hash)));
                lost.ForEach(removed.Add);
            }

            byte[] after = removed.Body!;
            return !after.SequenceEqual(before) && file.Replace(after) is { } error ? Failure + error : null;
        }
        catch (SerfException exception)
        {
            return Failure + exception.Message;
        }
    }

    private static StateFile FileOf(string keyringPath) =>
        new(StateDirectory.Working, keyringPath + Suffix, new KeyListFormat("serf-removed-keys-"));

    private static KeyList Read(StateFile file)
    {
        FileContent content = file.Read();
        return content.IsDamaged ? throw new SerfException(file.DamageText) : new KeyList(content, CountMax);
    }

    private static List<byte[]> HashesOf(ReadOnlySpan<byte> json)
    {
        List<byte[]> hashes = [];
        foreach (string entry in GossipKeys.Decode(json))
        {
            if (Base64Text.Decode(TextFile.Bare(entry), out byte[] key) is null)
            {
                hashes.Add(Sodium.Hash(key));
            }
        }

        return hashes;
    }
}
