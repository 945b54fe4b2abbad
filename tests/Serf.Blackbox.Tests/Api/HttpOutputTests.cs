using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Files;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>Live output and commands, over HTTP and on the dashboard.</summary>
public sealed class HttpOutputTests : FileCluster
{
    [Fact]
    public void Output_is_live_for_the_sender_for_another_node_and_for_a_retry()
    {
        string handler = $"-event-handler=user=echo run $SERF_EVENT_ATTEMPT; {Until("go")}; printf end; test -e {PathOf("mended")}";
        Agent ci = Node("ci", null);
        Agent web = Node("web", ci, handler);

        StreamReader sender = Ask(ci, "POST /v1/event/deploy?wait=5m&output=true");
        string id = (string)JsonNode.Parse(sender.ReadLine()!)!["id"]!;
        Assert.Equal("run 1", Printed(sender).First());
        StreamReader other = Ask(web, $"GET /v1/events/{id}?wait=5m&output=true");
        Assert.Equal("run 1", Printed(other).First());
        Write("go", "");
        Assert.Equal(["end", "failed"], Printed(sender));
        Assert.Equal(["end", "failed"], Printed(other));

        Write("mended", "");
        Assert.Equal(["run 2", "end", "ok"], Printed(Ask(ci, $"POST /v1/events/{id}/retry?wait=5m&output=true")));
        HttpPort port = Keep(new HttpPort(ci.Address));
        Assert.DoesNotContain("kind", port.Get($"/v1/events/{id}").Body, StringComparison.Ordinal);
        Assert.Equal(404, port.Get("/v1/events/99-00000000000000ff?wait=1h&output=true").Status);
    }

    [Fact]
    public void A_client_that_does_not_read_slows_no_command_and_loses_nothing()
    {
        Agent ci = Pair();
        string id = Begin(ci, "-node=web", $"{Until("go")}; seq 500000");
        StreamReader slow = Ask(ci, $"GET /v1/events/{id}?wait=5m&output=true");
        Assert.Matches("""^{"kind":"command",.*"signer":"anna","target":"web"}$""", slow.ReadLine());

        Write("go", "");
        AssertEnds(0, "1 of 1", ci.Cli("history", "-id=" + id, "-follow"));
        Assert.Equal([.. Enumerable.Range(1, 500_000).Select(number => $"{number}"), "ok"], Printed(slow));

        string[] tail = [.. Printed(Ask(ci, $"GET /v1/events/{id}?output=true&tail=20"))];
        Assert.Equal(["skipped", "499999", "500000", "ok"], tail[^4..]);
        Assert.InRange(tail.Length, 4, 20);
    }

    [Fact]
    public void No_request_starts_repeats_or_stops_a_command_and_none_shows_it_as_an_event()
    {
        Agent ci = Pair();
        HttpPort port = Keep(new HttpPort(ci.Address)).Follow("/v1/events?type=user,run&files=true");
        HttpPort aware = Keep(new HttpPort(ci.Address)).Follow("/v1/events?type=command");
        string id = Begin(ci, $"echo $SERF_SELF_NAME >> {PathOf("runs")}; {Until("go")}; exit 3");
        AwaitRecorded("runs", 2, Patience);
        Assert.Matches($"\"event\":\"command\".*{id}.*\"signer\":\"anna\"", aware.Await("exit 3"));

        string signature = "signature=" + new string('0', 152);
        string[] crafted =
        [
            "event/run", "event/run?" + signature, "event/run?tag=%00run=t60", "event/run?tag=%00run=t60&" + signature,
            "event/run?tag=%00run=.*", "event/run%00%C1%00%04%00run%03t60", "event/run%00%C1%00%04%00run%03t60?node=web",
            $"event/run%00%C2{new string('x', 76)}%00%C1%00%04%00run%03t60", "query/run?timeout=100ms&tag=%00run=t60",
            "query/run%00%C1%00%04%00run%03t60?timeout=100ms", $"events/{id}/retry?{signature}", $"events/{id}?stop=true",
            $"jobs/{id}/retry", $"jobs/{id}/cancel",
        ];
        Array.ForEach(crafted, path => port.Post("/v1/" + path, path.StartsWith("event/", StringComparison.Ordinal) || path[0] == 'q'
            ? $"echo crafted >> {PathOf("runs")}"
            : ""));
        Write("go", "");
        AssertEnds(1, "(?s)exit status 3.*exit status 3", ci.Cli("history", "-id=" + id, "-follow"));
        Assert.Contains("never repeated", port.Post($"/v1/events/{id}/retry?wait=1m", "").Body, StringComparison.Ordinal);

        // A later command has run, so the earlier requests have had their effect.
        AssertEnds(0, "2 of 2", ci.Cli("run", Sign(), "true"));
        Assert.Equal(["ci", "web"], Recorded("runs").Order());
        port.Post("/v1/event/last", "");
        port.Await("\"last\"");
        Assert.DoesNotContain(port.Records, record => record.Contains(id, StringComparison.Ordinal));
        Assert.Matches($"\"kind\":\"command\".*{id}\",\"signer\":\"anna\",\"is_command\":true", port.Get("/v1/history").Body);
        AssertEnds(0, "command +true, from ci, signed by anna", ci.Cli("history"));
    }

