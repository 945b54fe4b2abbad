using System;
using Serf.Linux.Interop;

namespace Serf.Agent.Handlers;

/// <summary>
/// Shows whether a check uses files that no longer exist (<c>docs/protocol/rollouts.md#the-directory-of-the-check</c>).
/// A link to itself stands in for each. Nothing can be read or written through it, but the attempt sets its access
/// time. A listing sets that of the directory.
/// </summary>
internal static class Placeholders
{
    /// <returns>False if a use would go unnoticed, as on a file system with <c>noatime</c>.</returns>
    public static bool TryPlace(string directory, string[] names)
    {
        foreach (string name in names)
        {
            string link = $"{directory}/{name}";
            Libc.RemoveFile(link);
            if (!Libc.TryMakeLink(name, link) || !TryWatch(link, () => Libc.TryStat(link, out _)))
            {
                return false;
            }
        }

        return TryWatch(directory, () => Libc.ListDirectory(directory, []));
    }

    public static bool WereUsed(string directory, string[] names) =>
        !Libc.HasClearAccessTime(directory)
        || Array.Exists(names, name => !Libc.HasClearAccessTime($"{directory}/{name}"));

    private static bool TryWatch(string path, Action use)
    {
        if (!Libc.TryClearAccessTime(path))
        {
            return false;
        }

        use();
        return !Libc.HasClearAccessTime(path) && Libc.TryClearAccessTime(path);
    }
}
