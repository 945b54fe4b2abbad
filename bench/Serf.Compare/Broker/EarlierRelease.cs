using System.IO;
using Serf.Compare.Agents;
using Serf.Compare.Measures;

namespace Serf.Compare.Broker;

/// <summary>The program of the release to which some goals refer.</summary>
internal sealed class EarlierRelease(string path)
{
    public const string Version = "2.0";
    public const string DefaultPath = $"artifacts/releases/{Version}.0";

    private Binary? _binary;

    /// <returns>Null if it is missing. The round gets a remark then.</returns>
    public Binary? Find(Round round)
    {
        if (!File.Exists(path))
        {
            round.Remark($"release {Version} is left out: {path} is missing; `make {DefaultPath}` builds it");
            return null;
        }

        return _binary ??= new Binary("release", path);
    }
}