    [Fact]
    public void Top_shows_a_command_beside_a_queue_named_run()
    {
        Require.Tool("script");
        Agent ci = Pair();
        Eventually.True("the queue is created", Patience, () => ci.Cli("queue", "-create", "run").ExitCode == 0);
        ci.Run("run", Sign(), "true");
        Keep(new SerfProcess("/usr/bin/script", ["-qefc", $"exec '{Binaries.Ours}' top -rpc-addr={ci.Rpc}", "/dev/null"]))
            .WaitForOutput("command by anna: true", Patience);
    }

    [Fact]
    public void An_event_that_was_sent_gets_its_results_even_if_other_clients_have_all_output()
    {
        Agent ci = Pair();
        string id = Begin(ci, $"echo hello; {Until("go")}");
        List<StreamReader> others = [.. Enumerable.Range(0, 23).Select(_ => Ask(ci, $"GET /v1/events/{id}?wait=5m&output=true"))];
        Enumerable.Range(0, 8).Select(_ => Keep(new SerfProcess(Binaries.Ours, ["history", "-rpc-addr=" + ci.Rpc, "-id=" + id, "-follow"])))
            .ToList().ForEach(follower => follower.WaitForOutput("hello", Patience));

        HttpPort port = Keep(new HttpPort(ci.Address));
        Assert.Equal(503, port.Get($"/v1/events/{id}?output=true").Status);
        Assert.Matches(
            """^{"id":.*\n{"kind":"no-output","error":"too many.*\n({"node".*\n)+{"kind":"done".*\n$""",
            port.Post("/v1/event/deploy?wait=1m&output=true", "").Body);
        Write("go", "");
        Assert.All(others, other => Assert.Equal(["hello", "hello", "ok", "ok"], Printed(other).Order()));
    }

