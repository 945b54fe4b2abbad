using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Http;

/// <summary>Live output and commands on the HTTP port.</summary>
public sealed class HttpOutputTests
{
    private const string Id = "5-0000000000000006";
    private const string Waiting = """{"node":"a","state":"waiting","success":false,"counted":true,"results":[]}""";
    private const string Ended = """{"node":"a","state":"ended","success":true,"counted":true,"results":[]}""";

    private static readonly ByteString _node = ByteString.FromText("a");

    [Theory]
    [InlineData($"GET /v1/events/{Id}?")]
    [InlineData($"POST /v1/events/{Id}/retry?wait=1m&")]
    [InlineData("POST /v1/event/deploy?wait=1m&")]
    public void Output_comes_in_whole_lines_before_the_result_and_only_on_request(string start)
    {
        Assert.False(Begin(new HttpFixture(), start + "output=false").WantsOutput);

        HttpFixture bed = new();
        IOutputSink sink = Begin(bed, start + "output=true");
        Assert.True(sink.WantsOutput);
        sink.Printed(_node, 0, "one\ntw"u8);
        sink.Printed(_node, 0, "o\u001b\ncut"u8);
        sink.Printed(_node, 10, "rest\nlast"u8);
        sink.Reported(_node, new EventReport(RunState.Ended, []));
        sink.Ended();
        string[] verdict = start.Contains("wait", StringComparison.Ordinal)
            ? ["""{"kind":"done","counted":1,"succeeded":1,"failed":0,"success":true}"""]
            : [];
        Assert.Equal(
            [
                Line("one"), Line("two\\u001b"), """{"kind":"skipped","node":"a","bytes":18}""",
                """{"kind":"output","node":"a","line":"last","partial":true}""", Ended, .. verdict,
            ],
            Read(bed).Where(line => !line.StartsWith("{\"id\"", StringComparison.Ordinal)));
        Assert.True(bed.Output.IsClosed);
        Assert.Empty(bed.Feeds.OutputReaders);
    }

    [Fact]
    public void A_node_that_has_not_finished_has_its_result_last_too()
    {
        HttpFixture bed = new();
        IOutputSink sink = Begin(bed, $"GET /v1/events/{Id}?output=true");
        sink.Reported(_node, new EventReport(RunState.Waiting, []));
        sink.Printed(_node, 0, "one\ntwo"u8);
        sink.Ended();
        Assert.Equal([Waiting, Line("one"), """{"kind":"output","node":"a","line":"two","partial":true}""", Waiting], Read(bed));
    }

    [Fact]
    public void A_tail_keeps_the_last_whole_lines()
    {
        HttpFixture bed = new();
        IOutputSink sink = Begin(bed, $"GET /v1/events/{Id}?output=true&tail=8");
        Assert.Equal(8, sink.TailSize);
        sink.Printed(_node, 100, "one\ntwo\nthree\n"u8);
        Assert.Equal(["""{"kind":"skipped","node":"a","bytes":108}""", Line("three")], Read(bed));
    }

    [Fact]
    public void A_slow_client_costs_little_and_gets_everything_before_its_connection_closes()
    {
        HttpFixture bed = new();
        IOutputSink sink = Begin(bed, $"GET /v1/events/{Id}?output=true");
        bed.Output.IsStalled = true;
        sink.Printed(_node, 0, Encoding.ASCII.GetBytes(new string('\n', 100_000)));
        sink.Reported(_node, new EventReport(RunState.Ended, []));
        sink.Ended();

        while (!bed.Output.IsClosed)
        {
            for (int turn = 0; turn < 100; turn++)
            {
                Assert.False(bed.Session.SendLate(bed.Now));
                bed.Pass(TimeSpan.FromMinutes(1));
            }

            Assert.InRange(bed.Output.PendingSize, 1, Limits.RpcStreamSizeKept + 200_000);
            Assert.False(bed.Output.IsClosed);
            Assert.True(!sink.HasRoomForOutput || bed.Output.PendingSize < Limits.RpcStreamSizeKept);
            bed.Output.PendingSize = 0;
            bed.Session.SendLate(bed.Now);
        }

        Assert.Equal([.. Enumerable.Repeat(Line(""), 100_000), Ended], Read(bed));
    }

    [Fact]
    public void No_more_output_is_fetched_while_some_waits_for_the_client()
    {
        HttpFixture bed = new();
        IOutputSink sink = Begin(bed, $"GET /v1/events/{Id}?output=true");
        sink.Printed(_node, 0, "one\n"u8);
        Assert.False(sink.HasRoomForOutput);
        Read(bed);
        Assert.True(sink.HasRoomForOutput);
        bed.Output.PendingSize = Limits.RpcStreamSizeKept;
        Assert.False(sink.HasRoomForOutput);
    }

