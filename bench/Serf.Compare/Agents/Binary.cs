using System;
using System.IO;

namespace Serf.Compare.Agents;

/// <summary>One of the two programs under comparison.</summary>
internal sealed class Binary
{
    public Binary(string label, string path)
    {
        Label = label;
        if (!File.Exists(path))
        {
            throw new ArgumentException($"{path} does not exist.");
        }

        Path = MemoryCopies.Of(System.IO.Path.GetFullPath(path), label);
        CommandResult version = Command.Run(TimeSpan.FromSeconds(10), Path, "version");
        string[] lines = version.Output.Split('\n');
        Version = (Array.Find(lines, line => line.StartsWith("Serf.Native", StringComparison.Ordinal)) ?? lines[0]).Trim();
        IsNative = version.Output.Contains("Serf.Native", StringComparison.Ordinal);
    }

    /// <summary>The name in the table.</summary>
    public string Label { get; }

    public string Path { get; }

    public string Version { get; }

    /// <summary>It is a build of this program, and not HashiCorp Serf.</summary>
    public bool IsNative { get; }

    public bool SendsFiles => HasEventFlag("-file=");

    public bool SendsLines => HasEventFlag("-stdin");

    private bool HasEventFlag(string flag) =>
        Command.Run(TimeSpan.FromSeconds(10), Path, "event", "-h").Output.Contains(flag, StringComparison.Ordinal);
}
