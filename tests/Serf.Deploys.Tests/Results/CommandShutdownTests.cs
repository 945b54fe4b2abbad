using System;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Deploys.Results;
using Serf.Fixtures;
using Serf.Primitives;
using Xunit;

namespace Serf.Deploys.Tests.Results;

public sealed class CommandShutdownTests : IReportingStore, IOutputSink
{
    private const int OutputSize = 100_000;

    private readonly UserEvent _command = new(
        1, EventTarget.Of([], []).With(new RemoteCommand(60)).AddTo(RemoteCommand.EventName), [1], coalesce: false)
    {
        Admission = new Admission(null, null),
    };

    private long _printedSize;
    private bool _hasEnded;

    public bool WantsOutput => true;

    public bool HasRoomForOutput => true;

    // With more nodes than calls, some wait for their turn.
    [Theory]
    [InlineData(1)]
    [InlineData(12)]
    public void Stopping_nodes_stay_until_their_slow_output_has_arrived(int count)
    {
        ClusterWorld world = ClusterWorld.Joined(count + 1, seed: 1);
        SerfHost asker = world.Hosts[0];
        foreach (SerfHost host in world.Hosts.ToArray())
        {
            (host.Runs, host.Outputs) = (this, host == asker ? null : new SlowOutput(world));
            if (host != asker)
            {
                host.Serf.Deploys.Commands.OnBegun(_command, world.Now);
                host.Serf.Deploys.Commands.OnEnded(_command, world.Now);
                host.Serf.Deploys.Commands.Finish(_ => world.Kill(host), world.Now);
            }
        }

        Assert.Null(asker.Serf.BeginRunWatch(
            _command.Id, true, default, Limits.RunOutputSizeMax, TimeSpan.FromMinutes(1), this, world.Now));
        world.Run(30);

        Assert.Equal((true, (long)count * OutputSize), (_hasEnded, _printedSize));
        Assert.Equal([asker], world.Hosts);
    }

    void IHandlerResultStore.Report(EventId id, Action<EventReport> found) => found(
        new(RunState.Ended, [new("run", 1, "", default, 0, [], true) { IsShortened = true }])
        {
            Rules = new CommandWatch(_command.Command!, startsUntil: 0),
        });

    void IOutputSink.Printed(ByteString node, long skipped, ReadOnlySpan<byte> bytes) => _printedSize += bytes.Length;

    void IResultSink.Reported(ByteString node, EventReport report)
    {
    }

    void IResultSink.Ended() => _hasEnded = true;

    /// <summary>A piece for TCP takes longer than a stopping node waits for the next request.</summary>
    private sealed class SlowOutput(ClusterWorld world) : IOutputStore
    {
        public void Read(EventId id, long offset, int sizeMax, Action<OutputPiece, Instant> found) => world.Net.Schedule(
            TimeSpan.FromSeconds(sizeMax == OutputResponder.StreamSize ? 5 : 0),
            () => found(new(offset, new byte[Math.Min(sizeMax, OutputSize - offset)], OutputSize), world.Now));
    }
}
