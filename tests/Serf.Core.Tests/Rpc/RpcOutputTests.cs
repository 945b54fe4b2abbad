using System;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Codec;
using Xunit;

namespace Serf.Core.Tests.Rpc;

/// <summary>The fields of <c>runs</c> for live output and commands (<c>docs/protocol/rpc.md#runs</c>).</summary>
public sealed class RpcOutputTests
{
    private static readonly FollowRunsRequest _plain = new(new EventId(1, 2).ToString(), Follow: true, Retry: false, 0, 0);
    private static readonly ByteString _node = ByteString.FromText("n1");

    private readonly FakeAgent _agent = new() { AuthKey = ByteString.FromText("secret"), ReadAuthKey = ByteString.FromText("look") };
    private readonly FakeOutput _output = new();
    private RpcSession _session = null!;

    public RpcOutputTests() => Connect(_agent.AuthKey);

    private IOutputSink Sink => (IOutputSink)_agent.LastRuns!;

    [Fact]
    public void The_new_fields_are_sent_only_if_they_are_set_and_reach_the_agent()
    {
        FollowRunsRequest request = _plain with { WantsOutput = true, Stops = true, UnknownTimeout = 5 };
        const string Common = "'Follow':true,'ID':'1-0000000000000002',";

        Assert.Equal("{" + Common + "'OutputSize':0,'Retry':false,'Timeout':0}", TextOf(_plain));
        Assert.Equal("{" + Common + "'Output':true,'OutputSize':0,'Retry':false,'Stop':true,'Timeout':0,'UnknownTimeout':5}", TextOf(request));
        Send(RpcCommands.Runs, request);
        Assert.Equal((request, true, false), (_agent.LastRunsRequest, Sink.WantsOutput, Sink.IsReadOnly));
        Send(RpcCommands.Runs, _plain);
        Assert.Equal((_plain, false), (_agent.LastRunsRequest, Sink.WantsOutput));
    }

    [Fact]
    public void The_read_only_token_can_follow_a_command_but_not_stop_it()
    {
        Connect(_agent.ReadAuthKey);

        Assert.Contains("the token is read-only", Send(RpcCommands.Runs, _plain with { Stops = true }));
        Assert.Null(_agent.LastRuns);
        Send(RpcCommands.Runs, _plain with { WantsOutput = true });
        Assert.True(Sink is { WantsOutput: true, IsReadOnly: true });
    }

    [Fact]
    public void A_stop_ends_the_records_of_its_number_once()
    {
        Send(RpcCommands.Runs, _plain with { WantsOutput = true });

        string reply = Send(RpcCommands.Stop, new(2));
        Assert.DoesNotContain("abandon records", _agent.Calls);
        Assert.NotEqual(reply, Send(RpcCommands.Stop, new(1)));
        Assert.Equal(reply, Send(RpcCommands.Stop, new(1)));
        _session.Closed();

        Assert.Single(_agent.Calls, "abandon records");
    }

    [Fact]
    public void Long_output_takes_several_records_and_only_the_first_has_the_gap()
    {
        Send(RpcCommands.Runs, _plain with { WantsOutput = true });
        byte[] bytes = [.. Enumerable.Range(0, 70_000).Select(static number => (byte)(number % 251))];
        Sink.Printed(_node, 7, bytes);
        Sink.Printed(_node, 0, []);
        Sink.Printed(_node, IOutputSink.UnknownSize, []);
        RunsRecord[] records = [.. _output.Units.Select(RecordIn)];

        Assert.Equal([7, 0, 0, -1], records.Select(static record => record.Skipped));
        Assert.Equal(bytes, records.SelectMany(static record => record.Output ?? []));
        Assert.All(records, static record => Assert.Equal((_node, "output"), (record.Node, record.State)));
    }

    [Fact]
    public void A_client_that_does_not_read_has_no_room_and_stays_connected()
    {
        Send(RpcCommands.Runs, _plain with { WantsOutput = true });
        _output.IsStalled = true;
        for (int count = 0; Sink.HasRoomForOutput; count++)
        {
            Assert.InRange(count, 0, 4);
            Sink.Printed(_node, 0, new byte[OutputResponder.StreamSize]);
        }

        // The responses that were on their way.
        Sink.Printed(_node, 0, new byte[9 * OutputResponse.PieceSizeMax]);
        Assert.False(_output.IsClosed);
    }

    private static RunsRecord RecordIn(byte[] unit)
    {
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(unit.AsSpan(Values.SizeOfFirst(unit)), out RunsRecord record));
        return record;
    }

    private static string TextOf(FollowRunsRequest request)
    {
        using RpcBuffer bytes = new();
        bytes.Record(request);
        return Values.Text(bytes.Written);
    }

    private void Connect(ByteString token)
    {
        _session = new(_agent, _output, new TokenGuard());
        Send(RpcCommands.Handshake, new(1));
        Send(RpcCommands.Auth, new(token));
    }

    private string Send<TRequest>(RpcCommand<TRequest> command, TRequest body)
        where TRequest : struct, IRecord
    {
        using RpcBuffer request = new();
        request.Record(new RequestHeader(command.Name, 1));
        request.Record(body);
        _session.Receive(request.Written, default);
        return _output.TakeAll();
    }
}
