using System;
using System.IO;
using System.Linq;
using System.Net;
using System.Security.Cryptography;

namespace Serf.Compare.Agents;

/// <summary>Starts clusters as the manual sets them up: encrypted, and with an event store on every node.</summary>
internal sealed class ProductionSetup : IDisposable
{
    /// <summary>For the names of figures.</summary>
    public const string Words = ", encrypted and stored";

    // This place is deleted after an interrupt, too.
    private readonly DirectoryInfo _directory = Directory.CreateDirectory(Path.Combine(Node.OutputFolder, $"{Guid.NewGuid():N}"));

    public string PathOf(string name) => Path.Combine(_directory.FullName, name);

    /// <summary>Limits the event store. One with room would put off its packing until a burst is over.</summary>
    public string SmallStoreFlag()
    {
        string path = PathOf("store.json");
        File.WriteAllText(path, """{"event_store_size": "4MiB"}""");
        return $"-config-file={path}";
    }

    /// <param name="flags">More flags for the agent of each number.</param>
    /// <param name="join">The flag by which they join the first one.</param>
    public AgentCluster Start(
        Binary binary, int count, Func<int, string[]>? flags = null, string join = "-join", int limitSeconds = 120)
    {
        string key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        return new AgentCluster(
            [.. Enumerable.Repeat(binary, count)],
            limitSeconds,
            join,
            groupSize: count > 100 ? 20 : 10,
            number => [$"-encrypt={key}", $"-event-store={PathOf($"{number}")}", .. flags?.Invoke(number) ?? []],
            isPaced: count > 100);
    }

    /// <summary>
    /// Starts agents from the files that <c>serf init</c> writes. Unlike those of <see cref="Start"/>, they also have a
    /// snapshot, the default log level, and RPC on a Unix socket.
    /// </summary>
    /// <param name="flags">More flags for the agent of each number.</param>
    /// <param name="addresses">Those of the agent of each number; by default on loopback.</param>
    public AgentCluster Init(
        Binary binary, int count, Func<int, string[]>? flags = null,
        Func<int, (IPAddress Bound, IPAddress Advertised)>? addresses = null)
    {
        addresses ??= static number => (Node.IpOf(number), Node.IpOf(number));
        NodeHome[] homes = [.. Enumerable.Range(0, count)
            .Select(number => new NodeHome(binary, PathOf($"{number}"), number, addresses(number)))];
        Array.ForEach(homes[1..], home => home.TakeKeyOf(homes[0]));
        return new AgentCluster(
            [.. Enumerable.Repeat(binary, count)], limitSeconds: 60, "-join", groupSize: 10,
            flags ?? (static _ => []), homes: homes);
    }

    public void Dispose() => _directory.Delete(recursive: true);
}
