using Serf.Platform;

namespace Serf.Linux.Processes;

/// <summary>The programs of this machine.</summary>
internal static class ForegroundProgram
{
    /// <param name="path">The variable PATH.</param>
    /// <returns>Null, or why the program cannot start.</returns>
    public static string? Check(string program, string? path, out string file)
    {
        file = SearchPath.Find(program, path) ?? "";
        return file.Length == 0 ? "was not found or is not executable" : null;
    }
}
