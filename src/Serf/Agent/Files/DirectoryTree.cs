using System.Collections.Generic;
using Serf.Linux.Interop;
using Serf.Linux.Portable;

namespace Serf.Agent.Files;

/// <summary>Removes directories in which handlers may have left anything.</summary>
internal static class DirectoryTree
{
    private const uint OwnerOnly = 0b111_000_000;
    private const int DepthMax = 200;

    /// <summary>Removes a file, or a directory with its content, as far as possible. Links are not followed.</summary>
    public static void Remove(string path)
    {
        if (Libc.TryStat(path, followsLinks: false, out FileStat top))
        {
            Remove(path, top.Device, 0);
        }
    }

    // What is mounted inside stays. A bind mount has the same device, but rmdir calls any mount point busy, also on
    // kernels that tell no mount IDs.
    private static void Remove(string path, ulong device, int depth)
    {
        if (!Libc.TryStat(path, followsLinks: false, out FileStat stat) || !stat.IsDirectory)
        {
            Libc.RemoveFile(path);
        }
        else if (stat.Device == device && depth < DepthMax
            && Libc.RemoveDirectory(path) is Libc.ErrorNotEmpty or Libc.ErrorExists)
        {
            List<string> names = [];
            _ = Libc.SetMode(path, OwnerOnly);
            _ = Libc.ListDirectory(path, names);
            names.ForEach(name => Remove($"{path}/{name}", device, depth + 1));
            _ = Libc.RemoveDirectory(path);
        }
    }
}
