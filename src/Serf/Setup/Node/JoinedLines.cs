using System;
using System.Buffers.Text;
using System.Linq;
using Serf.Cluster.Signing;

namespace Serf.Setup.Node;

/// <summary>Finds a public key that was appended to a line without a line break, and so is part of a comment.</summary>
internal static class JoinedLines
{
    // In base64: a key from "serf keygen -sign", and the shortest SSH key.
    private const int OwnKeyLength = 44;
    private const int SshKeyLengthMin = 68;

    public static int KeyCount(string line) => WordsOf(line).Count(static word => IsSshKey(word) || IsOwnKey(word));

    /// <summary>Whether a line has a key that nobody is likely to have commented out.</summary>
    public static bool HidesKey(string line)
    {
        if (KeyCount(line) > 1)
        {
            return true;
        }

        if (!line.StartsWith('#'))
        {
            return false;
        }

        // "# The teamssh-ed25519 KEY", or "# The teambob:KEY".
        string[] words = WordsOf(line.TrimStart('#'));
        int ssh = Array.FindIndex(words, IsSshKey);
        return ssh > 0 ? !Signer.IsSshType(words[ssh - 1]) : Array.FindIndex(words, IsOwnKey) > 1;
    }

    private static string[] WordsOf(string line) =>
        line.Split([' ', '\t', '\r', ':'], StringSplitOptions.RemoveEmptyEntries);

    private static bool IsSshKey(string word) =>
        word.Length >= SshKeyLengthMin && word.StartsWith("AAAA", StringComparison.Ordinal);

    private static bool IsOwnKey(string word) =>
        word.Length >= OwnKeyLength && word.EndsWith('=') && Base64.IsValid(word.AsSpan(word.Length - OwnKeyLength));
}
