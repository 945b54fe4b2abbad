using System;
using System.IO;
using System.Linq;

namespace Serf.Compare.Posix;

/// <summary>The directories of <c>PATH</c>.</summary>
internal static class SearchPath
{
    /// <returns>Null if the program is not installed.</returns>
    public static string? Find(string name) => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':')
        .Select(directory => Path.Combine(directory, name)).FirstOrDefault(File.Exists);
}