    [Fact]
    public void The_page_shows_a_command_with_its_output_as_text_and_offers_no_retry()
    {
        Require.Browser();
        Agent ci = Pair();
        string id = Begin(ci, $@"printf '<img src=x>\033[1m\342\200\256%s\n' $SERF_SELF_NAME; {Until("go")}; echo end; exit 3");
        Browser browser = Open(ci, "");
        browser.AwaitText("#timeline button", "Command by anna: printf");
        browser.Click("#timeline button");
        browser.AwaitText("#screens li:first-child", "ci\nrunning\n<img src=x>\\u202eci");
        browser.AwaitText("#screens li:last-child", "web\nrunning\n<img src=x>\\u202eweb");
        Assert.StartsWith("\\u202eci", browser.Text("#screens .strong"), StringComparison.Ordinal);

        // Each request that stayed open would keep one of the browser's six connections.
        for (int round = 0; round < 7; round++)
        {
            browser.Click("#event-close");
            Assert.Equal("", browser.Text("#output"));
            browser.Click("#timeline button");
            browser.AwaitText("#screens", "<img");
        }

        Write("go", "");
        browser.AwaitText("#results", "exit status 3\nend");
        browser.AwaitText("#wall-title", "✕ 2 failed");
        browser.AwaitText("#screens li:last-child", "web\nend");
        Assert.Equal(("", ""), (browser.Text("#retry"), browser.Text("#handlers")));
        Assert.Equal(1, (int)browser.Evaluate("document.querySelectorAll('script, img').length")!);

        // The page does not list a command that is older than the last hundred events.
        HttpPort port = Keep(new HttpPort(ci.Address));
        Enumerable.Range(0, 120).ToList().ForEach(number => port.Post($"/v1/event/other{number}", ""));
        browser.Open("about:blank");
        browser.Open($"http://{ci.Address}:{HttpPort.Port}/#event={id}");
        browser.AwaitText("#wall-title", "✕ 2 failed");
        browser.AwaitText("#event-title", "Command by anna");
        Assert.Equal("", browser.Text("#retry"));
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_page_keeps_little_of_much_output_and_holds_it_for_a_reader()
    {
        Require.Browser();
        const string Text = "document.querySelector('#screens pre')";
        Agent ci = Pair();
        string id = Begin(
            ci, "-node=web", $"seq 900000; {Until("a")}; echo second; {Until("b")}; yes | head -c 9000000; echo third");
        Browser browser = Open(ci, "#event=" + id, width: 390);
        browser.AwaitText("#screens pre", "\n900000\n");
        Assert.StartsWith("[Earlier lines are not shown]", browser.Text("#screens pre"), StringComparison.Ordinal);
        Write("a", "");
        browser.AwaitText("#screens pre", "second");
        Assert.True((bool)browser.Evaluate($"{Text}.scrollTop + {Text}.clientHeight > {Text}.scrollHeight - 2")!);

        browser.Evaluate($"{Text}.scrollTop = 100");
        browser.AwaitText("#screens .button", "Follow");
        string held = browser.Text("#screens pre");
        Write("b", "");
        browser.AwaitText("#screens .bar", "✓ ok");
        Assert.Equal((held, 100), (browser.Text("#screens pre"), (int)browser.Evaluate($"{Text}.scrollTop")!));

        browser.Click("#screens .button");
        browser.AwaitText("#screens pre", "y\nthird");
        Assert.InRange(browser.Text("#screens pre").Split('\n').Length, 2, 502);
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_page_shows_results_when_it_gets_no_output_and_output_again_later()
    {
        Require.Browser();
        Agent ci = Pair();
        string id = Begin(ci, $"echo hello; {Until("go")}");
        List<StreamReader> others = [.. Enumerable.Range(0, 24).Select(_ => Ask(ci, $"GET /v1/events/{id}?wait=5m&output=true"))];
        Browser browser = Open(ci, "#event=" + id);
        browser.AwaitText("#output-state", "too many clients follow output");
        Write("go", "");
        browser.AwaitText("#results", "2 nodes: ok");
        others.ForEach(other => other.ReadToEnd());
        browser.AwaitText("#screens", "hello");
        Assert.Empty(browser.Surprises);
    }

    // The lines that were printed, the marks, and the outcome of each node that has run something.
    private static IEnumerable<string> Printed(StreamReader reader)
    {
        while (reader.ReadLine() is { } line)
        {
            JsonNode record = JsonNode.Parse(line)!;
            string? text = (string?)record["line"] ?? ((string?)record["kind"] == "skipped" ? "skipped" : null)
                ?? ((string?)record["state"] != "ended" ? null : (bool)record["success"]! ? "ok" : "failed");
            if (text != null)
            {
                yield return text;
            }
        }
    }

    /// <returns>The body of the response, which only the caller reads.</returns>
    private StreamReader Ask(Agent agent, string request)
    {
        TcpClient client = Keep(new TcpClient(agent.Address, HttpPort.Port) { ReceiveTimeout = (int)Patience.TotalMilliseconds });
        client.GetStream().Write(Encoding.ASCII.GetBytes(request + " HTTP/1.0\r\n\r\n"));
        StreamReader reader = Keep(new StreamReader(client.GetStream()));
        Assert.Equal("HTTP/1.1 200 OK", reader.ReadLine());
        while (reader.ReadLine() is { Length: > 0 })
        {
        }

        return reader;
    }

    private string Until(string file) => $"until [ -e {PathOf(file)} ]; do sleep 0.05; done";

    private string Sign() => "-sign=" + PathOf("anna.key");

    /// <returns>The node ci. The other is web.</returns>
    private Agent Pair()
    {
        string signers = Setting($"\"run_signers\": [\"anna:{CliResult.Of(Binaries.Ours, "keygen", Sign()).Output.Trim()}\"]");
        Agent ci = Node("ci", null, signers);
        Node("web", ci, signers);
        return ci;
    }

    /// <summary>Starts the first command of a cluster.</summary>
    /// <returns>Its ID.</returns>
    private string Begin(Agent agent, params string[] arguments)
    {
        Keep(new SerfProcess(Binaries.Ours, ["run", "-rpc-addr=" + agent.Rpc, "-timeout=5m", Sign(), .. arguments]));
        AwaitOutput(agent, "signed by anna", "history");
        return Regex.Match(agent.Run("history"), @" command .*\((\d+-\w+)\)").Groups[1].Value;
    }

    private Browser Open(Agent agent, string view, int width = 1280)
    {
        Browser browser = Keep(new Browser(PathOf("browser"), width));
        browser.Open($"http://{agent.Address}:{HttpPort.Port}/{view}");
        return browser;
    }
}
