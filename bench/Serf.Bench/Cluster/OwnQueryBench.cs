using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using BenchmarkDotNet.Attributes;
using Serf.Bench.Swim;
using Serf.Bench.Wire;
using Serf.Cluster.Queries;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Bench.Cluster;

/// <summary>A query from this node to a cluster of 1,000: its start and the answers of all members.</summary>
public class OwnQueryBench : IQuerySink
{
    private const int MemberCount = 1000;
    private readonly SilentSerf _node = new(MemberCount);
    private readonly List<byte[]> _answers = [];
    private readonly QueryParameters _asked = new() { Name = ByteString.FromText("uptime") };
    private readonly QueryParameters _askedByTag = new()
    {
        Name = ByteString.FromText("uptime"),
        FilterTags = Tags.From([new(ByteString.FromText("role"), ByteString.FromText("^web$"))]),
    };

    private int _count;

    public OwnQueryBench()
    {
        // From this Lamport time on each one takes four bytes on the wire, so the benchmark can overwrite them.
        QueryMessage high = Samples.Query;
        high.LamportTime = 0x0100_0000;
        byte[] query = new byte[WireCodec.SizeOf(high)];
        WireCodec.Write(high, query);
        _node.Hear(query);
        for (int number = 1; number < MemberCount; number++)
        {
            ByteString name = SilentPeer.NameOf(number);
            QueryResponseMessage answer = Samples.QueryResponse;
            answer.From = name.Span;
            answer.LamportTime = 0x0100_0000;
            answer.Id = 0x0100_0000;
            byte[] message = new byte[WireCodec.SizeOf(answer)];
            WireCodec.Write(answer, message);
            _answers.Add(message);
        }
    }

    [Benchmark]
    public int BeginAndAbandonQuery()
    {
        _node.Node.BeginQuery(_asked, this, _node.Now);
        _node.Node.AbandonQuery(this);
        return _count;
    }

    [Benchmark]
    public int BeginAndAbandonQueryForATag()
    {
        _node.Node.BeginQuery(_askedByTag, this, _node.Now);
        _node.Node.AbandonQuery(this);
        return _count;
    }

    /// <summary>The cost of one answer. The start and the end of the query are shared by all of them.</summary>
    [Benchmark(OperationsPerInvoke = MemberCount - 1)]
    public int TakeAnswer()
    {
        _node.Node.BeginQuery(_asked, this, _node.Now);
        (uint time, uint id) = ((uint)_node.Node.ClockTimes.Query - 1, _node.LastQueryId);
        foreach (byte[] answer in _answers)
        {
            Span<byte> bytes = answer;
            BinaryPrimitives.WriteUInt32BigEndian(bytes[(bytes.IndexOf("LTime"u8) + 6)..], time);
            BinaryPrimitives.WriteUInt32BigEndian(bytes[(bytes.IndexOf("ID"u8) + 3)..], id);
            _node.Hear(answer);
        }

        _node.Node.AbandonQuery(this);
        return _count;
    }

    void IQuerySink.Acked(ByteString name) => _count++;

    void IQuerySink.Answered(ByteString name, byte[]? payload) => _count++;

    public void Ended()
    {
    }
}
