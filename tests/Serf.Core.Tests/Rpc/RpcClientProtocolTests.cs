using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Rpc;

/// <summary>A connection that lives for months keeps only what is open.</summary>
public sealed class RpcClientProtocolTests
{
    [Fact]
    public void Ended_queries_and_stopped_streams_are_forgotten_and_their_late_records_skipped()
    {
        using RpcClientProtocol calls = new();
        for (int round = 0; round < 1000; round++)
        {
            ulong query = calls.Send(RpcCommands.Query, new([], Tags.Empty, true, 0, 0, default, null));
            ulong stream = calls.Send(RpcCommands.Stream, new(default));
            ulong stop = calls.Send(RpcCommands.Stop, new(stream));
            calls.Sent();
            using RpcBuffer agent = new();
            agent.Record(new ResponseHeader("", query));
            agent.Record(new ResponseHeader("", stream));
            Record(agent, query, new QueryRecord(RpcNames.Done, default, null));
            Record(agent, query, new QueryRecord(RpcNames.Ack, default, null));
            Record(agent, stream, new MarkRecord(isGap: true));
            agent.Record(new ResponseHeader("", stop));
            Record(agent, stream, new MarkRecord(isGap: true));
            Assert.Equal([query, stream, query, stream, stop], Take(calls, agent));
            Assert.Null(calls.Error);
            Assert.Equal(0, calls.OpenCount);
        }
    }

    [Fact]
    public void A_query_cannot_be_stopped_and_a_number_that_was_never_sent_is_an_error()
    {
        using RpcClientProtocol calls = new();
        ulong query = calls.Send(RpcCommands.Query, new([], Tags.Empty, true, 0, 0, default, null));
        ulong stop = calls.Send(RpcCommands.Stop, new(query));
        using RpcBuffer agent = new();
        agent.Record(new ResponseHeader("", query));
        agent.Record(new ResponseHeader("", stop));
        Record(agent, query, new QueryRecord(RpcNames.Done, default, null));
        agent.Record(new ResponseHeader("", stop + 1));
        Assert.Equal([query, stop, query], Take(calls, agent));
        Assert.Equal("response to no request", calls.Error);
    }

    [Fact]
    public void A_client_reads_every_record_of_a_stream()
    {
        ByteString name = ByteString.FromText("n");
        ReceivedEvent user = Read(new StreamRecord(new UserEvent(3, name, [1, 2], false), 0));
        Assert.Equal(("user", name), (user.Kind, user.Name));
        Assert.Equal([1, 2], user.Payload);

        MemberInfo member = new(name, default, Tags.Empty, MemberStatus.Failed, default);
        ReceivedEvent failed = Read(new StreamRecord(new MemberEvent(SerfEventKind.MemberFailed, [member]), 0));
        Assert.Equal(("member-failed", name), (failed.Kind, Assert.Single(failed.Members).Name));
        Assert.Equal(RpcNames.Gap, Read(new MarkRecord(isGap: true)).Kind);
    }

    private static ReceivedEvent Read<TRecord>(TRecord record)
        where TRecord : struct, IRecord
    {
        using RpcBuffer bytes = new();
        bytes.Record(record);
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(bytes.Written, out ReceivedEvent received));
        return received;
    }

    private static void Record<TRecord>(RpcBuffer agent, ulong sequence, TRecord record)
        where TRecord : struct, IRecord
    {
        agent.Record(new ResponseHeader("", sequence));
        agent.Record(record);
    }

    private static List<ulong> Take(RpcClientProtocol calls, RpcBuffer agent)
    {
        calls.Receive(agent.Written);
        List<ulong> taken = [];
        while (calls.TryTake(out RpcResponse? response))
        {
            taken.Add(response!.Sequence);
        }

        return taken;
    }
}
