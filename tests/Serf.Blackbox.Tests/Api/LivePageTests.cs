using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>The page that the agent serves, in a real browser.</summary>
public sealed class LivePageTests : BlackboxTest
{
    private const int HttpPort = 17374;

    [Fact]
    public void The_page_shows_who_comes_and_fails_and_what_became_of_an_event()
    {
        Require.Browser();
        Agent first = StartServing("first", "-event-handler=user:deploy=echo no room on /srv; exit 3");
        Browser browser = Open(first);
        browser.AwaitText("#verdict", "The only member is alive");
        browser.AwaitText("#place", "Live from first");
        browser.AwaitText("#alone", "serf invite");
        browser.AwaitText("#quiet", "serf deploy");

        Agent second = Start("second", $"-join={first.Gossip}", "-tag=role=db");
        browser.AwaitText("#verdict", "All 2 members alive");
        browser.AwaitText("#rows", "role=db");

        second.Process.Send(Signal.Kill);
        browser.AwaitText("#verdict", "1 of 2 members failed");
        browser.AwaitText("#rows tr:first-child", "second");
        browser.AwaitText("#rows tr:first-child", "failed <1 min ago");
        browser.AwaitText("#wall .square.bad", "second");
        browser.AwaitText("#newest", "second");
        browser.AwaitText("#newest", "connection refused");
        browser.AwaitText("#timeline", "second failed");

        first.Run("event", "deploy", "v7");
        browser.AwaitText("#timeline button", "deploy v7");
        browser.AwaitText("#timeline button", "✕ 1 failed, 1 down");
        browser.AwaitText("#handlers", "deploy failed on first");
        browser.Click("#handlers button");
        browser.AwaitText("#results", "exit status 3");
        browser.AwaitText("#results", "no room on /srv");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void A_stopped_server_is_in_the_headline_until_it_is_removed_and_a_vanished_node_is_not()
    {
        Require.Browser();
        Agent first = StartServing("first");
        Agent server = Start("server", $"-join={first.Gossip}", "-config-file=" + Write("lasting.json", "{\"returns_after_stop\": true}"));
        Agent runner = Start("runner", $"-join={first.Gossip}", "-ephemeral");
        Browser browser = Open(first);
        browser.AwaitText("#verdict", "All 3 members alive");
        browser.AwaitText("#rows", "ephemeral");

        runner.Process.Send(Signal.Kill);
        browser.AwaitText("#rows", "vanished");
        browser.AwaitText("#verdict.good", "All 2 members alive");

        server.Process.Send(Signal.Terminate);
        browser.AwaitText("#verdict.bad", "1 of 2 members stopped");
        browser.AwaitText("#wall .square.stopped", "server");

        first.Run("force-leave", "server");
        browser.AwaitText("#verdict.good", "The only member is alive");
        Assert.Empty(browser.Surprises);

        // Without the alarms, the page does not know that all is well.
        browser.Evaluate("const ask = fetch; window.fetch = (path, options) => path === '/v1/alarms' ? Promise.reject() : ask(path, options)");
        browser.AwaitText("#assurance", "Asking the members");
        Assert.Equal(("", "… – serf first"), (browser.Text("#verdict.good"), (string)browser.Evaluate("document.title")!));
    }

    [Fact]
    public void With_the_read_only_token_the_page_offers_no_action()
    {
        Require.Browser();
        string token = "-rpc-auth-file=" + Write("token", "secret");
        Agent agent = StartServing("first", token, "-rpc-read-auth-file=" + Write("reader", "look"), "-event-handler=user=false");
        agent.Cli("event", token, "-wait", "-coalesce=false", "deploy");
        Browser browser = Open(agent);
        browser.AwaitText("#login", "Token");

        Enter(browser, "look");
        browser.AwaitText("#access", "This token is read-only.");
        browser.AwaitText("#handlers", "deploy");
        browser.Click("#handlers button");
        browser.AwaitText("#results", "exit status 1");
        Assert.Equal(("", ""), (browser.Text("#retry"), browser.Text("#compose")));

        browser.Click("#sign-out");
        browser.AwaitText("#login", "Token");
        Enter(browser, "secret");
        browser.AwaitText("#retry", "Retry");
        Assert.Equal("Sign out", browser.Text("#access"));
    }

    [Fact]
    public void The_page_says_why_the_node_has_not_joined()
    {
        Require.Browser();
        string late = NextAddress();
        Browser browser = Open(StartServing("first", $"-retry-join={late}:{Agent.GossipPort}", "-retry-interval=1s"));
        browser.AwaitText("#verdict", "first has not joined its cluster");
        browser.AwaitText("#newest", "connection refused");

        StartAt(late, "second");
        browser.AwaitText("#verdict", "All 2 members alive");
    }

    [Fact]
    public void The_page_asks_for_the_token_until_it_is_right()
    {
        Require.Browser();
        string token = Write("token", "open sesame\n");
        Browser browser = Open(StartServing("first", $"-rpc-auth-file={token}"));
        browser.AwaitText("#login", "Token");
        Assert.Equal(string.Empty, browser.Text("#refused"));

        Enter(browser, "a guess");
        browser.AwaitText("#refused", "rejected this token");

        Enter(browser, "open sesame");
        browser.AwaitText("#verdict", "The only member is alive");
        Assert.Equal(string.Empty, browser.Text("#login"));

        Send(browser, "deploy", "v1");
        browser.AwaitText("#wall-title", "deploy: no handler");

        // The tab remembers it, and no address contains it.
        browser.Evaluate("location.reload()");
        browser.AwaitText("#place", "Live from first");
        Assert.DoesNotContain("sesame", (string)browser.Evaluate("location.href")!, StringComparison.Ordinal);
    }

    [Fact]
    public void Texts_of_the_cluster_stay_texts()
    {
        Require.Browser();
        const string Image = "<img src=x onerror=alert(1)>";
        const string Script = "</script><script>alert(2)</script>";
        Agent first = StartServing("first", $"-event-handler=user=echo '{Image}'; exit 1");
        Start(Image, $"-join={first.Gossip}", $"-tag=role={Script}", $"-tag=__proto__={Image}");
        Start("__proto__", $"-join={first.Gossip}", "-tag=constructor=\u202egnp.exe");
        Browser browser = Open(first);
        browser.AwaitText("#verdict", "All 3 members alive");
        browser.AwaitText("#rows", Image);
        browser.AwaitText("#rows", "__proto__");
        browser.AwaitText("#rows", "constructor=\\u202egnp.exe");

        first.Run("event", Image, Script);
        browser.AwaitText("#timeline button", $"{Image} {Script}");
        browser.Click("#timeline button");
        browser.AwaitText("#results pre", Image);
        browser.AwaitText("#handlers", Image);
        browser.Choose("#group", "role");
        browser.AwaitText("#wall", Script);
        browser.Click("#wall .square");
        browser.AwaitText("#node-title", Image);
        browser.AwaitText("#node-facts", $"__proto__={Image}");
        browser.AwaitText("#node-history", "joined");
        browser.Click("#node-send");
        browser.Fill("#send-name", Script);
        browser.Click("#send-next");
        browser.AwaitText("#question", Script);
        browser.AwaitText("#effect", $"1 live member: {Image}");

        Assert.Empty(browser.Surprises);
        Assert.Equal(1, (int)browser.Evaluate("document.querySelectorAll('script, img').length")!);
    }

    [Fact]
    public void The_page_survives_a_restart_of_its_agent()
    {
        Require.Browser();
        Agent first = StartServing("first");
        Agent second = Start("second", $"-join={first.Gossip}");
        Browser browser = Open(first, width: 390);
        browser.AwaitText("#verdict", "All 2 members alive");

        first.Process.Send(Signal.Kill);
        browser.AwaitText("#offline", "Not live: no connection to first");

        StartAt(first.Address, "first", $"-join={second.Gossip}", "-tag=life=2");
        browser.AwaitText("#place", "Live from first");
        browser.AwaitText("#rows", "life=2");
        Assert.Equal(string.Empty, browser.Text("#offline"));
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void An_event_is_sent_after_a_question_and_run_again_where_it_failed()
    {
        Require.Browser();
        string runs = PathOf("runs");
        string room = PathOf("room");
        string handler = $"echo $SERF_SELF_NAME $(cat) >> {runs}; test -e {room} || {{ echo disk full; exit 3; }}";
        Browser browser = Open(StartThree($"-event-handler=user:deploy={handler}"));
        browser.AwaitText("#verdict", "All 3 members alive");

        Compose(browser, "deploy", "cancelled", "role=web");
        browser.AwaitText("#effect", "3 live members: db1, web1, web2");
        browser.Click("#no");
        browser.Click("#send-cancel");
        Compose(browser, "deploy", "v2", "role=^web$");
        browser.AwaitText("#effect", "2 live members: web1, web2");
        browser.Click("#yes");

        browser.AwaitText("#wall-title", "deploy: ✕ 2 failed");
        browser.AwaitText("#results li", "2 nodes: exit status 3\ndisk full");
        Assert.Equal(["db1: no result", "web1: failed", "web2: failed"], browser.Names("#wall", "button").Order());
        Assert.DoesNotContain("cancelled", browser.Text("#timeline"), StringComparison.Ordinal);

        File.WriteAllText(room, string.Empty);
        browser.Click("#retry");
        browser.AwaitText("#effect", "2 nodes: web1, web2");
        browser.Click("#yes");
        browser.AwaitText("#wall-title", "deploy: ✓ 2 ok");
        Assert.Equal(string.Empty, browser.Text("#handlers"));
        Assert.Equal(["web1 v2", "web1 v2", "web2 v2", "web2 v2"], File.ReadAllLines(runs).Order());
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void Equal_answers_to_a_query_are_put_together_and_a_refusal_is_shown()
    {
        Require.Browser();
        Browser browser = Open(StartThree("-event-handler=query:role=echo I am $SERF_TAG_ROLE"));
        browser.AwaitText("#verdict", "All 3 members alive");

        Send(browser, "role", string.Empty, isQuery: true);
        browser.AwaitText("#wall-title", "role: ✓ 3 ok");
        browser.AwaitText("#results li:first-child", "2 nodes: ok\nI am web\n");
        browser.AwaitText("#results li:last-child", "1 node: ok\nI am web-db");

        Send(browser, "role", string.Empty, "no-sign", isQuery: true);
        browser.AwaitText("#fault", "tag must be KEY=EXPRESSION");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void A_failed_event_stays_in_the_headline_until_it_is_discarded()
    {
        Require.Browser();
        Agent first = StartThree("-event-handler=user=test $(cat) != $SERF_SELF_NAME");
        first.Run("event", "-coalesce=false", "-wait", "-expect=0", "deploy", "db1");
        first.Run("event", "-coalesce=false", "-wait", "-node=web2", "deploy", "good");
        for (int number = 0; number < 8; number++)
        {
            first.Run("event", "-coalesce=false", $"other{number}", "good");
        }

        Browser browser = Open(first);
        browser.AwaitText("#handlers", "deploy failed on db1");
        browser.AwaitText("#timeline", "deploy good\n✓ 1 ok");
        browser.AwaitText("#rows tr:first-child", "deploy: exit status 1");
        Assert.Contains("db1: needs attention", browser.Names("#wall", "button"));

        first.Run("event", "-coalesce=false", "deploy", "better");
        browser.AwaitText("#timeline", "deploy better\n✓ 3 ok");
        browser.Click("#handlers button");
        browser.AwaitText("#discard", "Discard");
        browser.Click("#discard");
        browser.Click("#yes");
        browser.AwaitText("header:not(.alarm) #verdict.good", "All 3 members alive");
        Assert.Equal(string.Empty, browser.Text("#handlers"));
    }

    [Fact]
    public void A_job_counts_only_the_node_that_has_taken_it()
    {
        Require.Browser();
        string[] Flags(string name) =>
            [$"-event-store={PathOf(name)}", "-event-handler=one:job=test $(cat) = good"];
        Agent first = StartServing("first", Flags("first"));
        Start("second", [$"-join={first.Gossip}", .. Flags("second")]);
        Browser browser = Open(first);
        browser.AwaitText("#verdict", "All 2 members alive");

        Send(browser, "job", "bad");
        browser.AwaitText("#results", "1 node: exit status 1");
        browser.AwaitText("#results", "1 node: assigned elsewhere");
        Assert.Equal("job: ✕ 1 failed", browser.Text("#wall-title"));

        // Another job does not make up for it.
        first.Run("event", "job", "good");
        browser.AwaitText("#timeline", "job good\n✓ 1 ok");
        browser.AwaitText("#backlogs", "Queue job: 1 job failed");
        Assert.Equal(string.Empty, browser.Text("#handlers"));
    }

    [Fact]
    public void Failed_jobs_are_shown_retried_and_cancelled_on_a_node_that_is_no_worker()
    {
        Require.Browser();
        const string Image = "<img src=x onerror=alert(1)>";
        Agent first = StartServing("first", $"-event-store={PathOf("first")}");
        Agent worker = StartServing(
            "second", $"-join={first.Gossip}", $"-event-store={PathOf("second")}",
            "-config-file=" + Write("serf.json", """{"http_control": true}"""),
            $"-event-handler=one:<b>mail,retries:0=test -e {PathOf("mended")}");
        Browser browser = Open(first, width: 390);
        browser.AwaitText("#verdict", "All 2 members alive");
        Array.ForEach([Image, "two", "three", "four"], payload => first.Run("event", "<b>mail", payload));

        browser.AwaitText("#backlogs", "Queue <b>mail: 4 jobs failed");
        browser.Click("#backlogs button");
        browser.AwaitText("#jobs li", Image);
        browser.AwaitText("#jobs li", "exit status 1");
        browser.Click("#jobs .action:last-child");
        browser.AwaitText("#question", $"Cancel the job {Image}?");
        browser.Click("#yes");
        browser.AwaitText("#jobs li", "two");

        Write("mended", "");
        browser.Click("#jobs .action");
        browser.Click("#yes");
        browser.AwaitText("#queue-facts", "1 succeeded in the last minute");

        using HttpPort port = new(worker.Address);
        Assert.Equal(200, port.Post("/v1/drain", "").Status);
        browser.AwaitText("#queue-facts", "draining, idle: second");
        browser.Click("#retry-all");
        browser.Click("#yes");
        browser.AwaitText("#backlogs", "2 jobs waiting, all workers are draining");

        Assert.Equal(200, port.Post("/v1/resume", "").Status);
        browser.AwaitText("#queue-facts", "3 succeeded in the last minute");
        Assert.Equal(string.Empty, browser.Text("#backlogs"));
        Assert.Empty(browser.Surprises);
        Assert.Equal(1, (int)browser.Evaluate("document.querySelectorAll('script, img').length")!);
    }

    [Fact]
    public void Kept_events_are_shown_as_text_with_the_nodes_that_lack_them()
    {
        Require.Browser();
        const string Name = "<img src>";
        string signers = Write("signers.json", "{}");
        string[] Flags(string name) =>
        [
            $"-event-store={PathOf(name)}", $"-config-file={signers}",
            $"-event-handler=user:{Name}=test \"$(cat)\" != $SERF_SELF_NAME",
        ];
        Agent first = StartServing("first", Flags("first"));
        Start("second", [$"-join={first.Gossip}", .. Flags("second")]);
        Browser browser = Open(first);
        browser.AwaitText("#verdict", "All 2 members alive");
        Assert.Equal(string.Empty, browser.Text("#kept"));

        first.Run("event", "-keep", Name, "v1");
        first.Run("event", "-keep", Name, "<img>");
        browser.AwaitText("#kept", $"{Name} <img> on 2 of 2 nodes");
        browser.AwaitText("#kept .good", "2 of 2");
        Assert.DoesNotContain("earlier", browser.Text("#kept"), StringComparison.Ordinal);
        browser.Click("#old-versions");
        browser.AwaitText("#kept .versions", "v1\nearlier");

        Assert.Equal(1, first.Cli("event", "-keep", Name, "second").ExitCode);
        browser.AwaitText("#kept", "<img> on 0 of 2 nodes");
        browser.AwaitText("#kept", "first: second");
        browser.AwaitText("#kept", "second: failed");
        browser.AwaitText("#kept", "has not finished, and has stopped");
        browser.AwaitText("#kept", $"Repeat its command, or run: serf rollback '{Name}'");

        string key = first.Run("keygen", "-sign", PathOf("key")).Trim();
        Write("signers.json", $$"""{"signers": {"*": ["ops:{{key}}"]} }""");
        first.Run("reload");
        browser.AwaitText("#kept", $"new nodes refuse {Name}: it is not signed");
        Assert.Equal(1, (int)browser.Evaluate("document.querySelectorAll('script, img').length")!);

        first.Run("kept", "-delete", $"-sign={PathOf("key")}", Name);
        Eventually.True("the list is hidden", TimeSpan.FromSeconds(20), () => browser.Text("#kept").Length == 0);
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void Jobs_do_not_hide_a_failed_deploy_even_after_a_restart()
    {
        Require.Browser();
        string store = $"-event-store={PathOf("first")}";
        Agent first = StartServing("first", store);
        Agent second = Start(
            "second", $"-join={first.Gossip}", $"-event-store={PathOf("second")}", "-event-handler=user:deploy=exit 2");
        first.AwaitStatuses("first=alive second=alive", TimeSpan.FromSeconds(60));
        first.Cli("event", "-wait", "-coalesce=false", "deploy", "v1");
        Browser browser = Open(first);
        browser.AwaitText("#handlers", "deploy failed on second");
        using (HttpPort port = new(first.Address))
        {
            Assert.All(Enumerable.Range(1, 1200), number => Assert.Equal(200, port.Post("/v1/event/job", $"{number}").Status));
        }

        browser.AwaitText("#unhandled", "No handler has received 1,200 events: job.");
        browser.AwaitText("#handlers", "deploy failed on second");

        browser.Open("about:blank");
        first.Process.Send(Signal.Kill);
        first.Process.WaitForExit(TimeSpan.FromSeconds(60));
        StartAt(first.Address, "first", store, $"-join={second.Gossip}");
        browser.Open($"http://{first.Address}:{HttpPort}/");
        browser.AwaitText("#handlers", "deploy failed on second");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_page_shows_no_success_where_the_agent_sees_none()
    {
        Require.Browser();
        Agent first = StartServing("first", "-event-handler=user,query=true");
        Agent second = Start("second", $"-join={first.Gossip}", "-event-handler=user=true");
        Browser browser = Open(first);
        browser.AwaitText("#verdict", "All 2 members alive");

        Send(browser, "quiet", string.Empty, isQuery: true);
        browser.AwaitText("#results", "1 node: no handler");
        browser.AwaitText("#wall-title.warn", "quiet: 1 no output");
        Eventually.True("the answers are whole", TimeSpan.FromSeconds(20), () => browser.Text("#wall-title") == "quiet: 1 no output");

        Send(browser, "deploy", "v1");
        browser.AwaitText("#wall-title.good", "deploy: ✓ 2 ok");
        browser.Click("#event-close");
        second.Process.Send(Signal.Kill);
        browser.AwaitText("#verdict", "1 of 2 members failed");
        browser.Click("#timeline button");
        browser.AwaitText("#wall-title.warn", "deploy: ✓ 2 ok, 1 of them now down");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_address_brings_back_search_status_group_and_event()
    {
        Require.Browser();
        Agent first = StartThree("-event-handler=user=true", "-tag=zone=north pole");
        first.Run("event", "-coalesce=false", "deploy", "v3");
        Browser browser = Open(first);
        browser.AwaitText("#timeline button", "3 ok");
        Assert.Equal(["web", "web-db"], browser.Names("#wall", "group"));

        browser.Evaluate(
            "for (const tag of ['role=web', 'zone=north pole'])"
            + "[...document.querySelectorAll('#rows .chip')].find(chip => chip.textContent === tag).click()");
        browser.Click("#statuses [value=alive]");
        browser.Choose("#group", "zone");
        browser.Click("#timeline button");
        string link = (string)browser.Evaluate("location.href")!;
        browser.Open("about:blank");
        browser.Open(link);

        browser.AwaitText("#event-title", "deploy v3");
        browser.AwaitText("#wall-title", "deploy: ✓ 3 ok");
        browser.AwaitText("#statuses [aria-pressed=true]", "Alive");
        Assert.Equal(["north pole"], browser.Names("#wall", "group"));
        Assert.Equal(["web1", "web2"], browser.Names("#rows", "rowheader"));
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_keyboard_leads_to_a_failed_node_and_makes_it_leave()
    {
        Require.Browser();
        Agent first = StartServing("first");
        Agent second = Start("second", $"-join={first.Gossip}", "-tag=disk=ssd", "-event-handler=user=echo saved");
        Browser browser = Open(first);
        browser.AwaitText("#verdict", "All 2 members alive");
        first.Run("event", "-coalesce=false", "backup");
        browser.AwaitText("#timeline button", "✓ 1 ok");
        second.Process.Send(Signal.Kill);
        browser.AwaitText("#verdict", "1 of 2 members failed");
        browser.Choose("#group", "=");

        browser.Press("Tab", "ArrowRight", "Enter");
        browser.AwaitText("#node-title:focus", "second");
        browser.AwaitText("#node-facts", "disk=ssd");
        browser.AwaitText("#node-runs", "saved");
        browser.AwaitText("#node-history", "failed: connection refused");
        browser.AwaitText("#node-history", "the runs of 1 event are missing: second does not answer");
        browser.Press("Escape");
        browser.AwaitText("#wall :focus", "second");

        // Past Close and the tag. The question begins on Cancel, so one Enter too many changes nothing.
        browser.Press("Enter", "Tab", "Tab", "Tab", "Enter");
        browser.AwaitText("#no:focus", "Cancel");
        Assert.Equal(["Force second to leave?"], browser.Names("#confirm", "alertdialog"));
        browser.Press("Tab", "Enter");
        browser.AwaitText("#verdict", "The only member is alive");
        browser.AwaitText("#node-facts", "left");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_page_is_one_file()
    {
        string path = Path.Combine(Binaries.RepositoryRoot(), "src/Serf/Dashboard/Http/dashboard.html");
        string page = File.ReadAllText(path);

        string[] outside = ["://", "url(", "@import", "src=", "innerHTML", "style=\"", "onclick=\""];
        Assert.All(outside, text => Assert.DoesNotContain(text, page, StringComparison.Ordinal));
    }

    private Agent StartServing(string name, params string[] flags) => StartAt(NextAddress(), name, flags);

    private Agent StartAt(string address, string name, params string[] flags)
    {
        string[] all = [$"-http-addr={address}:{HttpPort}", .. flags];
        return Keep(new Agent(Binaries.Ours, name, address, all)).Started();
    }

    private Browser Open(Agent agent, int width = 1280)
    {
        Browser browser = Keep(new Browser(PathOf("browser"), width));
        browser.Open($"http://{agent.Address}:{HttpPort}/");
        return browser;
    }

    private static void Enter(Browser browser, string token)
    {
        browser.Fill("#token", token);
        browser.Click("#login button");
    }

    private static void Compose(Browser browser, string name, string payload, string tags = "", bool isQuery = false)
    {
        browser.Click("#compose");
        browser.Click(isQuery ? "#send-query" : "#send [type=radio]");
        browser.Fill("#send-name", name);
        browser.Fill("#send-payload", payload);
        browser.Fill("#send-tags", tags);
        browser.Click("#send-next");
    }

    private static void Send(Browser browser, string name, string payload, string tags = "", bool isQuery = false)
    {
        Compose(browser, name, payload, tags, isQuery);
        browser.Click("#yes");
    }

    /// <returns>The node that serves the page, web1. The others are web2 and db1.</returns>
    private Agent StartThree(params string[] flags)
    {
        Agent first = StartServing("web1", ["-tag=role=web", .. flags]);
        Start("web2", [$"-join={first.Gossip}", "-tag=role=web", .. flags]);
        Start("db1", [$"-join={first.Gossip}", "-tag=role=web-db", .. flags]);
        return first;
    }
}
