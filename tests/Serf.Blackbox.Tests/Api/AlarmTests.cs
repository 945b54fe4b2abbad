using System;
using System.Linq;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>The alarms of the agent, in <c>serf top</c>, over HTTP and on the dashboard.</summary>
public sealed class AlarmTests : CommandCluster
{
    [Fact]
    public void A_failed_rollout_outlives_a_restart_and_reaches_a_new_node_until_another_succeeds()
    {
        const string Text = "Rollout of 'exit 3' failed on web2";
        Agent[] webs = Webs(2);
        AssertEnds(1, "exit status 3", RunAsAnna(webs[0], "-batch=1", "-node=web2", "exit 3"));
        webs[1].Process.Send(Signal.Terminate);
        webs[1].Process.WaitForExit(Patience);
        Agent web2 = Return("web2", webs[0]);
        Agent late = Node("late", web2);

        AwaitAlarms(late, Text);
        JsonNode top = JsonNode.Parse(late.Run("top", "-format=json"))!;
        Assert.Equal((false, Text), ((bool)top["ok"]!, (string?)top["alarms"]![0]!["text"]));

        AssertEnds(0, "1 of 1", RunAsAnna(web2, "-batch=1", "-node=web2", "true"));
        AwaitAlarms(late, "");
    }

    [Fact]
    public void A_rollout_that_a_node_has_refused_is_an_alarm_at_once()
    {
        Agent[] webs = Webs(2);
        Node("web3", webs[0]);

        // With this pause, no time that the test waits could raise the alarm.
        AssertEnds(1, "web3: refused", RunAsAnna(webs[0], "-batch=3", "-pause=1h", "true"));
        AwaitAlarms(webs[0], "Rollout of 'true' has reached only 2 of 3 nodes");
    }

    [Fact]
    public void A_rollout_that_its_first_node_has_refused_is_an_alarm_until_another_succeeds()
    {
        Agent[] webs = Webs(1);
        Agent refusing = Node("db1", webs[0]);

        AssertEnds(1, "db1: refused", RunAsAnna(webs[0], "-batch=1", "true"));
        AwaitAlarms(refusing, "Rollout of 'true' failed on db1");

        AssertEnds(0, "1 of 1", RunAsAnna(webs[0], "-batch=1", "-node=web1", "true"));
        AwaitAlarms(refusing, "");
    }

    [Fact]
    public void A_first_deploy_that_a_node_has_refused_is_an_alarm_until_its_name_is_deleted()
    {
        string sign = $"-sign={PathOf("anna")}";
        Agent web = Webs(1)[0];
        Node("db1", web);

        AssertEnds(1, "db1: refused", web.Cli("deploy", sign, $"-file={Write("app.tar", "")}", "app", "v1", "--", "true"));
        AwaitAlarms(web, "Rollout of app v1 failed on db1");

        web.Run("kept", sign, "-delete", "app");
        AwaitAlarms(web, "");
        AssertEnds(1, "'app' is not kept", web.Cli("kept", sign, "-delete", "app"));
    }

    [Fact]
    public void A_failed_job_outlives_a_restart_until_a_later_period_succeeds()
    {
        Agent web = Node("web", null);
        Assert.Equal(2, web.Cli("once", "backup@2026-01-01", "--", "false").ExitCode);
        AwaitAlarms(web, "Job backup failed on web");
        web.Process.Send(Signal.Terminate);
        web.Process.WaitForExit(Patience);
        web = Return("web", null);

        Assert.Matches("1 alarm.*\n\nALARMS\nJob backup failed on web\n- exit status 1", web.Run("top"));
        web.Run("once", "backup@2026-01-02", "--", "true");
        AwaitAlarms(web, "");
    }

