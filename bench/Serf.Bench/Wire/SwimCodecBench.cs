using System;
using BenchmarkDotNet.Attributes;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Bench.Wire;

/// <summary>Writes and reads single messages of the gossip layer.</summary>
public class SwimCodecBench
{
    private readonly byte[] _buffer = new byte[512];
    private readonly byte[] _ping = new byte[WireCodec.SizeOf(Samples.Ping)];
    private readonly byte[] _indirectPing = new byte[WireCodec.SizeOf(Samples.IndirectPing)];
    private readonly byte[] _ack = new byte[WireCodec.SizeOf(Samples.Ack)];
    private readonly byte[] _nack = new byte[WireCodec.SizeOf(Samples.Nack)];
    private readonly byte[] _suspect = new byte[WireCodec.SizeOf(Samples.Suspect)];
    private readonly byte[] _alive = new byte[WireCodec.SizeOf(Samples.Alive)];
    private readonly byte[] _dead = new byte[WireCodec.SizeOf(Samples.Dead)];

    public SwimCodecBench()
    {
        WireCodec.Write(Samples.Ping, _ping);
        WireCodec.Write(Samples.IndirectPing, _indirectPing);
        WireCodec.Write(Samples.Ack, _ack);
        WireCodec.Write(Samples.Nack, _nack);
        WireCodec.Write(Samples.Suspect, _suspect);
        WireCodec.Write(Samples.Alive, _alive);
        WireCodec.Write(Samples.Dead, _dead);
    }

    [Benchmark]
    public int EncodePing() => WireCodec.Write(Samples.Ping, _buffer);

    [Benchmark]
    public int DecodePing() => (int)WireCodec.Read(_ping.AsSpan(1), out Ping _);

    [Benchmark]
    public int EncodeIndirectPing() => WireCodec.Write(Samples.IndirectPing, _buffer);

    [Benchmark]
    public int DecodeIndirectPing() => (int)WireCodec.Read(_indirectPing.AsSpan(1), out IndirectPing _);

    [Benchmark]
    public int EncodeAck() => WireCodec.Write(Samples.Ack, _buffer);

    [Benchmark]
    public int DecodeAck() => (int)WireCodec.Read(_ack.AsSpan(1), out Ack _);

    [Benchmark]
    public int EncodeNack() => WireCodec.Write(Samples.Nack, _buffer);

    [Benchmark]
    public int DecodeNack() => (int)WireCodec.Read(_nack.AsSpan(1), out Nack _);

    [Benchmark]
    public int EncodeSuspect() => WireCodec.Write(Samples.Suspect, _buffer);

    [Benchmark]
    public int DecodeSuspect() => (int)WireCodec.Read(_suspect.AsSpan(1), out Suspect _);

    [Benchmark]
    public int EncodeAlive() => WireCodec.Write(Samples.Alive, _buffer);

    [Benchmark]
    public int DecodeAlive() => (int)WireCodec.Read(_alive.AsSpan(1), out Alive _);

    [Benchmark]
    public int EncodeDead() => WireCodec.Write(Samples.Dead, _buffer);

    [Benchmark]
    public int DecodeDead() => (int)WireCodec.Read(_dead.AsSpan(1), out Dead _);
}
