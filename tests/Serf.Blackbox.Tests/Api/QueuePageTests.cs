using System;
using System.Text.Json.Nodes;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>A queue on the dashboard: its numbers, its alarms, and the buttons that its port permits.</summary>
public sealed class QueuePageTests : CommandCluster
{
    [Fact]
    public void One_button_discards_the_failed_jobs_and_a_waiting_one_needs_control()
    {
        Require.Browser();
        Agent web = Node("web", null, "-event-handler=one:mail,fatal:65=echo no such user; exit 65");
        Agent controlled = Node("ops", web, Setting("\"http_control\": true"));
        Array.ForEach(["a", "b"], payload => web.Cli("event", "-wait", "mail", payload));
        string id = (string)JsonNode.Parse(web.Run("queue", "-list", "-format=json"))!["jobs"]![0]!["id"]!;
        Assert.Contains($"serf history -id={id}\n", web.Cli("queue", $"-id={id}").Error, StringComparison.Ordinal);
        web.Run("queue", "-drain");
        web.Run("event", "mail", "later");
        Browser browser = Keep(new Browser(PathOf("browser")));

        OpenQueue(browser, web);
        browser.AwaitText("header.alarm #backlogs", "Queue mail: 2 jobs failed");
        browser.AwaitText("#backlogs .reason", "exit status 65: no such user");
        browser.AwaitText("#queue-list", "1 waiting\n0 running\n0 to retry\n2 failed");
        Assert.Matches(@"\n\d+ (s|min) oldest\n0 done/min", browser.Text("#queue-list"));
        Assert.True((bool)browser.Evaluate("document.querySelector('#charts .failed path').getBBox().height > 0")!);
        browser.AwaitText("#discard-all", "Discard");
        browser.Click("#discard-all");
        browser.AwaitText("#effect", "2 jobs will never run");
        browser.Click("#yes");
        browser.AwaitText("#queue-list", "1 waiting\n0 running\n0 to retry\n0 failed");
        Assert.DoesNotContain("jobs failed", browser.Text("header"), StringComparison.Ordinal);

        browser.Click("#job-states [value=waiting]");
        browser.AwaitText("#jobs", "later");
        Assert.Equal("", browser.Text("#jobs .action"));

        OpenQueue(browser, controlled);
        browser.AwaitText("#jobs .action", "Cancel");
        browser.Click("#jobs .action");
        browser.Click("#yes");
        browser.AwaitText("header:not(.alarm)", "No failed rollout");
        browser.AwaitText("#jobs", "None.");
        browser.AwaitText("#timeline", "mail later\ncancelled");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_page_offers_nothing_that_needs_a_signature()
    {
        Require.Browser();
        string signers = Setting($"\"signers\": {{\"*\": [\"anna:{AnnasKey}\"]}}");
        Agent web = Node("web", null, signers, "-event-handler=one:mail,user:purge=false");
        web.Cli("event", $"-sign={PathOf("anna")}", "-wait", "mail", "a");
        web.Cli("event", $"-sign={PathOf("anna")}", "-wait", "-coalesce=false", "purge");
        Browser browser = Keep(new Browser(PathOf("browser")));

        OpenQueue(browser, web);
        browser.AwaitText("#retry-refusal", "the retry is not signed");
        Assert.Equal(("", "Cancel…"), (browser.Text("#retry-all"), browser.Text("#jobs .action")));
        browser.Click("#discard-all");
        browser.Click("#yes");

        browser.AwaitText("header.alarm #handlers .bad", "purge failed on web");
        browser.Click("#handlers button");
        browser.AwaitText("#retry-hint", "serf event -retry=");
        Assert.Equal(("", ""), (browser.Text("#retry"), browser.Text("#compose")));
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void A_worker_that_throws_is_red_with_its_exception_until_it_is_mended()
    {
        Require.Browser();
        string worker = Write("worker.sh", $"""
            while read -r job; do
                [ -e {PathOf("mended")} ] || {"{ echo '<img src=x>Error: no address' >&2; exit 1; }"}
                echo ok
            done
            """);
        Agent web = Node("web", null, $"-event-worker=one:mail,retries:20=sh {worker}");
        Agent other = Node("other", web);
        Array.ForEach(["a", "b", "c"], payload => web.Run("event", "mail", payload));
        Browser browser = Keep(new Browser(PathOf("browser"), width: 390));

        OpenQueue(browser, other);
        browser.AwaitText("header.alarm #backlogs", "<img src=x>Error: no address");
        browser.AwaitText("#queue-figures .bad", "await a retry");
        browser.AwaitText("#jobs", "Waits for ");
        browser.AwaitText("#jobs", "exit status 1: <img src=x>Error: no address");
        browser.Click("#backlogs .link");
        browser.AwaitText("#results pre", "<img src=x>Error: no address");
        Assert.True((bool)browser.Evaluate("document.documentElement.scrollWidth <= innerWidth")!);

        Write("mended", "");
        browser.AwaitText("header:not(.alarm)", "No failed rollout");
        Assert.Empty(browser.Surprises);
        Assert.Equal(1, (int)browser.Evaluate("document.querySelectorAll('script, img').length")!);
    }

    [Fact]
    public void A_handler_that_has_not_answered_is_yellow_in_the_headline()
    {
        Require.Browser();
        string worker = Write("worker.sh", $"while read -r job; do {Await("go")}; echo ok; done");
        Agent web = Node("web", null, $"-event-worker=one:mail=sh {worker}");
        web.Run("event", "mail", "a");
        Browser browser = Keep(new Browser(PathOf("browser"), width: 360));

        OpenQueue(browser, web);
        browser.AwaitText("header.warned #stalls", "Queue mail: the handler on web has not answered its first job");
        Assert.Equal("The only member is alive", browser.Text("#verdict"));
        Assert.True((bool)browser.Evaluate("""
            [...document.querySelectorAll('#queue-list .figures > *')].every(it => it.clientWidth >= 70)
            """)!);

        Write("go", "");
        browser.AwaitText("header:not(.warned) #verdict.good", "The only member is alive");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void A_followed_event_shows_the_exception_and_no_part_of_its_stack()
    {
        Require.Browser();
        string script = Write("throw.sh", $"""
            echo begun; {Await("go")}
            echo 'TypeError: no address'
            for line in $(seq 30); do echo "    at send (/srv/application/mail.js:$line:1)"; done
            exit 1
            """);
        Agent web = Node("web", null);
        Agent other = Node("other", web, $"-event-handler=user:mail=sh {script}");
        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open($"http://{web.Address}:{HttpPort.Port}/");
        browser.AwaitText("#verdict", "All 2 members alive");
        other.Run("event", "mail", "a");
        browser.AwaitText("#timeline", "mail a");
        browser.Click("#timeline button");
        browser.AwaitText("#screens", "begun");
        browser.Evaluate("""
            window.shown = '';
            new MutationObserver(() => shown += results.textContent).observe(results, { childList: true });
            """);

        Write("go", "");

        browser.AwaitText("#results pre", "TypeError: no address");
        Assert.DoesNotContain("mail.js", (string)browser.Evaluate("shown")!, StringComparison.Ordinal);
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void A_running_deploy_is_in_the_headline_until_it_ends()
    {
        Require.Browser();
        Agent web = Webs(2)[0];
        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open($"http://{web.Address}:{HttpPort.Port}/");

        SerfProcess deploy = Begin(web, "deploy", $"-sign={PathOf("anna")}", "-batch=1", "app", "v1", "--", Await("go"));
        browser.AwaitText("header.busy #running", "Deploying app v1\n1 running, 1 not begun");
        Write("go", "");

        Assert.Equal(0, ResultOf(deploy).ExitCode);
        browser.AwaitText("header:not(.busy) #verdict.good", "All 2 members alive");
        Assert.Equal("", browser.Text("#running"));
        Assert.Empty(browser.Surprises);
    }

    private static void OpenQueue(Browser browser, Agent agent) =>
        browser.Open($"http://{agent.Address}:{HttpPort.Port}/#queue=mail");
}
