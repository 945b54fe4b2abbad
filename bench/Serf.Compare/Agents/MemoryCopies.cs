using System;
using System.IO;
using System.Linq;

namespace Serf.Compare.Agents;

/// <summary>
/// Copies of the programs in memory. One of two equal files on a disk can cost agents more than twice the processor time of
/// the other: the kernel has placed its pages elsewhere, and may move them.
/// </summary>
internal static class MemoryCopies
{
    private const string Place = "/dev/shm";

    // Not named after the process: runs in process spaces of their own all have the same number.
    private static readonly Lazy<DirectoryInfo> _folder = new(
        () => Directory.CreateDirectory(Path.Combine(Place, $"serf-compare-{Guid.NewGuid():N}")));

    /// <summary>Whether programs in memory may run here.</summary>
    public static bool ArePossible { get; } = File.ReadLines("/proc/self/mounts")
        .Select(line => line.Split(' '))
        .LastOrDefault(fields => fields[1] == Place) is { } mount
        && mount[2] == "tmpfs" && !mount[3].Split(',').Contains("noexec");

    /// <returns>The path of the copy, or of the program itself where programs in memory may not run.</returns>
    public static string Of(string program, string label)
    {
        if (!ArePossible)
        {
            return program;
        }

        string copy = Path.Combine(_folder.Value.CreateSubdirectory(label).FullName, Path.GetFileName(program));
        File.Copy(program, copy, overwrite: true);
        return copy;
    }

    /// <summary>Deletes all copies.</summary>
    public static void Forget()
    {
        if (_folder.IsValueCreated)
        {
            _folder.Value.Delete(recursive: true);
        }
    }
}
