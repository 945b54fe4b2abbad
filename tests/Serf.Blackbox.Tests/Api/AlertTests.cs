using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Deploys;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>What turns the dashboard red shows in the metrics, and a Prometheus with the files of dist/ alerts.</summary>
public sealed class AlertTests : DeployCluster
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(300);

    [Fact]
    public void Prometheus_fires_and_resolves_the_alerts_for_jobs_and_for_a_new_server()
    {
        Require.Tool("prometheus");
        Machine web1 = Scraped("web1");
        string prometheus = StartPrometheus(web1);
        Machine web2 = Scraped("web2");
        Ship(web1, "v1");

        Assert.Equal(2, web1.Cli("once", "backup@2026-01-01", "--", "false").ExitCode);
        web1.Run("once", "-every=2s", "report", "--", "true");
        Write("fail-web3-v1", "");
        Scraped("web3");
        AwaitAlerts(
            prometheus, "SerfKeptVersionMissing app web3, SerfOnceFailed backup, SerfOnceOverdue report", () => { });

        File.Delete(PathOf("fail-web3-v1"));
        web2.Run("once", "backup@2026-01-02", "--", "true");
        AwaitAlerts(prometheus, "", () => web2.Cli("once", "-every=2s", "report", "--", "true"));
    }

    [Fact]
    public void Top_the_dashboard_and_the_alerts_agree_with_the_alarms_of_the_agent()
    {
        Require.Tool("prometheus");
        Require.Browser();
        Machine web1 = Scraped("web1");
        Machine web2 = Scraped("web2", $"-event-handler=user:purge=test -e {PathOf("mended")}");
        string prometheus = StartPrometheus(web1);
        Browser browser = Keep(new Browser(PathOf("browser")));
        browser.Open(web1.Run("dashboard").Trim());
        string token = (string)JsonNode.Parse(web1.Run("dashboard", "-format=json"))!["token"]!;
        Ship(web1, "v1");
        AwaitAll("", "");
        browser.Photograph("healthy");

        Assert.Equal(1, Anna(web1, "event", "-wait", "purge", "all").ExitCode);
        web1.Run("once", "-every=2s", "report", "--", "true");
        string settings = Path.Combine(web2.Folder, "99-typo.json");
        File.WriteAllText(settings, "{");
        Assert.Equal(1, web2.Cli("reload").ExitCode);
        AwaitAll("handler-failed once-overdue reload-failed", "SerfHandlerFailed SerfOnceOverdue SerfReloadFailed");
        browser.Photograph("faults");

        Write("mended", "");
        Assert.Equal(0, Anna(web1, "event", "-wait", "purge", "all").ExitCode);
        web1.Run("once", "-forget", "report");
        File.Delete(settings);
        web2.Run("reload");
        AwaitAll("", "");

        Assert.Equal(2, web1.Cli("once", "backup@2026-01-01", "--", "false").ExitCode);
        Write("fail-web2-v2", "");
        Assert.Equal(1, Try(web1, "v2", "-batch=2").ExitCode);
        AwaitAll("once rollout version", "SerfKeptVersionMissing SerfOnceFailed SerfRolloutFailed");

        Ship(web1, "v3");
        web2.Run("once", "backup@2026-01-02", "--", "true");
        ShutDown(web2, web1);
        AwaitAll("member-stopped once-blocked", "SerfMemberStopped SerfOnceBlocked");

        Boot(web2);
        AwaitAll("", "");
        Assert.Empty(browser.Surprises);

        void AwaitAll(string kinds, string alerts)
        {
            using HttpPort agent = new(web1.Address, token);
            using HttpPort monitor = new(prometheus);
            string colour = kinds.Length == 0 ? "green" : "red";
            string wanted = $"agent: {kinds}; top: {colour} {kinds}; page: {colour}; alerts: {alerts}";
            string last = "";
            Eventually.True(wanted, Machine.Patience, () => (last = Read()) == wanted, () => last, _interval);

            string Read()
            {
                JsonNode top = JsonNode.Parse(web1.Run("top", "-format=json"))!;
                string page = (string)browser.Evaluate("""
                    document.querySelector('header.alarm') ? 'red' : document.querySelector('#verdict.good') ? 'green' : 'grey'
                    """)!;
                JsonNode rules = JsonNode.Parse(monitor.Get("/api/v1/rules").Body)!["data"]!["groups"]!.AsArray()
                    .Single(group => (string?)group!["name"] == "serf-alarms")!["rules"]!;
                string firing = Words(rules.AsArray().Where(rule => (string?)rule!["state"] == "firing"), "name");
                return $"agent: {Words(JsonNode.Parse(agent.Get("/v1/alarms").Body)!["alarms"]!.AsArray(), "kind")}; "
                    + $"top: {((bool)top["ok"]! ? "green" : "red")} {Words(top["alarms"]!.AsArray(), "kind")}; "
                    + $"page: {page}; alerts: {firing}";
            }
        }

        static string Words(IEnumerable<JsonNode?> items, string key) =>
            string.Join(' ', items.Select(item => (string)item![key]!).Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_server_that_stops_is_not_ready_and_leaves_its_catch_up_to_the_next_agent()
    {
        Machine web1 = Scraped("web1");
        Machine web2 = Scraped("web2", $"-event-handler=one:long,timeout:10m=touch {PathOf("begun")}; {Await("go")}");
        Ship(web1, "v1");
        Assert.Equal(0, Anna(web1, "event", "long").ExitCode);
        Eventually.True("the job runs", Patience, () => File.Exists(PathOf("begun")));
        using HttpPort port = new(web2.Address);

        web2.Process.Send(Signal.Terminate);
        Eventually.True("web2 is not ready", Patience, () => port.Get("/readyz").Status == 503);
        Ship(web1, "v2");

        Assert.Equal(1, web2.Cli("wait", "-ready", "-timeout=2s").ExitCode);
        Assert.Equal("member-stopping", KindsOn(web1));
        Assert.Equal("not-ready member-stopping", KindsOn(web2));
        Assert.Null(TagOf(web2, "kept-failed"));
        Assert.DoesNotContain("catches up", web1.Run("history"), StringComparison.Ordinal);

        // Nobody has used serf once, so it does not matter that one of two voters is no majority.
        Write("go", "");
        web2.Process.WaitForExit(Patience);
        Eventually.True("web2 has stopped", Patience, () => KindsOn(web1) == "member-stopped", () => KindsOn(web1));
        Boot(web2);
        AwaitRow(web1, 0, "app v2 v1 2 of 2");

        static string KindsOn(Machine server) => string.Join(
            ' ', JsonNode.Parse(server.Run("top", "-format=json"))!["alarms"]!.AsArray().Select(alarm => alarm!["kind"]));
    }

    [Fact]
    public void A_node_that_has_never_called_a_job_remembers_it_across_a_restart()
    {
        const string Known = """
            serf_once_last_success_timestamp_seconds{name="back\"up"}
            serf_once_period_seconds{name="back\"up"} 86400
            """;
        Machine web1 = Scraped("web1");
        Machine web2 = Scraped("web2");
        web1.Run("once", "announce", "--", "true");
        web1.Run("once", "-daily=02:30", "back\"up", "--", "true");
        AwaitSeries(web2, "serf_once_(last|period)", Known);

        ShutDown(web2, web1);
        AwaitSeries(Boot(web2), "serf_once_(last|period)", Known);
    }

    [Fact]
    public void A_new_job_whose_program_is_missing_has_the_series_that_make_it_overdue()
    {
        Machine web1 = Scraped("web1");

        Assert.Equal(1, web1.Cli("once", "-daily=02:30", "backup", "--", PathOf("missing")).ExitCode);

        AwaitSeries(web1, "serf_once_(first|last|period)", """
            serf_once_first_seen_timestamp_seconds{name="backup"}
            serf_once_period_seconds{name="backup"} 86400
            """);
        web1.Run("once", "-daily=02:30", "backup", "--", "true");
    }

    [Fact]
    public void A_failed_rollback_ends_its_alarm_and_its_alert_when_its_node_has_caught_up()
    {
        Machine web1 = Scraped("web1");
        Machine web2 = Scraped("web2");
        Ship(web1, "v1");
        Write("fail-web2-v2", "");
        Assert.Equal(1, Try(web1, "v2", "-batch=2").ExitCode);
        Write("fail-web2-v1", "");
        AssertEnds(1, "app is rolled back, except on web2", Anna(web1, "rollback", "app"));
        AwaitMatch(web1, 0, "Rollout of app v1 failed on web2", "top");

        File.Delete(PathOf("fail-web2-v1"));

        AwaitRow(web1, 0, "app v1 - 2 of 2");
        AwaitMatch(web1, 0, "\"ok\": true", "top", "-format=json");
        AwaitSeries(web2, "serf_rollout_(failed|aborted)", "serf_rollout_aborted{name=\"app\"} 0");
    }

    [Fact]
    public void A_failed_rollout_shows_on_its_node_and_on_those_that_it_has_left_behind()
    {
        const string Metrics = "serf_rollout_(failed|missed)";
        Machine web1 = Scraped("web1");
        Machine[] webs = [web1, Scraped("web2")];

        Assert.Equal(1, Anna(web1, "run", "-batch=1", $"echo $SERF_SELF_NAME > {PathOf("first")}; false").ExitCode);
        Machine first = webs.Single(web => Recorded("first").Contains(web.Name));
        AwaitSeries(first, Metrics, """serf_rollout_failed{name=""} 1""");
        Machine second = webs.Single(web => web != first);
        AwaitSeries(second, Metrics, """serf_rollout_missed{name=""} 1""");
        AwaitMatch(second, 0, "failed: command .*, 0 of", "history");
        ShutDown(second, first);
        AwaitSeries(Boot(second), Metrics, """serf_rollout_missed{name=""} 1""");

        Assert.Equal(0, Anna(web1, "run", "-batch=1", $"-node={first.Name}", "true").ExitCode);
        Assert.All(webs, web => AwaitSeries(web, "serf_rollout_(failed|missed|aborted)", ""));
        ShutDown(second, first);
        AwaitSeries(Boot(second), "serf_rollout_(failed|missed|aborted)", "");
    }

    [Fact]
    public void A_rollout_that_a_node_has_refused_shows_on_the_others()
    {
        Machine web1 = Scraped("web1");
        Machine db1 = Server("db1", "-no-signers");

        AssertEnds(1, "db1: refused", Anna(web1, "run", "-batch=2", "true"));
        AwaitSeries(web1, "serf_rollout_aborted", """serf_rollout_aborted{name=""} 1""");
        ShutDown(web1, db1);
        AwaitSeries(Boot(web1), "serf_rollout_aborted", """serf_rollout_aborted{name=""} 1""");
    }

    private static void AwaitAlerts(string prometheus, string alerts, Action meanwhile)
    {
        using HttpPort port = new(prometheus);
        string last = "";
        bool IsSo()
        {
            meanwhile();
            last = string.Join(", ", JsonNode.Parse(port.Get("/api/v1/alerts").Body)!["data"]!["alerts"]!.AsArray()
                .Where(alert => (string?)alert!["state"] == "firing").Select(alert => alert!["labels"]!)
                .Select(labels => $"{labels["alertname"]} {labels["name"]} {labels["member"]}".TrimEnd())
                .Where(alert => Regex.IsMatch(alert, "^Serf(Once|Kept|Rollout)")).Order(StringComparer.Ordinal));
            return last == alerts;
        }

        Eventually.True($"the alerts are '{alerts}'", Machine.Patience, IsSo, () => last, _interval);
    }

    /// <param name="series">Without the values that are times.</param>
    private static void AwaitSeries(Machine server, string metrics, string series)
    {
        using HttpPort port = new(server.Address);
        string Read() => string.Join('\n', Regex.Matches(port.Get("/metrics").Body, $"(?m)^{metrics}.*")
            .Select(line => Regex.Replace(line.Value, @" \d{10}(\.\d+)?$", "")));
        Eventually.True($"{server.Name} has '{series}'", Patience, () => Read() == series, Read, _interval);
    }

    private static string Shipped(string name) => File.ReadAllText(Path.Combine(Binaries.RepositoryRoot(), "dist", name));

    private Machine Scraped(string name, params string[] flags)
    {
        Machine server = Prepare(name, [Web, .. flags]);
        Machine.Succeed(server.Init(HttpPort.Flag(server.Address)));
        return Boot(server);
    }

    /// <summary>Starts it with the shipped files, but with shorter times and the addresses of this test.</summary>
    /// <returns>Its address.</returns>
    private string StartPrometheus(Machine member)
    {
        string address = NextAddress();
        Write("serf-alerts.yml", Regex.Replace(Shipped("serf-alerts.yml"), @"for: \d+m", "for: 1s"));
        string configuration = Shipped("prometheus.yml")
            .Replace("15s", "1s", StringComparison.Ordinal)
            .Replace("127.0.0.1", member.Address, StringComparison.Ordinal)
            .Replace("7374", $"{HttpPort.Port}", StringComparison.Ordinal);
        SerfProcess prometheus = Keep(new SerfProcess(
            "sh",
            [
                "-c", "exec prometheus \"$@\" 2>&1", "sh", $"--config.file={Write("prometheus.yml", configuration)}",
                $"--storage.tsdb.path={PathOf("data")}", $"--web.listen-address={address}:{HttpPort.Port}",
            ]));
        prometheus.WaitForOutput("Server is ready to receive web requests", Machine.Patience);
        return address;
    }
}