    [Fact]
    public void The_page_shows_a_rollout_as_one_row_and_its_failure_in_the_headline()
    {
        Require.Browser();
        const string Image = "<img src=x>";
        Agent[] webs = Webs(3);
        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open($"http://{webs[0].Address}:{HttpPort.Port}/");
        browser.AwaitText("#assurance", "No failed rollout");

        string command = $"echo '{Image}' $SERF_SELF_NAME; {Await("go")}";
        string check = "-check=echo refused; [ $SERF_SELF_NAME != web3 ]";
        SerfProcess run = BeginAsAnna(webs[0], "-batch=1", "-check-timeout=1s", check, command);
        browser.AwaitText("#timeline button:has(.progress)", "1 running, 2 not begun");
        Assert.Equal("", browser.Text("#alarms"));
        Write("go", "");
        Assert.Equal(1, ResultOf(run).ExitCode);

        browser.AwaitText("#alarms", $"Rollout of 'echo '{Image}'");
        browser.AwaitText("#alarms", "failed on web3\ncheck not passed after 1s (exit status 1): refused");
        browser.AwaitText("#timeline .alarm", "✕ 1 failed, ✓ 1 ok, 1 not begun");
        Assert.Equal(1, (int)browser.Evaluate("document.querySelectorAll('#timeline button').length")!);
        const string Unread = "summarizeRollout({ batches: [{ nodes: new Map() }], size: 3 }, {}, []).text";
        Assert.Equal("reading the results…", (string?)browser.Evaluate(Unread));
        browser.Click("#alarms button");
        browser.AwaitText("#results .bad", "refused");
        browser.AwaitText("#results .good", $"{Image} web2");
        Assert.Equal(1, (int)browser.Evaluate("document.querySelectorAll('script, img').length")!);
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void The_page_and_top_show_a_failed_deploy_its_rollback_and_a_catch_up()
    {
        Require.Browser();
        string sign = $"-sign={PathOf("anna")}";
        Agent web = Webs(1)[0];
        web.Run("deploy", sign, "app", "v1", "--", "true");
        Assert.Equal(1, web.Cli("deploy", sign, "app", "<img>", "--", "echo no room; false").ExitCode);
        Browser browser = Keep(new Browser(PathOf("browser"), width: 1280));
        browser.Open($"http://{web.Address}:{HttpPort.Port}/");

        browser.AwaitText("header.alarm", "Rollout of app <img> failed on web1");
        browser.AwaitText("#timeline .alarm", "Deploy app <img> by anna\n✕ 1 failed");
        browser.AwaitText("#kept .versions", "<img>\nfailed\nanna");
        browser.Click("#alarms button");
        browser.AwaitText("#results .bad", "no room");

        web.Run("rollback", sign, "app");
        Node("web2", web, AllowsAnna);
        browser.AwaitText("#timeline", "Rollback to app v1 by anna\n✓ 1 ok");
        browser.AwaitText("#timeline", "web2 catches up with app v1\n✓ 1 ok");
        browser.AwaitText("#kept .good", "v1 on 2 of 2 nodes");
        browser.AwaitText("header:not(.alarm)", "No failed rollout");
        Assert.Equal(4, (int)browser.Evaluate("document.querySelectorAll('#timeline button').length")!);
        Assert.Equal(1, (int)browser.Evaluate("document.querySelectorAll('script, img').length")!);
        Assert.Empty(browser.Surprises);

        string top = web.Run("top");
        Assert.Matches("web2 catches up with app v1 .*\nrollback to app v1 by anna .*\ndeploy app <img> by anna ", top);
        Assert.Matches("app +v1 +kept +anna .* installed on 2 of 2\n", top);
    }

    [Fact]
    public void A_deploy_keeps_its_result_when_its_servers_die_and_a_stopped_command_has_not_failed()
    {
        Require.Browser();
        const string Headline = "Rollout of app v2 failed on web3\nexit status 1: no room";
        Agent[] webs = Webs(3);
        SerfProcess tail = BeginAsAnna(webs[0], $"{Mark}; {Sleep}");
        AwaitRecorded("runs", 3, Patience);
        tail.Send(Signal.Interrupt);
        tail.WaitForExit(Patience);
        string[] deploy = ["deploy", $"-sign={PathOf("anna")}", "-batch=1", "app", "v2", "--", "echo no room; [ $SERF_SELF_NAME != web3 ]"];
        Assert.Equal(1, webs[0].Cli(deploy).ExitCode);
        string ofNodes = webs[0].Run("history", "-node=web2,web3");
        Assert.Matches("failed: deploy app v2(?s).*web2: echo .*: ok .*web3: echo .*: failed: exit status 1 after \\S+: no room", ofNodes);
        AwaitOutput(webs[0], "web3: Serf's tags: kept-failed=app", "history");
        Assert.Matches("\"version\":\"v2\".*\"verdict\"", webs[0].Run("history", "-name=app", "-format=json"));

        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open($"http://{webs[0].Address}:{HttpPort.Port}/");
        browser.AwaitText("#alarms", Headline);
        browser.AwaitText("#timeline", "3 stopped");
        Assert.Equal("", browser.Text("#verdict.good"));

        Array.ForEach(webs[1..], web => web.Process.Send(Signal.Kill));
        webs[0].AwaitStatuses("web1=alive web2=failed web3=failed", Patience);
        browser.Open("about:blank");
        browser.Open($"http://{webs[0].Address}:{HttpPort.Port}/");
        browser.AwaitText("#timeline .alarm", "✕ 1 failed, ✓ 2 ok, 2 of them now down");
        browser.AwaitText("#alarms", Headline);
        browser.AwaitText("#kept .versions", "v2\nfailed");
        Assert.Empty(browser.Surprises);

        Assert.Matches(@"deploy app v2 .* 1 failed, 2 ok; web3: exit status 1: no room(?s).*app +v2 +failed", webs[0].Run("top"));
        Assert.Matches("v2 +failed", webs[0].Cli("kept", "app").Output);
        string id = Regex.Match(ofNodes, @"succeeded \((\S+)\)").Groups[1].Value;
        Assert.Matches("\nweb2: ok .*\nweb3: failed: exit status 1 .*: no room\n", webs[0].Run("history", $"-id={id}"));
    }

    private static void AwaitAlarms(Agent agent, string texts)
    {
        using HttpPort port = new(agent.Address);
        string Read() => string.Join('\n', JsonNode.Parse(port.Get("/v1/alarms").Body)!["alarms"]!.AsArray()
            .Select(alarm => (string?)alarm!["text"]));
        Eventually.True($"the alarms are '{texts}'", Patience, () => Read() == texts, Read);
    }
}
