using System.IO;
using System.Linq;
using System.Xml.Linq;

namespace Serf.Fixtures;

/// <summary>The projects that have no sockets, files, threads or clock, as the build lists them.</summary>
internal static class CoreProjects
{
    /// <summary>Each is also the name of an assembly.</summary>
    public static string[] Names { get; } = XDocument
        .Load(Path.Combine(SourceFile.RepositoryRoot, "Directory.Build.props"))
        .Descendants("CoreProjects").Single().Value.Split(';');
}
