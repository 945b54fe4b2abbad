using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>HTTP does what the command line does, also through a proxy.</summary>
public sealed class HttpControlTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_event_runs_again_where_it_has_failed(bool hasStore)
    {
        string[] Store(string name) => hasStore ? [$"-event-store={PathOf(name)}"] : ["-event-store=off"];
        Agent a = StartWithPort("a", ["-event-handler=user=true", .. Store("a")]);
        Agent b = StartWithPort("b", [$"-event-handler=user=test -e {PathOf("mended")}", $"-join={a.Gossip}", .. Store("b")]);
        StartWithPort("c", [$"-join={a.Gossip}", .. Store("c")]);
        a.AwaitStatuses("a=alive b=alive c=alive", _patience);
        b.AwaitStatuses("a=alive b=alive c=alive", _patience);
        using HttpPort port = new(a.Address);

        string[] sent = Lines(port.Post("/v1/event/deploy?wait=30s", "v1"), status: 424);
        Assert.Equal("""{"kind":"done","counted":2,"succeeded":1,"failed":1,"success":false}""", sent[^1]);
        string id = JsonNode.Parse(sent[0])!["id"]!.GetValue<string>();
        Write("mended", "");
        string[] again = Lines(port.Post($"/v1/events/{id}/retry?wait=30s&counts=true", ""));
        Assert.Equal("""{"kind":"done","counted":2,"succeeded":2,"failed":0,"success":true}""", again[^1]);
        Assert.Equal(3, Lines(port.Get($"/v1/events/{id}")).Length);

        Assert.Equal(404, port.Get("/v1/events/99-0000000000000001").Status);
        Assert.Equal(404, port.Post("/v1/events/99-0000000000000001/retry?wait=1h", "").Status);
        Assert.Equal(404, port.Get("/v1/events/99-0000000000000001?wait=1h").Status);

        using HttpPort other = new(b.Address);
        Assert.Single(Kinds(other.Get("/v1/history?name=deploy&node=a").Body), "run");

        // Without a store, b does not learn the sender of an event that a state exchange has brought.
        HttpPort knowsSender = hasStore ? other : port;
        Assert.Equal(["event", "run"], Kinds(knowsSender.Get("/v1/history?name=deploy&node=a").Body).Order());
        Eventually.True(
            "both runs are in the history", _patience,
            () => Kinds(other.Get("/v1/history?name=deploy&node=b").Body) is ["run", "run"]);
        Assert.Equal(b.Run("history", "-format=json", "-name=deploy"), other.Get("/v1/history?name=deploy").Body);
        Assert.Equal(["run", "run"], Kinds(b.Run("history", "-format=json", "-name=deploy", "-node=b")));
        Assert.Equal(other.Get("/v1/history?name=deploy&node=b").Body, a.Run("history", "-format=json", "-name=deploy", "-node=b"));
        Assert.EndsWith("}\n{\"error\":\"no member is named 'nobody'\"}\n", other.Get("/v1/history?node=b,nobody").Body, StringComparison.Ordinal);
        CliResult wrong = b.Cli("history", "-node=nobody");
        Assert.Equal((1, "Error reading history: no member is named 'nobody'\n"), (wrong.ExitCode, wrong.Output));
    }

    [Theory]
    [InlineData("", 10)]
    [InlineData("?coalesce=true", 1)]
    public void Events_are_coalesced_only_on_request(string parameters, int runCount)
    {
        Agent agent = StartWithPort("a", [$"-event-handler=user:purge=echo run >>{PathOf("runs")}"]);
        using HttpPort port = new(agent.Address);

        Assert.All(Enumerable.Range(0, 10), page => Assert.Equal(200, port.Post("/v1/event/purge" + parameters, $"{page}").Status));

        Assert.InRange(AwaitRecorded("runs", runCount).Length, runCount, runCount == 1 ? 9 : 10);
    }

    [Fact]
    public void A_failed_member_is_awaited_and_given_up_without_control_of_the_agent()
    {
        Agent a = StartWithPort("a", []);
        Agent b = StartWithPort("b", [$"-join={a.Gossip}"]);
        a.AwaitStatuses("a=alive b=alive", _patience);
        using HttpPort port = new(a.Address);
        Eventually.True(
            "the distance is known", _patience,
            () => Json(port.Get("/v1/members?near=b"))["members"]![1]!["rtt_ms"] is not null);
        Assert.Equal("b", Json(port.Get("/v1/members?near=b"))["members"]![0]!["name"]!.GetValue<string>());
        Assert.Equal("a", Json(port.Get("/v1/members?near"))["members"]![0]!["name"]!.GetValue<string>());
        Assert.Equal(403, port.Post("/v1/members/b/force-leave", "").Status);
        Assert.Equal(403, port.Post("/v1/leave", "").Status);

        using StreamReader wait = Begin(a.Address, "GET /v1/members?status=failed&wait=1h");
        b.Process.Send(Signal.Kill);
        Assert.Equal("b", JsonNode.Parse(wait.ReadToEnd())!["members"]![0]!["name"]!.GetValue<string>());

        Assert.Equal((200, "{}\n"), port.Post("/v1/members/b/force-leave", ""));
        Assert.Equal("left", Json(port.Get("/v1/members/b"))["status"]!.GetValue<string>());
    }

    [Fact]
    public void Answers_have_the_JSON_of_the_commands()
    {
        string first = Convert.ToBase64String(new byte[32]);
        string second = Convert.ToBase64String(new byte[16]);
        string control = "-config-file=" + Write("serf.json", """{"http_control": true}""");
        Agent agent = StartWithPort(
            "a", [control, "-event-handler=user=true", "-tag=old=1", $"-keyring-file={Write("keys", $"[\"{first}\"]")}"]);
        using HttpPort stranger = new(agent.Address);
        using HttpPort port = new(agent.Address, (string)Printed("dashboard")["token"]!);

        Assert.Equal(401, stranger.Get("/v1/keys").Status);
        Assert.Equal(200, port.Post("/v1/keys/install", second).Status);
        Assert.Equal(409, port.Post("/v1/keys/remove", first).Status);
        Assert.Equal(200, port.Post("/v1/keys/use", second).Status);
        Assert.Equal(200, port.Post("/v1/keys/remove", first).Status);
        Assert.Equal([second], Json(port.Get("/v1/keys"))["keys"]!.AsObject().Select(key => key.Key));
        Assert.Equal(Printed("keys", "-list").ToJsonString(), Json(port.Get("/v1/keys")).ToJsonString());
        Assert.Equal(Printed("handlers").ToJsonString(), Json(port.Get("/v1/handlers")).ToJsonString());
        Assert.Equal((200, "{\"skipped\":0}\n"), port.Post("/v1/handlers/skip?command=true", ""));
        Assert.Equal(200, port.Post("/v1/tags?set=new=2&delete=old", "").Status);
        Assert.Equal(409, port.Post($"/v1/tags?set=t=serf1:{new string('A', 100)}", "").Status);
        JsonObject info = Json(port.Get("/v1/info")).AsObject();
        Assert.Equal("""{"new":"2"}""", info["tags"]!.ToJsonString());
        Assert.Equal(Printed("info").AsObject().Select(part => part.Key), info.Select(part => part.Key));

        JsonNode Printed(params string[] words) => JsonNode.Parse(agent.Run([.. words, "-format=json"]))!;
    }

    [Fact]
    public void A_client_that_closes_its_side_gets_the_answer_and_one_that_is_gone_frees_its_place()
    {
        Agent agent = StartWithPort("a", [$"-event-handler=user=while test -e {Write("hold", "")}; do sleep 0.1; done"]);
        using (StreamReader answer = Begin(agent.Address, "POST /v1/event/a?wait=1m&output=true", closesSide: true))
        {
            File.Delete(PathOf("hold"));
            Assert.EndsWith("\"succeeded\":1,\"failed\":0,\"success\":true}\n", answer.ReadToEnd().TrimEnd(' '), StringComparison.Ordinal);
        }

        using HttpPort port = new(agent.Address);
        List<StreamReader> readers = [.. Enumerable.Range(0, 192).Select(_ => Begin(agent.Address, "GET /v1/members?wait=1h"))];
        Assert.Equal(503, port.Get("/v1/history").Status);
        readers.ForEach(reader => reader.Dispose());
        Eventually.True("there is room again", TimeSpan.FromSeconds(20), () => port.Get("/v1/history").Status == 200);
    }

    [Fact]
    public void The_page_and_all_streams_pass_a_plain_proxy()
    {
        Require.Tool("nginx");
        // Handlers that do not end, so that each line must come before the end of its answer.
        Agent agent = StartWithPort("a", [$"-event-handler=user,query=while test -d {Folder}; do sleep 0.1; done"]);
        string proxy = NextAddress();
        string temporary = string.Concat(((string[])["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
            .Select(kind => $"{kind}_temp_path {Folder}; "));
        string settings = Write("nginx.conf", $$"""
            daemon off; master_process off; pid {{PathOf("nginx.pid")}}; events { }
            http {
                access_log off; {{temporary}}
                server { listen {{proxy}}:{{HttpPort.Port}}; location / { proxy_pass http://{{agent.Address}}:{{HttpPort.Port}}; } }
            }
            """);
        SerfProcess nginx = Keep(new SerfProcess("nginx", ["-e", "stderr", "-c", settings]));
        Eventually.True("nginx listens", _patience, () => File.Exists(PathOf("nginx.pid")), nginx.Describe);
        using HttpPort port = new(proxy);
        Assert.Contains("<script", port.Get("/").Body, StringComparison.Ordinal);

        using StreamReader events = Begin(proxy, "GET /v1/events?type=user");
        using StreamReader history = Begin(proxy, "GET /v1/history?follow=true&name=deploy");
        using StreamReader members = Begin(proxy, "GET /v1/members?wait=1h");
        using StreamReader sent = Begin(proxy, "POST /v1/event/deploy?wait=1h&output=true");
        string id = JsonNode.Parse(sent.ReadLine()!)!["id"]!.GetValue<string>();
        using StreamReader results = Begin(proxy, $"GET /v1/events/{id}?wait=1h&output=true");
        using StreamReader query = Begin(proxy, "POST /v1/query/load?ack=true&timeout=5m");
        agent.Run("tags", "-set=role=web");

        Await(events, "\"name\":\"deploy\"");
        Await(history, id);
        Await(results, "\"node\":\"a\"");
        Await(query, "\"kind\":\"ack\"");
        Await(members, "\"role\":\"web\"");

        static void Await(StreamReader reader, string text)
        {
            while (!(reader.ReadLine() ?? throw new EndOfStreamException(text)).Contains(text, StringComparison.Ordinal))
            {
            }
        }
    }

    /// <summary>Sends a request, and reads the head of its answer.</summary>
    private static StreamReader Begin(string address, string line, bool closesSide = false)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = (int)_patience.TotalMilliseconds };
        socket.Connect(IPAddress.Parse(address), HttpPort.Port);
        socket.Send(Encoding.ASCII.GetBytes(line + " HTTP/1.0\r\n\r\n"));
        StreamReader reader = new(new NetworkStream(socket, ownsSocket: true));
        if (closesSide)
        {
            socket.Shutdown(SocketShutdown.Send);
        }

        Assert.Equal("HTTP/1.1 200 OK", reader.ReadLine());
        while (reader.ReadLine() is { Length: > 0 })
        {
        }

        return reader;
    }

    private static string[] Lines((int Status, string Body) answer, int status = 200)
    {
        Assert.True(answer.Status == status, answer.Body);
        return answer.Body.Split('\n')[..^1];
    }

    private static JsonNode Json((int Status, string Body) answer) => JsonNode.Parse(Assert.Single(Lines(answer)))!;

    private static string[] Kinds(string lines) =>
        [.. lines.Split('\n')[..^1].Select(line => JsonNode.Parse(line)!["kind"]!.GetValue<string>())];

    private Agent StartWithPort(string name, string[] flags)
    {
        string address = NextAddress();
        return Keep(new Agent(Binaries.Ours, name, address, [HttpPort.Flag(address), .. flags])).Started();
    }
}
