using System;
using System.IO;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Agent.State;
using Serf.Primitives;
using Serf.Setup.Agent;
using Serf.Setup.Node;
using Xunit;

namespace Serf.Tests.Setup;

public sealed class StoredDataTests : IDisposable
{
    private const string Version1 = "01010101010101010101010101010101011c5952f0";

    private static readonly NodeAddress _inviter = NodeAddress.FromIPv4(0x0A000001, 7946);

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-data-").FullName;

    private StoredData Data
    {
        get
        {
            AgentConfig config = new();
            config.Add(Settings.EventStore, "events");
            config.Add(Settings.SnapshotPath, "snapshot");
            return new(config, _folder + "/keyring", _folder);
        }
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(1, 1, false, false, true)]
    [InlineData(1, 2, true, true, false)]
    [InlineData(0, 0, true, false, false)]
    [InlineData(0, 0, false, true, true)]
    [InlineData(0, 0, null, true, true)]
    [InlineData(0, 0, false, false, false)]
    [InlineData(0, 0, null, false, false)]
    [InlineData(0, 1, true, true, true)]
    [InlineData(0, 1, true, false, false)]
    [InlineData(0, 1, false, true, false)]
    [InlineData(1, 0, null, true, true)]
    [InlineData(1, 0, true, false, false)]
    public void Data_stays_only_if_it_is_of_the_cluster(int own, int offered, bool? knowsName, bool knowsInviter, bool stays)
    {
        Fill(knowsInviter ? "10.0.0.1:7946" : "10.0.0.9:7946");
        Data.Adopt(Id(own));

        Data.Enter(Admission(offered) with { KnowsName = knowsName }, _inviter, TextWriter.Null);

        string suffix = stays ? "" : ".other-cluster";
        Assert.All(
            (string[])[$"events{suffix}/head", $"snapshot{suffix}", $"snapshot.tags{suffix}"],
            name => Assert.True(File.Exists($"{_folder}/{name}"), name));
        Assert.Equal((stays, stays), (File.Exists(_folder + "/events/head"), File.Exists(_folder + "/snapshot")));
        Assert.Equal(stays && offered == 0 ? Id(own) : Id(offered), Data.ClusterId);
    }

    [Fact]
    public void Each_new_cluster_has_its_own_id_and_overwrites_nothing_that_was_set_aside()
    {
        Fill("10.0.0.1:7946");
        Data.BeginCluster(TextWriter.Null);
        ByteString first = Data.ClusterId;
        Fill("10.0.0.2:7946");

        Data.BeginCluster(TextWriter.Null);

        Assert.NotEqual(first, Data.ClusterId);
        Assert.Equal(first, ClusterFile.Read(_folder + "/events.other-cluster.2/cluster-id"));
        Assert.Contains("10.0.0.1", File.ReadAllText(_folder + "/snapshot.other-cluster"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_store_behind_a_link_is_refused_before_anything_moves()
    {
        Directory.CreateSymbolicLink(_folder + "/events", Directory.CreateDirectory(_folder + "/disk").FullName);
        Fill("10.0.0.1:7946");

        SerfException error = Assert.Throws<SerfException>(() => Data.BeginCluster(TextWriter.Null));

        Assert.Contains("it is a link", error.Message, StringComparison.Ordinal);
        Assert.True(File.Exists(_folder + "/snapshot"));
    }

    [Fact]
    public void A_node_that_keeps_its_data_takes_no_key_that_it_has_removed()
    {
        Fill("10.0.0.1:7946");
        File.WriteAllText(
            _folder + "/keyring.removed",
            "serf-removed-keys-1\n89eb0d6a8a691dae2cd15ed0369931ce0a949ecafa5c3f93f8121833646e15c3\n");

        SerfException error = Assert.Throws<SerfException>(() => Data.Enter(Admission(0), _inviter, TextWriter.Null));

        Assert.Contains("has had and removed", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_id_of_version_1_opens_unless_it_is_damaged()
    {
        byte[] file = Convert.FromHexString(Version1);
        string path = _folder + "/cluster-id";
        File.WriteAllBytes(path, file);
        Assert.Equal(Id(1), ClusterFile.Read(path));

        file[3] ^= 1;
        File.WriteAllBytes(path, file);
        Assert.True(ClusterFile.Read(path).IsEmpty);
    }

    [Fact]
    public void The_id_follows_the_earlier_fields_of_both_messages()
    {
        AdmissionResponse earlier = Admission(0) with { SignerCount = 0, Advertised = _inviter };
        AdmissionRequest back = new(new byte[32], ByteString.FromText("a"), _inviter) { IsBack = true };
        byte[] response = [.. earlier.ToBytes([7]), 1, 16, .. Id(1).Span];
        byte[] request = [.. back.ToBytes(), 16, .. Id(1).Span];

        Assert.Null(AdmissionResponse.Read(earlier.ToBytes([7]), [7])!.KnowsName);
        Assert.Equal(response, (earlier with { KnowsName = true, ClusterId = Id(1) }).ToBytes([7]));
        Assert.Equal(response, AdmissionResponse.Read(response, [7])!.ToBytes([7]));
        Assert.Equal(request, (back with { ClusterId = Id(1) }).ToBytes());
        Assert.Equal(Id(1), AdmissionRequest.Read(request)!.ClusterId);
    }

    private static ByteString Id(int number) =>
        number == 0 ? default : new([.. Enumerable.Repeat((byte)number, ClusterFile.IdSize)]);

    private static AdmissionResponse Admission(int cluster) => new("") { Keys = [new(new byte[32])], ClusterId = Id(cluster) };

    private void Fill(string peer)
    {
        Directory.CreateDirectory(_folder + "/events");
        File.WriteAllText(_folder + "/events/head", "");
        File.WriteAllText(_folder + "/snapshot", $"alive: web1 {peer}\n");
        File.WriteAllText(_folder + "/snapshot.tags", "{}");
    }
}
