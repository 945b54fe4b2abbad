using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Xunit;

namespace Serf.Cluster.Tests.Files;

/// <summary>What happens to files after minutes and hours. The times are virtual seconds.</summary>
public sealed class FileRetentionTests
{
    private readonly FileWorkload _files;
    private readonly SimCluster _cluster;
    private readonly Machine _machine;

    public FileRetentionTests()
    {
        FileWorld world = new(seed: 1, []);
        world.Found(count: 1, static _ => 1);
        (_files, _cluster, _machine) = (world.Files, world.Cluster, world.Cluster.Machines[0]);
    }

    [Fact]
    public void After_a_restart_the_files_of_a_command_wait_for_a_rollout_and_then_go()
    {
        SentFiles ofEvent = Deploy();
        SentFiles ofCommand = new(_cluster.World.Random, 0);
        SimAgent agent = _machine.Agent!;
        ofCommand.Upload(agent, isForCommand: true, Assert.Null);
        _cluster.Run(5);

        _cluster.Restart(agent, isOrderly: false, downSeconds: 1);

        _cluster.Run(3000);
        Assert.True(_machine.Files.Has(ofCommand.Id));
        _cluster.Run(700);
        Assert.Equal((true, false), (_machine.Files.Has(ofEvent.Id), _machine.Files.Has(ofCommand.Id)));
    }

    [Fact]
    public void The_files_of_a_command_stay_for_slow_nodes_until_its_client_has_gone()
    {
        SentFiles files = new(_cluster.World.Random, 1000);
        SimAgent agent = _machine.Agent!;
        agent.Enter(node => node.Files.Uploads.Hold(default, files.Id));
        files.Upload(agent, isForCommand: true, Assert.Null);
        _cluster.Run(120);
        Assert.True(_machine.Files.HasWhole(files));

        agent.Enter(node => node.Files.Uploads.Hold(files.Id, default));

        _cluster.Run(5);
        Assert.False(_machine.Files.Has(files.Id));
    }

    [Fact]
    public void Old_files_give_way_when_other_programs_fill_the_disk_and_the_newest_stay()
    {
        SentFiles[] sent = [Deploy(), Deploy(), Deploy(), Deploy()];
        _cluster.Run(700);
        Assert.All(sent, files => Assert.True(_machine.Files.Has(files.Id)));

        _machine.Files.Capacity = 700_000;
        _cluster.Run(700);
        Assert.Equal([false, false, true, true], sent.Select(files => _machine.Files.Has(files.Id)));

        _machine.Files.Capacity = 0;
        _cluster.Run(700);
        Assert.Equal([false, false, false, true], sent.Select(files => _machine.Files.Has(files.Id)));
    }

    private SentFiles Deploy()
    {
        SentFiles files = new(_cluster.World.Random, 100_000);
        Assert.Null(_files.SendAndWait(_machine.Agent!, _files.Plan(files)));
        _cluster.Run(5);
        return files;
    }
}
