using System;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>Failed events and backlogs on the dashboard of a node that runs none of them.</summary>
public sealed class FailedEventPageTests : CommandCluster
{
    [Fact]
    public void Failed_events_are_listed_and_one_is_discarded_and_the_rest_retried_and_all_run_again()
    {
        Require.Browser();
        Agent web = Node("web", null);
        Node("db", web, $"-event-handler=user:queue=echo no table; test -e {PathOf("mended")} && cat >> {PathOf("runs")}");
        Array.ForEach(["poison", "one", "two"], item => web.Run("event", "-coalesce=false", "queue", item));
        Browser browser = Open(web);

        browser.AwaitText("header.alarm #handlers", "queue failed on db: 3 events");
        browser.AwaitText("#handlers .reason", "exit status 1: no table");
        browser.AwaitText("#handlers .advice", "serf event -retry-failed queue");
        browser.Click("#handlers button");
        browser.AwaitText("#failed-events li:first-child", "poison");
        browser.Photograph("failed-events");
        browser.Click("#failed-events .action:last-child");
        browser.Click("#yes");
        browser.AwaitText("#failed-events li:first-child b", "one");

        Write("mended", "");
        browser.Click("#retry-failures");
        browser.AwaitText("#effect", "2 events on db will run");
        browser.Click("#yes");
        browser.AwaitText("#failure-nodes", "Last retry: 2 of 2 succeeded");
        browser.AwaitText("header:not(.alarm, .warned) #verdict.good", "All 2 members alive");
        Assert.Equal(["one", "two"], Recorded("runs"));

        browser.Click("#rerun-failures");
        browser.Click("#since-next");
        browser.AwaitText("#effect", "3 events on db will run");
        browser.Click("#yes");
        browser.AwaitText("#failure-nodes", "Last retry: 3 of 3 succeeded");
        Assert.Equal(["one", "two", "poison", "one", "two"], Recorded("runs"));
        Assert.Empty(browser.Surprises);
    }

    [Fact]
    public void A_backlog_names_its_node_and_the_event_that_holds_it_up_is_given_up()
    {
        Require.Browser();
        Agent web = Node("web", null, Setting("\"http_control\": true"));
        Node("db", web, "-event-handler=user:queue,retries:50=test $(cat) != poison");
        string id = web.Run("event", "-print-id", "-coalesce=false", "queue", "poison").Trim();
        Array.ForEach(["one", "two"], item => web.Run("event", "-coalesce=false", "queue", item));
        Browser browser = Open(web, "#event=" + id);

        browser.AwaitText("#behind", "events waiting on db");
        browser.AwaitText("#timeline", "queue two\n1 waiting on db");
        browser.AwaitText("#wall-title", "1 awaiting a retry on db");
        browser.Click("#give-up");
        browser.Click("#yes");

        browser.AwaitText("#timeline", "queue two\n✓ 1 ok");
        Assert.Empty(browser.Surprises);
    }

    private Browser Open(Agent agent, string view = "")
    {
        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open($"http://{agent.Address}:{HttpPort.Port}/{view}");
        return browser;
    }
}
