using System;
using Serf.Jobs.WorkQueue;
using Serf.Simulation.Jobs;
using Serf.Wire.Framing;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>Claims pass over a node that says that it has stopped, so it must not know more than the others.</summary>
public sealed class JobStopTests
{
    [Fact]
    public void A_stopped_node_is_asked_again_when_a_member_returns()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Worker, JobRole.Store]).Found(3);
        script.Agent(1).Kill(isPowerLost: false);
        script.Run(10);

        Hellos hellos = FinishJobs(script, slot: 0);
        Assert.True(hellos.Last!.Has(HelloTraits.Stopped));

        script.Start(1);
        script.Run(2);
        Assert.False(hellos.Last.Has(HelloTraits.Stopped));
    }

    [Fact]
    public void A_node_whose_table_nobody_has_stored_does_not_say_that_it_has_stopped()
    {
        JobScript script = new JobScript([JobRole.Worker, JobRole.Store, JobRole.WithoutStore]).Found(3);
        script.Agent(1).Freeze(seconds: 10);

        Hellos hellos = FinishJobs(script, slot: 0);

        Assert.Equal(HelloTraits.Stopping, hellos.Last!.Traits & (HelloTraits.Stopping | HelloTraits.Stopped));
    }

    // The agent goes on running, as it does during its leave.
    private static Hellos FinishJobs(JobScript script, int slot)
    {
        Hellos hellos = new();
        bool isFinished = false;
        script.Agent(slot).PacketSent = packet => new PacketReader([]).Read(packet, hellos);
        script.Agent(slot).Enter(
            node => node.FinishWork(TimeSpan.FromSeconds(10), _ => isFinished = true, script.World.Now));
        script.RunUntil(() => isFinished);
        script.Run(0.5);
        return hellos;
    }

    private sealed class Hellos : IPacketSink
    {
        public JobHello? Last { get; private set; }

        public void Accept(MessageType type, ReadOnlySpan<byte> body) =>
            Last = type == MessageType.User && JobMessage.Read((SerfMessageType)body[0], body[1..], out _) is JobHello one
                ? one
                : Last;

        public void Reject(PacketError fault, int detail, ReadOnlySpan<byte> part) => Assert.Fail($"{fault}");
    }
}
