using System.IO;
using Serf.Compare.Agents;
using Serf.Compare.Measures;

namespace Serf.Compare.Broker;

/// <summary>The program of release 1.20, to which some goals refer.</summary>
internal sealed class EarlierRelease(string path)
{
    private Binary? _binary;

    /// <returns>Null if it is missing. The round gets a remark then.</returns>
    public Binary? Find(Round round)
    {
        if (!File.Exists(path))
        {
            round.Remark($"release 1.20 is left out: {path} is missing; `make {Options.DefaultRelease}` builds it");
            return null;
        }

        return _binary ??= new Binary("release", path);
    }
}
