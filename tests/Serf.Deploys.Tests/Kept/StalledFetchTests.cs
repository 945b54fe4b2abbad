using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Xunit;

namespace Serf.Deploys.Tests.Kept;

/// <summary>A server's handler waits for the files of a kept event, and their only holder is cut off.</summary>
public sealed class StalledFetchTests
{
    private const int CutSeconds = 40;

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private readonly Machine _uploader;
    private readonly Machine _other;
    private readonly Machine _server;

    public StalledFetchTests()
    {
        (_uploader, _other, _server) = (_cluster.Add(), _cluster.Add(), _cluster.Add());
        _server.Handlers.AddRange(["user:site=install", "user:config=install"]);
        _cluster.Observers.Add(new CutAtFirstBatch(_uploader, _server));
        _cluster.Form(3);
        _cluster.Run(5);
    }

    private List<string> Installed => _server.Runs.ConvertAll(static run => ByteText.FromBytes(run.Event.Payload));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_later_rollout_does_not_wait_for_them(bool isTransfer)
    {
        Stall(isTransfer);

        Send(_other, "site", "later", BatchOf(serial: 2));
        _cluster.Run(CutSeconds / 2);

        Assert.Equal(["later"], Installed);
    }

    [Fact]
    public void An_attempt_that_no_batch_follows_does_not_end_the_wait()
    {
        Stall(isTransfer: false);

        Send(_other, "site", "later", StepOf(KeepStep.Attempt, serial: 2));
        _cluster.Run(2 * CutSeconds);

        Assert.Equal(["stalled"], Installed);
    }

    [Theory]
    [InlineData("config", 2)]
    [InlineData("site", 1)]
    public void Nor_does_another_name_or_the_same_rollout(string name, ulong serial)
    {
        Stall(isTransfer: false);

        Send(_other, name, "next", BatchOf(serial));
        _cluster.Run(2 * CutSeconds);

        Assert.Equal(["stalled", "next"], Installed);
    }

    private static EventTarget StepOf(KeepStep step, ulong serial) =>
        EventTarget.Of([], []).With(new KeepMark(step, serial)).With(new KeptDetails { FirstSerial = 1 });

    private static void Send(Machine sender, string name, string version, EventTarget target) => sender.Agent!.Send(
        target.AddTo(ByteString.FromText(name)), ByteText.ToBytes(version), coalesce: false,
        static (_, error) => Assert.Null(error));

    private EventTarget BatchOf(ulong serial) =>
        StepOf(KeepStep.Batch, serial).ForBatch([ByteString.FromText(_server.Name)], new(0, serial));

    private void Stall(bool isTransfer)
    {
        SentFiles files = new(_cluster.Random, 3_000_000);
        EventTarget target = BatchOf(serial: 1).With(isTransfer ? EventFiles.ToFetch(files.Id) : new(files.Id));
        files.Upload(_uploader.Agent!, target, _ => Send(_uploader, "site", "stalled", target));
        _cluster.Run(5);
        Assert.Empty(_server.Runs);
    }

    private sealed class CutAtFirstBatch(Machine uploader, Machine server) : AgentObserver
    {
        public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
        {
            if (agent.Machine == server && userEvent.Files is not null)
            {
                server.Cluster.Isolate([uploader.Slot], CutSeconds);
            }
        }
    }
}
