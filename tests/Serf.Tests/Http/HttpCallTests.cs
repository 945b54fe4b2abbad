using System;
using System.Text.Json.Nodes;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Http.Endpoints;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Http;

/// <summary>The requests that do what commands do, and who may send them.</summary>
public sealed class HttpCallTests
{
    private const string Id = "5-0000000000000006";
    private const string OwnToken = $"Authorization: Bearer {HttpFixture.OwnToken}\n";
    private const string Key = "AAAAAAAAAAAAAAAAAAAAAA==";

    /// <summary>Request, body, the call of the agent, and whether it needs http_control.</summary>
    public static TheoryData<string, string, string, bool> Calls => new()
    {
        { $"POST /v1/events/{Id}/retry?wait=9s", "", $"runs {Id} True True {Limits.RunOutputSizeMax} 00:00:09", false },
        { "POST /v1/members/db%2F1/force-leave", "", "force-leave db/1 False", false },
        { "POST /v1/members/db%2F1/force-leave?prune=true", "", "force-leave db/1 True", true },
        { "POST /v1/members/web1/force-leave", "", "force-leave web1 False", true },
        { "POST /v1/handlers/skip?command=./a+b", "", "skip-handler ./a b", true },
        { "POST /v1/join?address=a&address=b:1&replay=true", "", "join a,b:1 True", true },
        { "POST /v1/leave", "", "leave", true },
        { "POST /v1/tags?set=a=b=c&delete=d", "", "tags a=b=c -d", true },
        { "GET /v1/keys", "", "List ", true },
        { "POST /v1/keys/rotate?force=true", "", "rotate-keys True", true },
        { "POST /v1/keys/rotate?allow=a&allow=b", "", "rotate-keys False a,b", true },
        { "POST /v1/keys/install", Key + " ", "Install " + Key, true },
        { "POST /v1/keys/use", Key, "Use " + Key, true },
        { "POST /v1/keys/remove", Key, "Remove " + Key, true },
    };

    [Theory]
    [MemberData(nameof(Calls))]
    public void A_call_reaches_the_agent_only_with_all_that_it_needs(
        string line, string body, string call, bool isControl)
    {
        const string Token = "Authorization: Bearer secret\n";
        Assert.Equal(("401", ""), Try("Host: localhost\n", allowsControl: true));
        Assert.Equal(call, Try("Host: serf.example\n" + Token, allowsControl: true).Calls);
        Assert.Equal(("403", ""), Try("Host: localhost\nOrigin: http://evil.example\n" + Token, allowsControl: true));
        Assert.Equal(call, Try("Host: localhost\nOrigin: http://localhost\n" + Token, allowsControl: true).Calls);
        (string status, string calls) = Try("Host: localhost\n" + Token, allowsControl: false);
        Assert.Equal((isControl, isControl ? "" : call), (status == "403", calls));

        (string Status, string Calls) Try(string headers, bool allowsControl)
        {
            HttpFixture bed = new("secret", allowsControl: allowsControl);
            bed.Put("web1");
            bed.Put("db/1", MemberStatus.Failed);
            string answer = bed.Send($"{line} HTTP/1.1\n{headers}Content-Length: {body.Length}\n\n{body}");
            return (answer.Length == 0 ? "" : answer[9..12], string.Join('\n', bed.Agent.Calls));
        }
    }

    [Theory]
    [InlineData("/v1/join", "")]
    [InlineData("/v1/tags", "")]
    [InlineData("/v1/tags?set=a", "")]
    [InlineData("/v1/handlers/skip", "")]
    [InlineData("/v1/leave?now=true", "")]
    [InlineData("/v1/keys/rotate", "force=true")]
    [InlineData("/v1/keys/install", "")]
    [InlineData("/v1/keys/install", "AAAA")]
    public void A_call_with_a_mistake_does_nothing(string path, string body)
    {
        HttpFixture bed = new(allowsControl: true);
        string answer = bed.Send($"POST {path} HTTP/1.1\nHost: localhost\n{OwnToken}Content-Length: {body.Length}\n\n{body}");
        Assert.StartsWith("HTTP/1.1 400 ", answer, StringComparison.Ordinal);
        Assert.Empty(bed.Agent.Calls);
    }

