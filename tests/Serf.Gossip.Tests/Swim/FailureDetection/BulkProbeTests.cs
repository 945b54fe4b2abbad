using System;
using System.Linq;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Gossip.Tests.Swim.FailureDetection;

public sealed class BulkProbeTests
{
    private const int MemberCount = 10;
    private const int SuspectCount = 3;

    private readonly SwimWorld _world = new(1);

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, false, false)]
    [InlineData(true, true, true)]
    public void A_node_that_is_short_of_CPU_time_probes_all_members_only_if_relays_are_silent(
        bool lags, bool areRelaysSilent, bool probesAll)
    {
        SwimHost host = WithSuspects();
        int pingCountMax = 0;
        int relayedCount = 0;

        for (int step = 0; step < 2000; step++)
        {
            if (lags && step % 100 == 0)
            {
                host.Node.RecordLag(TimeSpan.FromMilliseconds(100), _world.Now);
            }

            int oldCount = host.Sent.Count;
            _world.Run(TimeSpan.FromMilliseconds(10));
            SentPacket[] sent = [.. host.Sent.Skip(oldCount)];
            pingCountMax = Math.Max(pingCountMax, sent.Count(static packet => packet.Has(MessageType.Ping)));
            relayedCount += sent.Count(static packet => packet.Has(MessageType.IndirectPing));
            Array.ForEach(sent, packet => Answer(host, packet, areRelaysSilent));
        }

        Assert.NotEqual(0, relayedCount);
        Assert.Equal(probesAll, pingCountMax >= MemberCount - SuspectCount);
    }

    private static NodeAddress AddressOf(int member) => NodeAddress.FromIPv4(0x0A000100 + (uint)member, 7946);

    // Others have accused the first members.
    private SwimHost WithSuspects()
    {
        SwimHost host = _world.Add(
            "a", SwimOptions.Lan with { PushPullInterval = TimeSpan.Zero, DisableTcpPings = true, GossipNodes = 0 });
        for (int member = 0; member < MemberCount; member++)
        {
            host.Node.Receive(AddressOf(member), SwimMessage.Alive($"m{member}", AddressOf(member)), _world.Now);
        }

        for (int member = 0; member < SuspectCount; member++)
        {
            host.Node.Receive(AddressOf(SuspectCount), SwimMessage.Suspect($"m{member}", 1, "other"), _world.Now);
        }

        (host.Records, host.KnowsSerfNodes) = (true, true);
        return host;
    }

    private void Answer(SwimHost host, SentPacket packet, bool areRelaysSilent)
    {
        if (Enumerable.Range(0, SuspectCount).Any(member => packet.Target == AddressOf(member)))
        {
            return;
        }

        if (packet.Has(MessageType.Ping))
        {
            Assert.Equal(ReadStatus.Ok, WireCodec.Read(packet.First(MessageType.Ping), out Ping ping));
            host.Node.Receive(packet.Target, SwimMessage.Ack(ping.SequenceNumber), _world.Now);
        }

        if (packet.Has(MessageType.IndirectPing) && !areRelaysSilent)
        {
            Assert.Equal(ReadStatus.Ok, WireCodec.Read(packet.First(MessageType.IndirectPing), out IndirectPing ping));
            host.Node.Receive(packet.Target, SwimMessage.Nack(ping.SequenceNumber), _world.Now);
        }
    }
}
