using System;
using System.IO;

namespace Serf.Platform;

/// <summary>Finds a program as a shell does. The runtime would first try the working directory.</summary>
internal static class SearchPath
{
    /// <param name="path">The variable PATH.</param>
    /// <returns>The full path; null if there is no such program.</returns>
    public static string? Find(string program, string? path)
    {
        string name = OperatingSystem.IsWindows() ? program + ".exe" : program;
        string[] directories =
            (path ?? "/bin:/usr/bin").Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries);
        string[] files = program.Contains('/', StringComparison.Ordinal)
            ? [name]
            : Array.ConvertAll(directories, directory => Path.Combine(directory.Trim('"'), name));
        return Array.Find(files, IsProgram) is { } file ? Path.GetFullPath(file) : null;
    }

    public static bool IsProgram(string file)
    {
        const UnixFileMode Runnable = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
        try
        {
            return File.Exists(file) && (OperatingSystem.IsWindows()
                ? file.EndsWith(".exe", StringComparison.OrdinalIgnoreCase)
                : (File.GetUnixFileMode(file) & Runnable) != 0);
        }
        catch (Exception exception) when (SystemError.IsIn(exception))
        {
            return false;
        }
    }
}
