using System.IO;

namespace Serf.Setup.Node;

/// <summary>Where a node has its socket, which is all that a client knows of its files.</summary>
internal sealed record NodePlace(string RpcAddress)
{
    public static NodePlace Service { get; } = new("unix:///run/serf/serf.sock");

    public static NodePlace In(string directory) =>
        new("unix://" + Path.Combine(Path.GetFullPath(directory), "serf.sock"));
}
