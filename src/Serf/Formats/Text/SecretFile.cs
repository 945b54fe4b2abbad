using System;
using System.Collections.Generic;
using System.IO;
using Serf.Linux.Interop;
using Serf.Linux.Portable;

namespace Serf.Formats.Text;

/// <summary>Warns of mistakes in a file with a key or a token. No warning quotes the file.</summary>
internal static class SecretFile
{
    private const uint OthersRead = 4;
    private const uint OthersWrite = 2;
    private const uint OthersSearch = 1;
    private const uint Sticky = 0x200;

    /// <param name="kind">The name of the secret in messages: <c>RPC token</c>.</param>
    /// <param name="secret">The text of a file that should contain nothing else; otherwise empty.</param>
    public static List<AgentWarning> Warnings(string kind, string path, string secret = "")
    {
        List<AgentWarning> warnings = [];
        if (IsReadableByAll(path))
        {
            warnings.Add(new($"Every user on this machine can read the {kind} in '{path}'"));
        }

        // Not an error, because an agent and its clients that read the same file agree on the token.
        if (secret.AsSpan().ContainsAny('\n', '\r') || secret.StartsWith('#')
            || secret.Contains(" #", StringComparison.Ordinal)
            || secret.Contains("\t#", StringComparison.Ordinal))
        {
            warnings.Add(
                new($"'{path}' has a comment or a second line, which counts as part of the {kind}"));
        }

        return warnings;
    }

    /// <summary>The permissions of the file, and of all directories above it, let every user read.</summary>
    /// <remarks>The permissions of a pipe or a terminal say nothing about its content.</remarks>
    public static bool IsReadableByAll(string path) =>
        Libc.TryStat(path, out FileStat file) && file.IsRegular && (file.Permissions & OthersRead) != 0
        && IsReachableByAll(path, file);

    /// <summary>Every user can write to the file, or replace it in its directory.</summary>
    public static bool IsWritableByAll(string path) =>
        Libc.TryStat(path, out FileStat file) && file.IsRegular
        && ((file.Permissions & OthersWrite) != 0
            || (Libc.TryStat(DirectoryOf(path), out FileStat directory)
                && (directory.Mode & (OthersWrite | Sticky)) == OthersWrite))
        && IsReachableByAll(path, file);

    /// <summary>Every user can enter all directories above the file.</summary>
    public static bool IsReachableByAll(string path, FileStat below)
    {
        // The root is its own parent.
        string directory = DirectoryOf(path);
        while (Libc.TryStat(directory, out FileStat stat)
            && (stat.Device, stat.Inode) != (below.Device, below.Inode))
        {
            if ((stat.Permissions & OthersSearch) == 0)
            {
                return false;
            }

            (below, directory) = (stat, directory + "/..");
        }

        return true;
    }

    private static string DirectoryOf(string path) =>
        Path.GetDirectoryName(Libc.TargetOf(path)) is { Length: > 0 } name ? name : ".";
}
