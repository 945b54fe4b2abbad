using System;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>Finding one job among many on the dashboard, and acting on it.</summary>
public sealed class JobListPageTests : CommandCluster
{
    [Fact]
    public void Failed_jobs_are_paged_and_searched_and_a_paused_one_is_tried_at_once()
    {
        Require.Browser();
        Agent web = Node(
            "web",
            null,
            @"-event-handler=one:mail,fatal:65=printf '\033[31mno such user\033[0m\n'; exit 65",
            $"-event-handler=one:hooks,retries:5,backoff:1h-6h=test -e {PathOf("mended")}");
        using HttpPort port = new(web.Address);
        Assert.Equal(200, port.Post("/v1/event/hooks", "shop.example " + new string('x', 50_000) + " end").Status);
        Assert.Equal(200, port.Post("/v1/event/hooks?delay=2h", "reminder").Status);
        Assert.All(Enumerable.Range(1, 22), number => Assert.Equal(200, port.Post("/v1/event/mail", $"user{number}.").Status));
        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open($"http://{web.Address}:{HttpPort.Port}/#queue=mail&jobs=failed");

        browser.AwaitText("#job-range", "1–20 of 22");
        browser.Click("#next-page");
        browser.AwaitText("#jobs li:last-child", "user22.");
        Assert.Equal("exit status 65: no such user", browser.Text("#jobs .reason"));
        browser.Fill("#job-search", "user7.");
        browser.AwaitText("#jobs li:only-child", "user7.");

        browser.Click("#queue-list li:last-child button");
        browser.AwaitText("#jobs li:first-child", "shop.example xxx");
        browser.Photograph("paused");
        browser.Evaluate("history.back()");
        browser.AwaitText("#jobs li:only-child", "user7.");
        browser.Evaluate("history.forward()");
        browser.AwaitText("#jobs li:first-child", "shop.example xxx");
        browser.Click("#jobs .cut");
        browser.AwaitText("#payload pre", "xxx end");
        browser.AwaitText("#timeline", "failed, retry at");

        Write("mended", "");
        browser.Click("#jobs .action");
        browser.AwaitText("#yes", "Try the job now");
        browser.Click("#yes");
        browser.AwaitText("#jobs li:only-child", "reminder");
        browser.Click("#jobs .action");
        browser.Click("#yes");
        browser.AwaitText("#jobs", "None.");
        browser.AwaitText("#queue-figures", "1 succeeded");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void Windows_share_the_token_and_leave_connections_for_each_other()
    {
        Require.Browser();
        string token = "-rpc-auth-file=" + Write("token", "a b");
        string address = NextAddress();
        string[] flags = [HttpPort.Flag(address), token, $"-event-handler=user=echo begun; {Await("go")}; echo ended"];
        Agent web = Keep(new Agent(Binaries.Ours, "web", address, flags)).Started();
        string id = web.Run("event", token, "-print-id", "-coalesce=false", "backup").Trim();
        string page = $"http://{address}:{HttpPort.Port}/#node=web&event={id}";
        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open(page);
        browser.AwaitText("#login", "Token or address");
        browser.Fill("#token", web.Run("dashboard", token).Trim());
        browser.Click("#login button");

        // Each would keep three connections, and the browser has six.
        for (int count = 1; count < 3; count++)
        {
            browser.AwaitText("#screens", "begun");
            browser.AddWindow();
            browser.Open(page);
        }

        browser.AwaitText("#screens", "begun");
        Write("go", "");
        browser.AwaitText("#screens", "ended");
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void A_node_that_lacks_a_large_payload_fetches_it_for_a_client()
    {
        Agent sender = Node("a", null);
        Agent[] others = [Node("b", sender), Node("c", sender), Node("d", sender)];
        sender.Run("queue", "-create", "hooks");
        string payload = "shop.example\n\e[1m" + new string('x', 50_000);
        string id = sender.Run("event", "-print-id", "hooks", payload).Trim();

        foreach (Agent other in others)
        {
            Eventually.True("the job arrives", Patience, () => other.Cli("queue", $"-id={id}").ExitCode == 0);
            Assert.Equal(payload, other.Run("queue", $"-id={id}", "-payload"));
        }

        using HttpPort port = new(sender.Address);
        Assert.Equal((200, "shop"), port.Get($"/v1/jobs/{id}/payload?limit=4"));
        sender.Run("queue", $"-cancel={id}");
        Assert.Equal(404, port.Get($"/v1/jobs/{id}/payload").Status);
        Assert.Equal(1, sender.Cli("queue", $"-id={id}", "-payload").ExitCode);
    }

    [Fact]
    public void A_counted_job_that_has_failed_again_is_not_discarded()
    {
        Agent web = Node("web", null, "-event-handler=one:mail=false");
        Array.ForEach(["a", "b"], payload => web.Cli("event", "-wait", "mail", payload));
        using HttpPort port = new(web.Address);
        JsonNode counted = JsonNode.Parse(port.Get("/v1/queues/mail/failed").Body)!;
        string again = (string)counted["ids"]![0]!;
        web.Run("queue", $"-retry={again}");
        AwaitText(() => port.Get($"/v1/jobs/{again}").Body, "\"state\":\"failed\",\"attempts\":2");

        string failures = string.Join('\n', counted["failures"]!.AsArray().Select(word => (string)word!));
        Assert.Equal(200, port.Post("/v1/queues/mail/clear-failed", failures).Status);

        Assert.Equal($"[\"{again}\"]", JsonNode.Parse(port.Get("/v1/queues/mail/failed").Body)!["ids"]!.ToJsonString());
        Assert.Equal(400, port.Post("/v1/queues/mail/clear-failed", again + "/x").Status);
    }

    [Fact]
    public void The_command_for_the_dashboard_advises_a_restart_once_the_port_is_configured()
    {
        Agent web = Start("web", "-config-file=" + Write("port.json", "{}"));
        Write("port.json", $$"""{"http_addr": "{{web.Address}}:{{HttpPort.Port}}"}""");
        web.Cli("reload");

        Assert.Contains("Restart the agent", web.Cli("dashboard").Error, StringComparison.Ordinal);
    }
}
