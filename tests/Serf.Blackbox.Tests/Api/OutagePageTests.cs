using System;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>The dashboard does what it says, also while things go wrong around it.</summary>
public sealed class OutagePageTests : CommandCluster
{
    private const string Failing = "-event-handler=one:mail,retries:0=echo no such user; exit 1";

    [Fact]
    public void Discard_all_spares_the_jobs_that_fail_while_the_question_is_open()
    {
        Require.Browser();
        Agent web = Node("web", null, Failing);
        Array.ForEach(["a", "b", "c"], payload => web.Cli("event", "-wait", "mail", payload));
        Browser browser = Open(web, "#queue=mail");
        browser.AwaitText("#discard-all", "Discard");
        browser.Click("#discard-all");
        browser.AwaitText("#effect", "3 jobs will never run");

        Array.ForEach(["d", "e"], payload => web.Cli("event", "-wait", "mail", payload));
        browser.AwaitText("#backlogs", "5 jobs failed");
        browser.Photograph("discard");
        browser.Click("#yes");

        browser.AwaitText("#backlogs", "2 jobs failed");
        JsonArray left = JsonNode.Parse(web.Run("queue", "-list", "-format=json"))!["jobs"]!.AsArray();
        Assert.Equal(["d", "e"], left.Select(job => (string)job!["payload"]!));
        using HttpPort port = new(web.Address);
        Assert.Equal(400, port.Post("/v1/queues/mail/clear-failed", "\n").Status);
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_headline_does_not_wait_for_the_results_of_earlier_events()
    {
        Require.Browser();
        Agent web = Node("web", null, "-event-handler=user=true");
        using HttpPort port = new(web.Address);
        Assert.All(Enumerable.Range(1, 100), number => Assert.Equal(200, port.Post($"/v1/event/e{number}", "").Status));
        Browser browser = Open(web);

        browser.AwaitText("#place", "Live from web");
        browser.Evaluate("""
            const ask = fetch;
            window.fetch = (path, options) => path.startsWith('/v1/events/') ? new Promise(() => { }) : ask(path, options);
            """);

        browser.AwaitText("#verdict.good", "The only member is alive");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void A_job_without_a_button_shows_its_command_and_a_long_name_fits_a_telephone()
    {
        Require.Browser();
        string name = new('q', 139);
        string signers = Setting($"\"signers\": {{\"*\": [\"anna:{AnnasKey}\"]}}");
        Agent web = Node("web", null, signers, $"-event-handler=one:{name},retries:0=false");
        web.Cli("event", $"-sign={PathOf("anna")}", "-wait", name, "bad");
        web.Run("event", $"-sign={PathOf("anna")}", "-delay=1h", name, "later");
        string id = (string)JsonNode.Parse(web.Run("queue", "-list", "-state=delayed", "-format=json"))!["jobs"]![0]!["id"]!;
        Browser browser = Open(web, "#queue=" + name);
        browser.Resize(360, 1100);

        browser.AwaitText("#backlogs", "1 job failed");
        browser.AwaitText("#job-states", "Delayed 1");
        browser.Click("#job-states [value=delayed]");

        browser.AwaitText("#jobs .command", "serf queue -cancel=" + id);
        browser.Photograph("telephone");
        Assert.InRange((int)browser.Evaluate("document.documentElement.scrollWidth")!, 0, 360);
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_jobs_of_a_deleted_queue_leave_no_warning()
    {
        Require.Browser();
        Agent web = Node("web", null);
        Agent worker = Node("worker", web, "-event-handler=one:mail,retries:50=false");
        Browser browser = Open(web);
        web.Run("event", "mail", "a");
        browser.AwaitText("#timeline", "mail a");
        browser.AwaitText("#queue-list", "1 to retry");
        browser.Evaluate("""
            putResult(timeline.find(entry => entry.name === 'mail'), { node: 'web', outcome: 'failed', job: true, runs: [] })
            """);

        worker.Run("leave");
        Eventually.True("the queue is deleted", Patience, () => web.Cli("queue", "-delete", "mail").ExitCode == 0);

        Eventually.True("the queue is not shown", Patience, () => browser.Text("#queue-list").Length == 0);
        browser.AwaitText("header:not(.warned) #verdict.good", "The only member is alive");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void Many_alarms_leave_room_to_work_and_a_cancellation_names_the_member_that_is_down()
    {
        Require.Browser();
        Agent web = Node("web", null, AllowsAnna, "-event-handler=one:mail,one:thumbs,one:hooks,retries:0=echo no database; exit 1");
        Agent other = Node("other", web, AllowsAnna);
        Assert.Equal(1, web.Cli("deploy", $"-sign={PathOf("anna")}", "-batch=1", "app", "v1", "--", "false").ExitCode);
        Array.ForEach(["mail", "thumbs", "hooks"], queue => web.Cli("event", "-wait", queue, "a"));
        other.Process.Send(Signal.Kill);
        Browser browser = Open(web, "#queue=mail");
        browser.Resize(1366, 650);

        browser.AwaitText("#verdict.bad", "1 of 2 members failed");
        browser.AwaitText("#backlogs", "Queue thumbs");
        browser.AwaitText("#alarms", "app v1");
        browser.AwaitText("#queue-alarms", "serf queue -retry-failed mail");
        browser.Photograph("outage");
        Assert.InRange((int)browser.Evaluate("document.querySelector('header').offsetHeight")!, 0, 220);
        browser.Click("#details");
        browser.AwaitText("#member-advice", "serf force-leave -prune other");
        browser.Photograph("advice");
        Assert.InRange((int)browser.Evaluate("document.querySelector('header').offsetHeight")!, 0, 325);

        browser.AwaitText("#jobs .action:last-child", "Cancel");
        browser.Click("#jobs .action:last-child");
        browser.AwaitText("#effect", "If other is only cut off");
        browser.Click("#yes");
        browser.AwaitText("#outcome", "missing members have not heard of this");
        browser.Photograph("unheard");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void A_frozen_agent_is_not_live_and_an_action_says_that_it_has_no_answer()
    {
        Require.Browser();
        Agent web = Node("web", null, Failing);
        web.Cli("event", "-wait", "mail", "a");
        Browser browser = Open(web, "#queue=mail");
        browser.AwaitText("#jobs .action", "Retry");
        browser.Click("#jobs .action");

        web.Process.Send(Signal.Stop);
        browser.Click("#yes");

        browser.AwaitText("#outcome", "Waiting for the agent");
        Eventually.True("the page notices", TimeSpan.FromSeconds(20), () => browser.Text("#offline").Contains("Not live", StringComparison.Ordinal));
        browser.AwaitText("#fault", "No answer");
        browser.Photograph("frozen");
        web.Process.Send(Signal.Continue);
        browser.AwaitText("#place", "Live from web");
        Eventually.True("the late answer ends the question", Patience, () => browser.Text("#confirm").Length == 0);
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_form_forgets_the_nodes_of_a_cancelled_send()
    {
        Require.Browser();
        Browser browser = Open(Node("web", null), "#node=web");
        browser.AwaitText("#node-send", "Send");
        browser.Click("#node-send");
        Assert.Equal("web", (string)browser.Evaluate("document.getElementById('send-nodes').value")!);
        browser.Click("#send-cancel");

        browser.Click("#compose");

        Assert.Equal("", (string)browser.Evaluate("document.getElementById('send-nodes').value")!);
    }

    private Browser Open(Agent agent, string view = "")
    {
        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open($"http://{agent.Address}:{HttpPort.Port}/{view}");
        return browser;
    }
}
