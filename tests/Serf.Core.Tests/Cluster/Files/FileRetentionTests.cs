using System.Linq;
using Serf.Cluster;
using Serf.Simulation.Files;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Cluster.Files;

/// <summary>What happens to files after minutes and hours. The times are virtual seconds.</summary>
public sealed class FileRetentionTests
{
    private readonly FileCluster _cluster = new(seed: 1, machineCountMax: 1);
    private readonly FileMachine _machine;

    public FileRetentionTests()
    {
        _cluster.World.Chaos.Skip();
        _machine = _cluster.Add();
        _cluster.RunUntil(_cluster.Unfinished);
    }

    [Fact]
    public void After_a_restart_the_files_of_a_command_wait_for_a_rollout_and_then_go()
    {
        SentFiles ofEvent = Deploy();
        SentFiles ofCommand = new(_cluster.World.Random, 0);
        FileAgent agent = _machine.Agent!;
        _machine.Uploaded.Add(ofCommand.Id);
        agent.Host.Enter(() => agent.Host.Serf.Files.Uploads.Begin(ofCommand.Manifest.Bytes, new EventTarget([], Tags.Empty).With(new RemoteCommand(1)), static (error, _) => Assert.Null(error)));
        _cluster.Run(5);

        _cluster.Restart(agent, isOrderly: false, downSeconds: 1);

        _cluster.Run(3000);
        Assert.True(_machine.Disk.Has(ofCommand.Id));
        _cluster.Run(700);
        Assert.Equal((true, false), (_machine.Disk.Has(ofEvent.Id), _machine.Disk.Has(ofCommand.Id)));
    }

    [Fact]
    public void Old_files_give_way_when_other_programs_fill_the_disk_and_the_newest_stay()
    {
        SentFiles[] sent = [Deploy(), Deploy(), Deploy(), Deploy()];
        _cluster.Run(700);
        Assert.All(sent, files => Assert.True(_machine.Disk.Has(files.Id)));

        _machine.Disk.Capacity = 700_000;
        _cluster.Run(700);
        Assert.Equal([false, false, true, true], sent.Select(files => _machine.Disk.Has(files.Id)));

        _machine.Disk.Capacity = 0;
        _cluster.Run(700);
        Assert.Equal([false, false, false, true], sent.Select(files => _machine.Disk.Has(files.Id)));
    }

    private SentFiles Deploy()
    {
        SentFiles files = new(_cluster.World.Random, 100_000);
        Assert.Null(_cluster.SendAndWait(_machine.Agent!, _cluster.Plan(files)));
        _cluster.Run(5);
        return files;
    }
}
