using System.IO;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Docs;

/// <summary>The example programs of the manual.</summary>
internal static class Examples
{
    public static string Folder { get; } = Path.Combine(Binaries.RepositoryRoot(), "docs", "examples");

    /// <returns>The text of a file of the example deployment.</returns>
    public static string Deployment(string file) => File.ReadAllText(Path.Combine(Folder, "deployment", file));

    public static void CopyTo(string folder)
    {
        foreach (string file in Directory.GetFiles(Folder))
        {
            File.Copy(file, Path.Combine(folder, Path.GetFileName(file)));
        }
    }
}
