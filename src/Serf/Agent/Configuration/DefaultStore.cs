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

    private const string InHome = "/.local/state/serf/stores";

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

        string? home = variable("HOME") is ['/', ..] given ? given.TrimEnd('/') : null;
        bool isForeignHome = home is not null && IsForeign(home + "/");

        // Under sudo, the variables may be those of the caller, who could not use what root creates in that home.
        bool isCallersHome = isForeignHome && Libc.OwnUser() == 0;
        if (variable("XDG_STATE_HOME") is ['/', ..] state)
        {
            string named = state.TrimEnd('/') + "/serf/stores";
            if (!isCallersHome || !named.StartsWith(home + "/", StringComparison.Ordinal) || IsOwn(named))
            {
                return named;
            }
        }

        if (home is not null && !isForeignHome)
        {
            return home + InHome;
        }

        string ofAccount = PasswordFile.HomeOf($"{Libc.OwnUser()}") is { } own ? own.TrimEnd('/') + InHome : "";
        if (home is null || isCallersHome || Libc.CheckAccess(home + "/", Libc.AccessDirectory) != 0)
        {
            return ofAccount;
        }

        // Release 2.0 used no home of another owner, and its stores may have work.
        return IsOwn(ofAccount) && !IsOwn(home + InHome) ? ofAccount : home + InHome;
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

    private static bool IsOwn(string path) => Libc.TryStat(path, out FileStat stat) && stat.User == Libc.OwnUser();
}