    [Fact]
    public void A_call_that_fails_has_the_reason()
    {
        HttpFixture bed = new(allowsControl: true);
        Assert.Equal(
            (409, "{\"error\":\"the agent has reached only itself\"}\n"), bed.Get("/v1/join?address=a", method: "POST"));
        bed.Agent.JoinCount = 2;
        Assert.Equal((200, "{\"joined\":2}\n"), bed.Get("/v1/join?address=a", method: "POST"));
        Assert.Equal(404, bed.Get("/v1/handlers/skip?command=a", method: "POST").Status);
        bed.Agent.Refusal = "no";
        Assert.Equal(
            (409, "{\"steps\":[\"All have the new key\"],\"error\":\"no\"}\n"), bed.Get("/v1/keys/rotate", OwnToken, "POST"));
        Assert.Equal((409, "{\"nodes\":0,\"keys\":{},\"messages\":{},\"error\":\"no\"}\n"), bed.Get("/v1/keys", OwnToken));
    }

    [Fact]
    public void Counts_come_last_and_only_on_request()
    {
        Assert.EndsWith("\n{\"kind\":\"done\",\"counted\":4,\"succeeded\":1,\"failed\":1,\"success\":false}\n", Results("?counts=true"), StringComparison.Ordinal);
        Assert.EndsWith("\"success\":true}\n", Results("?expect=25%25"), StringComparison.Ordinal);
        Assert.DoesNotContain("kind", Results(""), StringComparison.Ordinal);

        static string Results(string parameters)
        {
            HttpFixture bed = new();
            bed.Send($"GET /v1/events/{Id}{parameters} HTTP/1.0\n\n");
            Report(bed, "idle", RunState.NoHandler);
            Report(bed, "good", RunState.Waiting);
            Report(bed, "good", RunState.Ended);
            Report(bed, "bad", RunState.Ended, "exit status 3");
            Report(bed, "slow", RunState.Waiting);
            Report(bed, "gone", RunState.Down);
            bed.Agent.LastRuns!.Ended();
            string answer = bed.Take();
            Assert.Contains("\r\n\r\n{\"node\":\"idle\"", answer, StringComparison.Ordinal);
            return answer;
        }
    }

    [Theory]
    [InlineData(JobPhase.Waiting, 86_400_000, "The event is kept until 1970-01-02T00:00:00.000Z, and runs if a node gets a one: handler for it.")]
    [InlineData(JobPhase.Waiting, 0, "The job stays in its queue until it has run.")]
    [InlineData(JobPhase.Failed, 0, null)]
    internal void A_failure_says_whether_the_event_may_still_run(JobPhase phase, long keptUntil, string? text)
    {
        HttpFixture bed = new();
        UserEvent sent = new(5, ByteString.FromText("restore"), null, coalesce: false);
        bed.Agent.Queues.Open.Add(new JobInfo(new EventId(5, 6), sent, 1, phase, "", JobState.New) { KeptUntil = keptUntil });
        bed.Send($"GET /v1/events/{Id}?counts=true HTTP/1.0\n\n");
        Report(bed, "gone", RunState.Silent);
        bed.Agent.LastRuns!.Ended();

        Assert.Equal(
            text is null ? null : $"{text} To drop it: POST /v1/jobs/{Id}/cancel",
            (string?)JsonNode.Parse(bed.Take().Split('\n')[^2])!["kept"]);
    }

    [Theory]
    [InlineData(RunState.Taken, "false")]
    [InlineData(RunState.Waiting, "true")]
    internal void A_node_without_results_counts_unless_the_event_is_an_item(RunState other, string counted)
    {
        HttpFixture bed = new();
        bed.Send($"GET /v1/events/{Id} HTTP/1.0\n\n");
        Report(bed, "idle", RunState.Waiting);
        Report(bed, "old", RunState.Foreign);
        Report(bed, "new", other);
        bed.Agent.LastRuns!.Ended();

        Assert.Equal(
            [$"{{\"node\":\"old\",\"state\":\"foreign\",\"success\":false,\"counted\":{counted},\"results\":[]}}"],
            Array.FindAll(bed.Take().Split('\n'), line => line.Contains("\"old\"", StringComparison.Ordinal)));
    }

