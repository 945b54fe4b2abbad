using System;
using BenchmarkDotNet.Attributes;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Bench.Wire;

/// <summary>Writes and reads single messages of the Serf layer.</summary>
public class SerfCodecBench
{
    private readonly byte[] _buffer = new byte[512];
    private readonly byte[] _userEvent = new byte[WireCodec.SizeOf(Samples.UserEvent)];
    private readonly byte[] _query = new byte[WireCodec.SizeOf(Samples.Query)];
    private readonly byte[] _queryResponse = new byte[WireCodec.SizeOf(Samples.QueryResponse)];
    private readonly byte[] _leaveIntent = new byte[WireCodec.SizeOf(Samples.LeaveIntent)];
    private readonly byte[] _joinIntent = new byte[WireCodec.SizeOf(Samples.JoinIntent)];

    public SerfCodecBench()
    {
        WireCodec.Write(Samples.UserEvent, _userEvent);
        WireCodec.Write(Samples.Query, _query);
        WireCodec.Write(Samples.QueryResponse, _queryResponse);
        WireCodec.Write(Samples.LeaveIntent, _leaveIntent);
        WireCodec.Write(Samples.JoinIntent, _joinIntent);
    }

    [Benchmark]
    public int EncodeUserEvent() => WireCodec.Write(Samples.UserEvent, _buffer);

    [Benchmark]
    public int DecodeUserEvent() => (int)WireCodec.Read(_userEvent.AsSpan(1), out UserEventMessage _);

    [Benchmark]
    public int EncodeQuery() => WireCodec.Write(Samples.Query, _buffer);

    [Benchmark]
    public int DecodeQuery() => (int)WireCodec.Read(_query.AsSpan(1), out QueryMessage _);

    [Benchmark]
    public int EncodeQueryResponse() => WireCodec.Write(Samples.QueryResponse, _buffer);

    [Benchmark]
    public int DecodeQueryResponse() => (int)WireCodec.Read(_queryResponse.AsSpan(1), out QueryResponseMessage _);

    [Benchmark]
    public int EncodeLeaveIntent() => WireCodec.Write(Samples.LeaveIntent, _buffer);

    [Benchmark]
    public int DecodeLeaveIntent() => (int)WireCodec.Read(_leaveIntent.AsSpan(1), out LeaveIntent _);

    [Benchmark]
    public int EncodeJoinIntent() => WireCodec.Write(Samples.JoinIntent, _buffer);

    [Benchmark]
    public int DecodeJoinIntent() => (int)WireCodec.Read(_joinIntent.AsSpan(1), out JoinIntent _);
}
