using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Files;

/// <summary>For a while after its start, a node cannot read the only copy of a kept version.</summary>
public sealed class UnreadableFileTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 2));
    private readonly Machine _owner;
    private readonly Machine _newcomer;
    private readonly SentFiles _files;

    public UnreadableFileTests() =>
        (_owner, _newcomer, _files) = (_cluster.Add(), _cluster.Add(), new(_cluster.Random, 1000));

    // A lasting node is a holder, and wants the files itself. An ephemeral one only serves them.
    [Theory]
    [InlineData(NodeLifetime.Lasting, true)]
    [InlineData(NodeLifetime.Lasting, false)]
    [InlineData(NodeLifetime.Ephemeral, true)]
    [InlineData(NodeLifetime.Ephemeral, false)]
    internal void The_copy_stays_and_is_served_once_the_disk_has_recovered(NodeLifetime lifetime, bool isManifest)
    {
        _owner.Lifetime = lifetime;
        KeepAndRestart(isManifest ? FileStore.ManifestName : _files.Contents[0].Name);
        _cluster.Start(_newcomer);
        _cluster.Run(300);
        Assert.Equal((true, false), (_owner.Files.HasWhole(_files), _newcomer.Files.HasWhole(_files)));

        _owner.Files.UnreadableName = null;

        _cluster.RunUntil(() => _newcomer.Files.HasWhole(_files) ? null : "the copy is not served", 1800, step: 1);
    }

    [Fact]
    public void A_copy_without_a_readable_piece_counts_as_no_source()
    {
        KeepAndRestart(_files.Contents[0].Name);
        _cluster.Run(300);

        _cluster.Start(_newcomer);
        _cluster.Run(60);

        Assert.True(_owner.Files.HasWhole(_files));
        Assert.Null(_owner.Agent!.Host.Serf.Files.ManifestOf(_files.Id));
        Assert.Empty(_newcomer.Files.WrittenAt);
    }

    [Fact]
    public void The_copy_stays_when_another_upload_of_it_finds_no_room()
    {
        _owner.Lifetime = NodeLifetime.Ephemeral;
        KeepAndRestart(FileStore.ManifestName);
        _owner.Files.Capacity = 0;
        List<string?> errors = [];

        _files.Upload(_owner.Agent!, isForCommand: false, errors.Add);
        _cluster.Run(5);

        Assert.Matches("^no room", Assert.Single(errors));
        Assert.True(_owner.Files.HasWhole(_files));
    }

    private void KeepAndRestart(string unreadableName)
    {
        _cluster.Form(1);
        SimAgent agent = _owner.Agent!;
        _files.Upload(agent, isForCommand: false, Assert.Null);
        _cluster.Run(1);
        EventTarget record = new EventTarget([], Tags.Empty).With(new EventFiles(_files.Id))
            .With(new KeepMark(KeepStep.Record, (ulong)agent.WallTime));
        agent.Send(
            record.AddTo(ByteString.FromText("site")), [1], coalesce: false, static (_, error) => Assert.Null(error));
        _cluster.Run(5);
        Assert.Single(agent.Host.Serf.Deploys.Kept.Table.Entries);

        _owner.Files.UnreadableName = unreadableName;
        _cluster.Restart(agent, isOrderly: false, downSeconds: 1);
        _cluster.Run(5);
    }
}