    [Fact]
    public void An_event_that_no_node_knows_is_an_error_long_before_the_wait_is_over()
    {
        HttpFixture bed = new();
        bed.Put("a");
        bed.Put("b");
        bed.Put("c", MemberStatus.Failed);
        bed.Send($"GET /v1/events/{Id}?wait=5m HTTP/1.1\nHost: localhost\n\n");
        Report(bed, "a", RunState.Unknown);
        bed.Pass(TimeSpan.FromSeconds(3));
        Assert.Equal("", bed.Take());

        Report(bed, "b", RunState.NoHandler);
        bed.Pass(TimeSpan.FromSeconds(1));
        Assert.StartsWith("HTTP/1.1 404 ", bed.Take(), StringComparison.Ordinal);
        Assert.Equal("abandon records", bed.Agent.Calls[^1]);
        Assert.Equal((200, "ok\n"), bed.Get("/healthz"));
    }

    [Fact]
    public void Results_that_come_after_a_head_do_not_get_into_the_next_answer()
    {
        HttpFixture bed = new();
        bed.Send($"HEAD /v1/events/{Id}?wait=5m HTTP/1.1\nHost: localhost\n\n");
        Report(bed, "a", RunState.Waiting);
        Assert.StartsWith("HTTP/1.1 200 ", bed.Take(), StringComparison.Ordinal);
        bed.Get("/v1/query/load", method: "POST");
        Report(bed, "a", RunState.Ended);
        bed.Agent.LastRuns!.Ended();
        Assert.Equal("", bed.Take());
    }

    [Theory]
    [InlineData("", "member-join event run done event member-reap")]
    [InlineData("web1", "event run")]
    [InlineData("db1", "member-join done")]
    [InlineData("former", "event member-reap")]
    [InlineData("db1,former", "member-join done event member-reap")]
    [InlineData("quiet", "")]
    public void The_history_of_a_node_has_what_concerns_it(string node, string kinds)
    {
        HttpFixture bed = new();
        Array.ForEach(["web1", "db1", "quiet"], name => bed.Put(name));
        bed.Agent.Entries.AddRange(
        [
            new(1, "member-join", "db1"),
            new(2, HistoryEntry.Event, "db1") { SenderName = "web1" },
            new(3, HistoryEntry.Run, "db1"),
            new(4, HistoryEntry.Done, "", Sender: EventOrigin.HashOf("db1"u8)),
            new(5, HistoryEntry.Event, "a", Sender: EventOrigin.HashOf("former"u8)),
            new(6, "member-reap", "former"),
        ]);

        string[] answer = bed.Send($"GET /v1/history?since=1h&name=&node={node} HTTP/1.0\n\n").Split("\r\n\r\n");

        Assert.StartsWith("HTTP/1.1 200 ", answer[0], StringComparison.Ordinal);
        Assert.Equal(kinds, string.Join(' ', answer[1].Split('\n')[..^1].Select(line => JsonNode.Parse(line)!["kind"])));
        Assert.Empty(bed.Feeds.Others);
    }

    [Fact]
    public void A_wait_ends_when_its_own_list_changes()
    {
        const string Web = "/v1/members?tag=role=web&status=alive&wait=20s&version=";
        HttpFixture bed = new();
        bed.Put("web1", tags: "role=web");
        string version = JsonNode.Parse(bed.Get(Web + "0").Body)!["version"]!.GetValue<string>();

        Assert.Equal((200, ""), bed.Get(Web + version));
        bed.Pass(TimeSpan.FromSeconds(20));
        Assert.Contains(version, bed.Take(), StringComparison.Ordinal);

        Assert.Equal((200, ""), bed.Get(Web + version));
        bed.Put("db1", tags: "role=db");
        bed.Pass(TimeSpan.Zero);
        bed.Put("web1", MemberStatus.Failed, "role=web");
        bed.Pass(TimeSpan.Zero);
        Assert.Equal("", bed.Take());
        bed.Pass(TimeSpan.FromSeconds(1));
        Assert.Contains("{\"members\":[],\"version\":\"", bed.Take(), StringComparison.Ordinal);
        Assert.Empty(bed.Feeds.Others);
    }

    [Theory]
    [InlineData("/v1/members?wait=1m")]
    [InlineData("/v1/history?follow=true")]
    public void Clients_that_wait_share_the_limit_of_those_that_follow_events(string path)
    {
        HttpFixture first = new();
        first.Get(path);
        for (int number = 1; number < EventFeeds.FeedCountMax; number++)
        {
            Assert.Equal(200, new HttpFixture(first).Get("/v1/events").Status);
        }

        Assert.Equal(503, new HttpFixture(first).Get(path).Status);
        first.Session.Closed();
        Assert.Equal(200, new HttpFixture(first).Get(path).Status);
    }