    [Fact]
    public void Too_many_readers_of_output_are_refused_before_an_event_is_sent()
    {
        HttpFixture first = new();
        List<HttpFixture> readers = [.. Enumerable.Range(0, 24).Select(_ => new HttpFixture(first))];
        foreach (HttpFixture reader in readers)
        {
            Assert.Equal(readers.IndexOf(reader) >= 16, first.Feeds.OutputRejection(isReadOnly: true) is not null);
            Begin(reader, $"GET /v1/events/{Id}?output=true");
        }

        (int, string) refusal = (503, "{\"error\":\"too many clients follow output\"}\n");
        Assert.Equal(refusal, first.Get($"/v1/events/{Id}?output=true"));
        Assert.Equal(refusal, first.Get("/v1/event/deploy?wait=1m&output=true", method: "POST"));
        Assert.Empty(first.Agent.Calls);

        readers[0].Session.Closed();
        Assert.True(Begin(first, $"GET /v1/events/{Id}?output=true").WantsOutput);
    }

    [Theory]
    [InlineData("/v1/event/a?output=true", "output needs wait")]
    [InlineData("/v1/event/a?wait=1s&output=yes", "output must be true or false")]
    [InlineData("/v1/event/a?wait=1s&tail=9", "tail needs output=true")]
    [InlineData($"/v1/events/{Id}/retry?output=true&tail=0", "tail must be at least 1")]
    [InlineData($"/v1/events/{Id}/retry?output=true&tail=-1", "tail must be a number up to 16777216")]
    [InlineData("/v1/event/run?tag=%00run=t60", "a command cannot be sent over HTTP: use serf run")]
    [InlineData("/v1/event/run%00%C1%00%04%00run%03t60", "a command cannot be sent over HTTP: use serf run")]
    [InlineData("/v1/event/other?node=a&tag=%00run=t60&tag=b=c", "a command cannot be sent over HTTP: use serf run")]
    public void A_wrong_request_does_nothing(string path, string error)
    {
        foreach (string signature in (string[])["", "signature=" + new string('0', 152)])
        {
            HttpFixture bed = new();
            string whole = path + (path.Contains('?', StringComparison.Ordinal) ? "&" : "?") + signature;
            if (signature.Length > 0 && path.Contains("%C1", StringComparison.Ordinal))
            {
                whole = path.Replace("%00%C1", $"%00%C2{new string('x', 76)}%00%C1", StringComparison.Ordinal);
            }

            Assert.Equal((400, $"{{\"error\":\"{error}\"}}\n"), bed.Get(whole, method: "POST"));
            Assert.Empty(bed.Agent.Calls);
        }
    }

    [Theory]
    [InlineData("*,run&files=true", false)]
    [InlineData("user:run,run", false)]
    [InlineData("command,run", true)]
    public void Only_a_client_that_asks_for_commands_hears_of_them(string types, bool isTold)
    {
        UserEvent command = Command(1);
        HttpFixture bed = new();
        bed.Get("/v1/events?type=" + types);
        bed.Deliver(command);
        bed.Feeds.Publish(new HistoryEntry(5, HistoryEntry.Run, "run", command.Id, Command: "df") { IsCommand = true });

        string[] records = [.. bed.Take().Split('\n').Where(line => line.StartsWith("data: ", StringComparison.Ordinal))];
        Assert.Equal(isTold ? ["command", "run"] : [], records.Select(record => record.Split('"')[3]));
        Assert.All(records, record => Assert.Contains($"\"id\":\"{command.Id}\",\"command\":\"df\"", record, StringComparison.Ordinal));
    }

    [Fact]
    public void Commands_do_not_displace_an_event_named_run()
    {
        HttpFixture bed = new();
        bed.Deliver(new UserEvent(1, RemoteCommand.EventName, "mine"u8.ToArray(), coalesce: false));
        Enumerable.Range(2, 20).ToList().ForEach(time => bed.Deliver(Command((ulong)time)));
        Assert.Contains("\"mine\"", bed.Get("/v1/events?per_name=1").Body, StringComparison.Ordinal);
    }

    private static UserEvent Command(ulong time) => new(
        time, new EventTarget([], Tags.Empty).With(new RemoteCommand(60)).AddTo(RemoteCommand.EventName), "df"u8.ToArray(), false);

    private static IOutputSink Begin(HttpFixture bed, string request)
    {
        bed.Session.Receive(Encoding.ASCII.GetBytes(request + " HTTP/1.0\r\n\r\n"), bed.Now);
        return (IOutputSink)bed.Agent.LastRuns!;
    }

    private static string Line(string text) => $$"""{"kind":"output","node":"a","line":"{{text}}"}""";

    private static string[] Read(HttpFixture bed)
    {
        Assert.True(bed.Session.SendLate(bed.Now));
        return bed.Take().Split("\r\n\r\n")[^1].Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }
}
