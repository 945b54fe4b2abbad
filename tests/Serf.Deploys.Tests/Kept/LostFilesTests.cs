using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Kept;
using Xunit;

namespace Serf.Deploys.Tests.Kept;

/// <summary>No node has the files of a kept deploy. A server has failed to fetch them once, and is trying again.</summary>
public sealed class LostFilesTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private readonly Machine _sender;
    private readonly Machine _server;
    private readonly SentFiles _files;
    private readonly EventTarget _app;

    public LostFilesTests()
    {
        (_sender, _server) = (_cluster.Add(), _cluster.Add());
        Machine absent = _cluster.Add();
        _cluster.Form(3);
        _cluster.Run(5);

        // It may come back with the files, so each fetch waits for minutes.
        absent.Agent!.Kill(isPowerLost: true);
        _files = new SentFiles(_cluster.Random, 100);
        _app = RecordOf(serial: 1).With(new EventFiles(_files.Id));
        Keep("app", _app);
        _cluster.RunUntil(() => _server.Agent!.ShowsFailureOf(ByteString.FromText("app")) ? null : "no fetch fails", seconds: 180);
        _cluster.Run(15);
    }

    [Fact]
    public void Another_name_does_not_wait_for_that()
    {
        Keep("config", RecordOf(serial: 2));
        _cluster.Run(15);

        Assert.Equal("config", Assert.Single(_server.Runs).Event.Name.ToString());
    }

    [Fact]
    public void The_server_catches_up_when_the_files_are_back()
    {
        _files.Upload(_sender.Agent!, _app, static error => Assert.Null(error));
        _cluster.Run(60);

        Assert.Equal("app", Assert.Single(_server.Runs).Event.Name.ToString());
    }

    private static EventTarget RecordOf(ulong serial) => EventTarget.Of([], []).With(new KeepMark(KeepStep.Record, serial))
        .With(new RemoteCommand(60)).With(new KeptDetails { Label = "v1", FirstSerial = serial });

    private void Keep(string name, EventTarget record)
    {
        SimAgent agent = _sender.Agent!;
        byte[] command = "install"u8.ToArray();
        ByteString wireName = new KeptSubject(name, isDeploy: true).WireNameOf(record, command, agent.WallTime, SimSigner.Key);
        agent.Send(wireName, command, coalesce: false, static (_, error) => Assert.Null(error));
    }
}
