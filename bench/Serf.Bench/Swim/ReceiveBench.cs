using System;
using BenchmarkDotNet.Attributes;
using Serf.Bench.Wire;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Bench.Swim;

/// <summary>A packet from its bytes to all its effects, in a cluster of 1,000.</summary>
public class ReceiveBench
{
    private readonly SilentPeer _peer = new(memberCount: 1000);
    private readonly SilentPeer _sealing = new(memberCount: 1000, SealingBench.Keys(count: 1));
    private readonly byte[] _ping = PingPacket(checksum: false, null);
    private readonly byte[] _pingChecked = PingPacket(checksum: true, null);
    private readonly byte[] _pingSealed = PingPacket(checksum: false, SealingBench.Keys(count: 1));
    private readonly byte[] _alive;
    private readonly byte[] _compound;
    private readonly byte[] _compressed;
    private readonly byte[] _compressedSealed;

    public ReceiveBench()
    {
        byte[] alive = new byte[200];
        _alive = alive.AsSpan(0, SilentPeer.WriteAlive(500, 1, alive)).ToArray();
        _compound = Events(compress: false, null);
        _compressed = Events(compress: true, null);
        _compressedSealed = Events(compress: true, SealingBench.Keys(count: 1));
    }

    [Benchmark]
    public int PingToAck()
    {
        _peer.Receive(_ping);
        return _peer.PacketCount;
    }

    [Benchmark]
    public int PingWithChecksumToAck()
    {
        _peer.Receive(_pingChecked);
        return _peer.PacketCount;
    }

    [Benchmark]
    public int SealedPingToSealedAck()
    {
        _sealing.Receive(_pingSealed);
        return _sealing.PacketCount;
    }

    [Benchmark]
    public int AliveAlreadyKnown()
    {
        _peer.Receive(_alive);
        return _peer.PacketCount;
    }

    [Benchmark]
    public int CompoundOf20UserMessages()
    {
        _peer.Receive(_compound);
        return _peer.PacketCount;
    }

    [Benchmark]
    public int CompressedCompoundOf20UserMessages()
    {
        _peer.Receive(_compressed);
        return _peer.PacketCount;
    }

    [Benchmark]
    public int SealedCompressedCompoundOf20UserMessages()
    {
        _sealing.Receive(_compressedSealed);
        return _sealing.PacketCount;
    }

    internal static byte[] PingPacket(bool checksum, Encryption? encryption)
    {
        PacketWriter writer = new(default, compress: false, encryption);
        writer.Begin();
        byte[] ping = new byte[WireCodec.SizeOf(Samples.Ping)];
        WireCodec.Write(Samples.Ping, ping);
        writer.Add(ping);
        return writer.Finish(checksum).ToArray();
    }

    private static byte[] Events(bool compress, Encryption? encryption)
    {
        PacketWriter writer = new(default, compress, encryption);
        writer.Begin();
        for (int number = 0; number < 20; number++)
        {
            JoinIntent intent = Samples.JoinIntent;
            ByteString name = SilentPeer.NameOf(number);
            intent.Node = name.Span;
            intent.LamportTime += (uint)number;
            byte[] message = new byte[WireCodec.SizeOf(intent)];
            WireCodec.Write(intent, message);
            writer.Add(message, MessageType.User);
        }

        return writer.Finish(checksum: true).ToArray();
    }
}