    [Fact]
    public void Targets_have_valid_labels_and_keep_failed_members()
    {
        HttpFixture bed = new();
        bed.Put("a", MemberStatus.Failed, "d-c=eu", "d.c=us");
        bed.Put("b", MemberStatus.Left);
        Assert.Equal(
            "[{\"targets\":[\"127.0.0.1:9100\"],\"labels\":{\"__meta_serf_node\":\"a\","
            + "\"__meta_serf_status\":\"failed\",\"__meta_serf_tag_d_c\":\"eu\"}}]\n",
            bed.Get("/v1/targets?port=9100").Body);
        Assert.Equal("[]\n", bed.Get("/v1/targets?port=9100&status=alive").Body);
        bed.Agent.NotReadyReason = "joining";
        Assert.Equal(503, bed.Get("/v1/targets?port=9100").Status);
    }

    [Theory]
    [InlineData("DELETE /v1/members", 405, "GET, HEAD, OPTIONS")]
    [InlineData("GET /v1/leave", 405, "POST, OPTIONS")]
    [InlineData("OPTIONS /v1/leave", 200, "POST, OPTIONS")]
    [InlineData("OPTIONS *", 200, "GET, HEAD, POST, OPTIONS")]
    public void The_methods_of_a_path_are_named(string line, int status, string methods)
    {
        HttpFixture bed = new(allowsControl: true);
        string answer = bed.Send(line + " HTTP/1.1\nHost: localhost\n\n");
        Assert.StartsWith($"HTTP/1.1 {status} ", answer, StringComparison.Ordinal);
        Assert.Contains($"\r\nAllow: {methods}\r\n", answer, StringComparison.Ordinal);
        Assert.Empty(bed.Agent.Calls);
    }

    [Theory]
    [InlineData("HTTP://localhost:7374/v1/members", "Host: evil.example\n", 200)]
    [InlineData("http://localhost", "Host: localhost\n", 200)]
    [InlineData("http://evil.example/v1/members", "Host: localhost\n", 401)]
    [InlineData("http://localhost/healthz", "Host: evil.example\nOrigin: http://evil.example\n", 403)]
    public void The_host_of_a_whole_address_takes_the_place_of_the_header(string target, string headers, int status) =>
        Assert.StartsWith(
            $"HTTP/1.1 {status} ", new HttpFixture().Send($"GET {target} HTTP/1.1\n{headers}\n"), StringComparison.Ordinal);

    [Fact]
    public void An_old_client_gets_no_word_before_its_body()
    {
        HttpFixture bed = new();
        Assert.Equal("", bed.Send("POST /v1/event/a HTTP/1.0\nExpect: 100-continue\nContent-Length: 1\n\n"));
        Assert.StartsWith("HTTP/1.1 200 ", bed.Send("1"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_that_has_closed_its_side_gets_its_answer()
    {
        HttpFixture bed = new(allowsControl: true) { Agent = { IsSlow = true } };
        Assert.Equal("", bed.Send("POST /v1/leave HTTP/1.1\nHost: localhost\n\n"));
        Assert.True(bed.Session.EndInput());
        bed.Pass(TimeSpan.FromSeconds(1));
        bed.Agent.Complete();
        Assert.Matches("(?s)^HTTP/1.1 200 .*Connection: close.*\r\n\r\n{}\n$", bed.Take());
        Assert.True(bed.Output.IsClosed);
        Assert.False(new HttpFixture().Session.EndInput());
    }

    [Fact]
    public void A_silent_answer_gets_a_space_before_a_proxy_ends_it()
    {
        HttpFixture bed = new();
        bed.Send("POST /v1/event/a?wait=5m&output=true HTTP/1.0\n\n");
        string sent = "";
        for (int second = 0; second < 70; second++)
        {
            bed.Pass(TimeSpan.FromSeconds(1));
            sent += bed.Take();
            Assert.Equal(second / 30, sent.Length);
        }

        Assert.Equal("  ", sent);
    }

    private static void Report(HttpFixture bed, string node, RunState state, string failure = "") =>
        bed.Agent.LastRuns!.Reported(
            ByteString.FromText(node),
            new EventReport(state, state == RunState.Ended ? [new("./a", 1, failure, default, 1, [], true)] : []));
}
