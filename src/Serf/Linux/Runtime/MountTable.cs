using System;
using System.Collections.Generic;
using System.IO;

namespace Serf.Linux.Runtime;

/// <summary>The file systems that this process sees.</summary>
internal static class MountTable
{
    /// <returns>One mount point of each that can have unwritten data; none without <c>/proc</c>.</returns>
    public static List<string> ReadWritable()
    {
        try
        {
            return WritableIn(File.ReadAllLines("/proc/self/mountinfo"));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <param name="lines">See <c>proc_pid_mountinfo(5)</c>.</param>
    public static List<string> WritableIn(string[] lines)
    {
        HashSet<string> devices = [];
        List<string> paths = [];
        foreach (string line in lines)
        {
            if (line.Split(' ') is not [_, _, string device, _, string path, .., "-", string type, _, string options])
            {
                continue;
            }

            // Opening the directory of an automounter would mount something.
            if (type != "autofs" && options.StartsWith("rw", StringComparison.Ordinal) && devices.Add(device))
            {
                paths.Add(path.Replace(@"\040", " ").Replace(@"\011", "\t").Replace(@"\134", @"\"));
            }
        }

        return paths;
    }
}
