using System;
using System.Text;
using Serf.Agent.Files;
using Serf.Cluster;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives.Text;

namespace Serf.Agent.Configuration;

/// <summary>
/// Where an agent stores events if no setting says so (<c>docs/event-handlers.md#the-default-store</c>).
/// </summary>
internal static class DefaultStore
{
    // A file system allows 255 bytes.
    private const int NameSizeMax = 128;

    /// <summary>The directory that has the default stores of this process's user.</summary>
    /// <param name="variable">Returns the value of an environment variable, or null.</param>
    /// <returns>Empty if the user has no home directory.</returns>
    public static string ParentOf(Func<string, string?> variable)
    {
        // A unit may have several, separated by colons.
        if (variable("STATE_DIRECTORY")?.Split(':')[0] is ['/', ..] unit)
        {
            return unit.TrimEnd('/') + "/stores";
        }

        if (variable("XDG_STATE_HOME") is ['/', ..] state)
        {
            return state.TrimEnd('/') + "/serf/stores";
        }

        // Under sudo, HOME may be that of the caller, who could not use a directory that root creates there.
        string? home = variable("HOME") is ['/', ..] given && !IsForeign(given)
            ? given
            : PasswordFile.HomeOf($"{Libc.OwnUser()}");
        return home is null ? "" : home.TrimEnd('/') + "/.local/state/serf/stores";
    }

    /// <summary>The path exists, and belongs to another user.</summary>
    public static bool IsForeign(string path) => Libc.TryStat(path, out FileStat stat) && stat.User != Libc.OwnUser();

    /// <summary>The name of a node's directory. Different nodes have different ones.</summary>
    public static string NameOf(string node)
    {
        byte[] bytes = ByteText.ToBytes(node);
        StringBuilder name = new();
        foreach (byte next in bytes)
        {
            bool isPlain = char.IsAsciiLetterOrDigit((char)next) || next is (byte)'-' or (byte)'_'
                || (next == '.' && name.Length > 0);
            name.Append(isPlain ? $"{(char)next}" : $"%{next:X2}");
        }

        return name.Length <= NameSizeMax
            ? name.ToString()
            : $"{name.ToString(0, NameSizeMax)}+{EventId.Of(0, bytes, []).Hash:x16}";
    }
}
