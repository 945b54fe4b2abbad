using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading.Tasks;
using Serf.Library.Tests.Contract;
using Serf.Native;
using Serf.Native.Embedded;
using Serf.Native.Front;
using Xunit;

namespace Serf.Library.Tests.Embedded;

public sealed class EmbeddedContractTests() : ClusterContract(new NodeFixture());

/// <summary>Each member is an embedded node. Its address in 127.11.0.0/16 keeps other tests off its freed port.</summary>
internal sealed class NodeFixture : ClusterFixture
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("serf-");
    private readonly List<ISerfCluster> _nodes = [];

    public override Capabilities Capabilities => Capabilities.All;

    public static string AddressOf(ISerfCluster node) => node.Members[node.Name].Address.ToString();

    public static SerfNodeOptions Options(string name) => new()
    {
        Name = name,
        Bind = $"127.11.{Random.Shared.Next(256)}.{Random.Shared.Next(1, 255)}:0",
        Profile = NetworkProfile.Local,
    };

    public string FolderOf(string name) => Path.Join(_folder.FullName, name);

    public override async Task<ISerfCluster> AddAsync(string name, IReadOnlyDictionary<string, string> tags, bool votes)
    {
        SerfNodeOptions options = Options(name);
        options.DataDirectory = votes ? FolderOf(name) : null;
        tags.ToList().ForEach(options.Tags.Add);
        ISerfCluster node = await StartAsync(options);
        if (_nodes.Count > 1)
        {
            await JoinAsync(node, AddressOf(_nodes[0]));
        }

        return node;
    }

    public async Task<ISerfCluster> StartAsync(SerfNodeOptions options)
    {
        _nodes.Add(await SerfCluster.StartAsync(options));
        return _nodes[^1];
    }

    public override Task KillAsync(string name)
    {
        ISerfCluster node = _nodes.Last(node => node.Name == name);
        ((EmbeddedNode)((ClusterFront)node).Backend!).Post(static _ => throw new InvalidOperationException("killed"));
        return Assert.ThrowsAsync<ClusterException>(() => RunAsync(node.Completion));
    }

    public override async ValueTask DisposeAsync()
    {
        await RunAsync(Task.WhenAll(_nodes.Select(static node => node.DisposeAsync().AsTask())));
        _folder.Delete(recursive: true);
    }
}
