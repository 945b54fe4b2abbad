using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Once.Rpc;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Rpc;

public sealed class RpcCodecTests
{
    private static readonly Tags _tags = Tags.From([new(Text("role"), Text("web")), new(Text("zone"), Text("a"))]);

    private static readonly HandlerResult _result = new(
        "./deploy.sh", 2, "exit status 3", TimeSpan.FromMilliseconds(70), 1_700_000_000_000, [1, 2], IsOver: true);

    [Fact]
    public void A_line_of_the_log_keeps_bytes_that_are_not_UTF8_both_ways()
    {
        string line = ByteText.FromBytes([(byte)'n', 0xFF, 0xC3, 0xA9]);

        byte[] written = Write(new LogRecord(line));

        Assert.Equal([0x81, 0xA3, .. "Log"u8, 0xA4, (byte)'n', 0xFF, 0xC3, 0xA9], written);
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(written, out LogRecord read));
        Assert.Equal(line, read.Line);
    }

    [Fact]
    public void Fields_are_read_in_any_order()
    {
        AssertAnyOrder(new RequestHeader(Text("event"), 7));
        AssertAnyOrder(new ResponseHeader("refused", 7));
        AssertAnyOrder(new EventRequest(Text("deploy"), [1], Coalesce: true, Lifetime: 600));
        AssertAnyOrder(new ForceLeaveRequest(Text("n1"), Prune: true));
        AssertAnyOrder(new JoinRequest([Text("a"), Text("b")], Replay: true));
        AssertAnyOrder(new MembersFilteredRequest(_tags, Text("alive"), Text("n.*"), Release: true));
        AssertAnyOrder(new TagsRequest(_tags, [Text("old")]));
        AssertAnyOrder(new RespondRequest(3, [1]));
        AssertAnyOrder(new QueryRequest([Text("n1")], _tags, true, 2, 5, Text("load"), [], Prompt: true, Reports: true));
        AssertAnyOrder(new FollowRunsRequest("12-00000000000000ff", Follow: true, Retry: true, 9, 100));
        AssertAnyOrder(new OnceRequest(Text("backup"), 5, TimeSpan.FromHours(1), TimeSpan.FromSeconds(15))
        {
            NameSize = 3,
            AllowsOverlap = true,
            ReportsRun = true,
        });
        AssertAnyOrder(new OnceReply("won", "n1", "ticket"));
        AssertAnyOrder(new OnceRunRequest(Text("backup"), 3, TimeSpan.FromHours(1), "ticket", "ended", "exit status 0"));
        AssertAnyOrder(new HistoryRequest(1_700_000_000_000, "deploy", Follow: true, "n1") { OtherNodes = [Text("n2")] });
        AssertAnyOrder(new HistoryRequest(1, "", Follow: true, "n1")
        {
            OtherNodes = [Text("n2")], Last = 5, OnlyNodes = true, Folds = true, OnlyEvents = true, LeftOut = [Text("mail")], OnlyNewest = [Text("new")],
        });
        AssertAnyOrder(new QueryRecord("response", Text("n1"), [1]));
        AssertAnyOrder(new RunsRecord(Text("n1"), new EventReport(RunState.Ended, [_result, _result], KeepsEvents: true)));
        AssertAnyOrder(new ResultRecord(_result));
        AssertAnyOrder(new HistoryRecord(new HistoryEntry(
            1_700_000_000_000, "run", "deploy", new EventId(12, 255), [1], 77, "failed", "./a", TimeSpan.FromSeconds(1))
        {
            LastLine = "no room",
            Version = "v2",
        }));
        AssertAnyOrder(new HandlerList([new HandlerState("user", "./a", true, true, 3, 9, "ok")], 40));
        AssertAnyOrder(new RpcMember(
            Text("n1"), NodeAddress.FromIPv4(0x7F000001, 7946), _tags, "failed", new NodeVersions(1, 5, 2, 3, 6, 4))
        {
            IsDetailed = true, Release = "1.1.0", Since = 1_700_000_000_000, Reason = "no answer",
        });
    }

    [Fact]
    public void A_list_has_its_values_in_the_order_of_the_reference()
    {
        byte[] list =
        [
            0x99, 0x91, 0xA2, .. "n1"u8, 0x81, 0xA4, .. "role"u8, 0xA3, .. "web"u8, 0xC3, 0x02, 0x05, 0xA4, .. "load"u8,
            0xC4, 0x01, 0x09, 0xC3, 0xC3,
        ];

        Assert.Equal(ReadStatus.Ok, WireCodec.Read(list, out QueryRequest query));

        Assert.Equal([Text("n1")], query.FilterNodes);
        Assert.Equal(Text("web"), query.FilterTags["role"u8]);
        Assert.Equal((2, 5L, "load"), (query.RelayFactor, query.Timeout, query.Name.ToString()));
        Assert.Equal([9], query.Payload);
        Assert.True(query.RequestAck && query.Prompt && query.Reports);
    }

    [Fact]
    public void A_list_in_a_request_has_a_limit()
    {
        IReadOnlyList<ByteString> names = [.. new ByteString[Limits.RpcListCountMax + 1]];

        Assert.Equal(ReadStatus.TooLarge, WireCodec.Read(Write(new JoinRequest(names, false)), out JoinRequest _));
    }

    private static ByteString Text(string text) => ByteString.FromText(text);

    private static byte[] Write<TRecord>(TRecord record)
        where TRecord : struct, IRecord
    {
        using RpcBuffer output = new();
        output.Record(record);
        return output.Written.ToArray();
    }

    /// <summary>Reads the record with its fields in reverse order, and an unknown field between them.</summary>
    private static void AssertAnyOrder<TRecord>(TRecord record)
        where TRecord : struct, IRecord
    {
        byte[] written = Write(record);
        List<byte> reversed = [];
        MsgpackReader reader = new(written);
        Assert.Equal(ReadStatus.Ok, reader.ReadMapHeader(15, out int count));
        for (int field = 0; field < count; field++)
        {
            int start = reader.Consumed;
            Assert.Equal(ReadStatus.Ok, reader.Skip(Limits.MsgpackDepthMax));
            Assert.Equal(ReadStatus.Ok, reader.Skip(Limits.MsgpackDepthMax));
            reversed.InsertRange(0, written.AsSpan(start..reader.Consumed));
            reversed.InsertRange(0, [0xA1, (byte)'?', 0x90]);
        }

        reversed.InsertRange(0, [0xDE, 0, (byte)(2 * count)]);

        Assert.Equal(ReadStatus.Ok, WireCodec.Read(reversed.ToArray(), out TRecord read));
        if (read is RpcMember member)
        {
            member.IsDetailed = true;
            read = (TRecord)(object)member;
        }

        Assert.Equal(written, Write(read));
    }
}
