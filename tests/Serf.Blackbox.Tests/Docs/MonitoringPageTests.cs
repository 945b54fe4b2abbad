using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>The alerts in dist/serf-alerts.yml fire when they should, and use metrics that exist.</summary>
public sealed class MonitoringPageTests : BlackboxTest
{
    private const string RulesFile = "serf-alerts.yml";
    private const string NoTargets = "SerfNoTargets";
    private const string Metric = @"\bserf_\w+?(?=(_count)?\b)";

    // One sample a minute. Instance "bad" must raise every alert; "good" and "brief" must raise none.
    private const string Series = """
        - { series: 'up{job="serf",instance="bad"}', values: 1x10 0x20 }
        - { series: 'up{job="serf",instance="good"}', values: 1x30 }
        - { series: 'up{job="serf",instance="brief"}', values: 1x27 0x2 }
        - { series: 'up{job="other",instance="good"}', values: 0x30 }
        - { series: 'serf_alarm{instance="bad",kind="not-ready",member="db0"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="member-failed",member="db1"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="member-stopped",member="db4"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="clock",member="db6"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="disk",member="db8"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="once-blocked"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="once",name="backup",member="db1"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="rollout",name="app",member="web1"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="rollout"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="version",name="shop",member="web2"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="version",name="halfway"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="good",kind="member-failed",member="db1"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="brief",kind="member-failed",member="db2"}', values: _x28 1x2 }
        - { series: 'serf_alarm{instance="brief",kind="member-stopped",member="db5"}', values: _x20 1x10 }
        - { series: 'serf_alarm{instance="brief",kind="rollout",name="undone"}', values: _x10 1x17 stale }
        - { series: 'serf_jobs_alarm{instance="bad",queue="mail",kind="queue-failed"}', values: _x10 1x20 }
        - { series: 'serf_jobs_alarm{instance="bad",queue="video",kind="queue-stalled"}', values: _x10 1x20 }
        - { series: 'serf_jobs_alarm{instance="bad",queue="reminders",kind="queue-full"}', values: _x10 1x20 }
        - { series: 'serf_jobs_alarm{instance="bad",queue="thumbs",kind="queue-failing"}', values: _x10 1x20 }
        - { series: 'serf_jobs_alarm{instance="bad",queue="twice",kind="queue-shared"}', values: _x10 1x20 }
        - { series: 'serf_jobs_alarm{instance="bad",queue="idle",kind="queue-waiting"}', values: _x10 1x20 }
        - { series: 'serf_jobs_alarm{instance="brief",queue="mended",kind="queue-failing"}', values: _x10 1x17 stale }
        - { series: 'serf_jobs_oldest_seconds{instance="good",queue="draining"}', values: 0+60x30 }
        - { series: 'serf_handler_failures_total{instance="good",command="retried"}', values: 0x25 1x5 }
        - { series: 'serf_handler_errors_total{instance="bad",command="deploy"}', values: 0x25 1x5 }
        - { series: 'serf_handler_errors_total{instance="good",command="deploy"}', values: 3x30 }
        - { series: 'serf_handler_errors_total{instance="brief",command="deploy"}', values: 3x25 0x5 }
        - { series: 'serf_handler_unlimited_run_seconds{instance="bad",command="deploy"}', values: 0+60x30 }
        - { series: 'serf_handler_unlimited_run_seconds{instance="good",command="deploy"}', values: 0x20 0+60x9 }
        - { series: 'serf_lost_events_total{instance="bad",reason="missed"}', values: 0x25 7x5 }
        - { series: 'serf_lost_events_total{instance="good",reason="missed"}', values: 7x30 }
        - { series: 'serf_last_reload_successful{instance="bad"}', values: 1x10 0x20 }
        - { series: 'serf_last_reload_successful{instance="good"}', values: 1x30 }
        - { series: 'serf_last_reload_successful{instance="brief"}', values: 1x27 0x2 }
        - { series: 'serf_probe_seconds_count{instance="bad"}', values: 0+60x30 }
        - { series: 'serf_probe_seconds_count{instance="good"}', values: 0+60x30 }
        - { series: 'serf_probe_seconds_count{instance="brief"}', values: 0+60x30 }
        - { series: 'serf_probe_seconds_count{instance="alone"}', values: 0x30 }
        - { series: 'serf_lost_pings_total{instance="bad"}', values: 0+12x30 }
        - { series: 'serf_lost_pings_total{instance="good"}', values: 0+3x30 }
        - { series: 'serf_lost_pings_total{instance="brief"}', values: 0x25 30+30x4 }
        - { series: 'serf_lost_pings_total{instance="alone"}', values: 0x30 }
        - { series: 'serf_once_last_success_timestamp_seconds{instance="good",name="backup"}', values: 1x30 }
        - { series: 'serf_once_last_success_timestamp_seconds{instance="brief",name="backup"}', values: 259200x30 }
        - { series: 'serf_once_period_seconds{instance="good",name="backup"}', values: 86400x30 }
        - { series: 'serf_once_period_seconds{instance="bad",name="stopped"}', values: 600x30 }
        - { series: 'serf_once_last_success_timestamp_seconds{instance="bad",name="stopped"}', values: 60x30 }
        - { series: 'serf_once_last_success_timestamp_seconds{instance="brief",name="stopped"}', values: 259200x30 }
        - { series: 'serf_once_period_seconds{instance="bad",name="never"}', values: 600x30 }
        - { series: 'serf_once_first_seen_timestamp_seconds{instance="bad",name="never"}', values: 120x30 }
        - { series: 'serf_once_first_seen_timestamp_seconds{instance="good",name="never"}', values: _x28 1680x2 }
        - { series: 'serf_once_period_seconds{instance="good",name="regular"}', values: 600x30 }
        - { series: 'serf_once_first_seen_timestamp_seconds{instance="good",name="regular"}', values: 1x30 }
        - { series: 'serf_once_last_success_timestamp_seconds{instance="good",name="regular"}', values: 1x9 600x9 1200x10 }
        - { series: 'serf_once_last_success_timestamp_seconds{instance="brief",name="regular"}', values: 1x30 }
        - { series: 'serf_once_period_seconds{instance="good",name="removed"}', values: 600x27 stale }
        - { series: 'serf_once_last_success_timestamp_seconds{instance="good",name="removed"}', values: 1x27 stale }
        """;

    // These raise nothing. Within one cluster, each would end an alert of the series above.
    private const string HidingSeries = """
        - { series: 'serf_once_last_success_timestamp_seconds{instance="bad",name="backup"}', values: 0+60x30 }
        - { series: 'serf_once_last_success_timestamp_seconds{instance="bad",name="stopped"}', values: 0+60x30 }
        - { series: 'serf_once_period_seconds{instance="bad",name="never"}', values: 86400x30 }
        """;

    // The only alerts of each rule after 30 minutes.
    private static readonly (string Name, string Labels, string Summary)[] _alerts =
    [
        ("SerfNotReady", "member: db0", "db0 has not joined its cluster"),
        ("SerfMemberFailed", "member: db1", "Member db1 has failed"),
        ("SerfMemberStopped", "member: db4", "Member db4 has stopped, and has not returned"),
        ("SerfClockWrong", "member: db6", "The clock of db6 is wrong"),
        ("SerfDiskFailing", "member: db8", "Member db8 cannot write its event store"),
        ("SerfOnceBlocked", "", "No job of serf once can run, because voters are missing"),
        ("SerfOnceFailed", "name: backup", "The last run of job backup has not succeeded"),
        ("SerfRolloutFailed", "name: app, member: web1", "The rollout of app has not succeeded on web1"),
        ("SerfRolloutFailed", "", "The rollout of a command has not succeeded"),
        ("SerfKeptVersionMissing", "name: shop, member: web2", "web2 is behind with shop"),
        ("SerfKeptVersionMissing", "name: halfway", "A node is behind with halfway"),
        ("SerfQueueStuck", "queue: mail", "Queue mail has failed jobs, or does not move"),
        ("SerfQueueStuck", "queue: video", "Queue video has failed jobs, or does not move"),
        ("SerfQueueFull", "queue: reminders", "Queue reminders has no room, and refuses jobs"),
        ("SerfQueueFailing", "queue: thumbs", "The jobs of queue thumbs keep failing, and none succeeds"),
        ("SerfQueueShared", "queue: twice", "Different commands share the jobs of queue twice on one node"),
        ("SerfQueueHasNoWorker", "queue: idle", "Queue idle has waiting jobs, and no worker takes them"),
        ("SerfAgentDown", "job: serf, instance: bad", "Prometheus cannot scrape the agent at bad"),
        ("SerfHandlerFailed", "instance: bad, command: deploy", "Handler deploy failed on bad"),
        ("SerfHandlerHangs", "instance: bad, command: deploy", "Handler deploy has been running for over 10 minutes on bad"),
        ("SerfEventsLost", "instance: bad, reason: missed", "Events were lost on bad (missed)"),
        ("SerfReloadFailed", "instance: bad", "The configuration of bad is not in effect"),
        ("SerfPingsLost", "instance: bad", "Over 10% of the pings from bad are lost"),
        ("SerfOnceOverdue", "name: stopped", "Job stopped has not succeeded for 29m 0s"),
        ("SerfOnceOverdue", "name: never", "Job never has not succeeded for 28m 0s"),
    ];

    private static readonly string _page = Path.Combine(Binaries.RepositoryRoot(), "docs", "monitoring.md");

    private static readonly string _metrics = Path.Combine(Binaries.RepositoryRoot(), "docs", "protocol", "metrics.md");

    private static readonly string _rules = File.ReadAllText(Path.Combine(Binaries.RepositoryRoot(), "dist", RulesFile));

    [Fact]
    public void Each_alert_fires_for_its_problem_and_for_nothing_else()
    {
        Assert.Equal(_alerts.Select(alert => alert.Name).Distinct(), Matches(_rules, @"(?<=alert: )\w+").Except([NoTargets]));

        AssertAlerts(Series, [Expect(NoTargets, "30m"), .. _alerts.GroupBy(alert => alert.Name).Select(rule =>
            Expect(rule.Key, "5m") + Expect(rule.Key, "30m", [.. rule.Select(alert => (alert.Labels, alert.Summary))]))]);
    }

    [Fact]
    public void Each_kind_of_alarm_has_a_rule_that_decides_nothing()
    {
        string source = File.ReadAllText(Path.Combine(Binaries.RepositoryRoot(), "src/Serf.Core/Cluster/Health/Alarm.cs"));
        IEnumerable<string> kinds = Matches(source.Split("The kinds of notices")[0], """(?<=const string \w+ = ")[a-z-]+""");
        string[] expressions = [.. Matches(_rules.Split("- name: serf\n")[0], "(?<=expr: ).*")];

        Assert.All(expressions, one => Assert.Matches("""^max by \([a-z, ]+\) \(serf_(jobs_)?alarm\{kind=~?"[a-z|-]+"\}\)$""", one));
        Assert.Equal(kinds.Order(), expressions.SelectMany(one => one.Split('"')[1].Split('|')).Order());
    }

    [Theory]
    [InlineData("serf", "serf-staging")]
    [InlineData("serf-staging", "serf")]
    public void A_healthy_cluster_hides_no_alert_of_another_with_the_same_names(string sick, string healthy)
    {
        static string InJob(string job, string series) =>
            Regex.Replace(series, """\{(job="serf",)?instance""", $$"""{job="{{job}}",instance""");
        string LabelsOf(string labels) => $"job: {sick}, {labels.Replace("job: serf, ", "", StringComparison.Ordinal)}";

        AssertAlerts(
            $"{InJob(sick, Series)}\n{InJob(healthy, HidingSeries)}",
            _alerts.GroupBy(alert => alert.Name).Select(rule =>
                Expect(rule.Key, "30m", [.. rule.Select(alert => (LabelsOf(alert.Labels), alert.Summary))])));
    }

    [Fact]
    public void A_cluster_without_targets_alerts_until_it_has_one_again()
    {
        const string Targets = """
            - { series: 'up{job="serf",instance="a"}', values: _x10 1x29 stale _x9 1x90 }
            - { series: 'up{job="serf-staging",instance="a"}', values: 1x19 stale _x9 1x29 stale }
            - { series: 'up{job="other",instance="a"}', values: 1x19 stale }
            """;
        static string Blind(string time, string job) => Expect(
            NoTargets, time, ($"job: {job}", $"Prometheus finds no agent for the job {job}, so its other alerts cannot fire"));

        AssertAlerts(Targets,
        [
            Blind("8m", "serf"), Expect(NoTargets, "18m"), Blind("28m", "serf-staging"), Expect(NoTargets, "38m"),
            Blind("48m", "serf"), Blind("110m", "serf-staging"), Expect(NoTargets, "130m"),
        ]);
    }

    [Fact]
    public void The_page_names_every_alert() => Assert.Equal(
        Matches(_rules, @"(?<=alert: )\w+").Order(), Matches(File.ReadAllText(_page), @"(?<=`)Serf[A-Z]\w+").Order());

    [Fact]
    public void The_page_names_the_metrics_that_an_agent_serves()
    {
        string address = NextAddress();
        Keep(new Agent(Binaries.Ours, "a", address, [HttpPort.Flag(address)])).Started();
        using HttpPort port = new(address);
        string metrics = port.Get("/metrics").Body;

        string[] served = [.. Matches(metrics, @"(?<=# TYPE )serf_\w+").Order()];
        Assert.Equal(served, Matches(File.ReadAllText(_metrics), Metric).Order());
        Assert.Empty(Matches(_rules, Metric).Except(served));
    }

    /// <summary>Exactly these alerts of a rule fire at that time, and each says what ends it.</summary>
    private static string Expect(string rule, string time, params (string Labels, string Summary)[] alerts)
    {
        Match found = Regex.Match(_rules, $@"alert: {rule}\n(?:    .*\n)*? +description: >-\n(?: {{8}}(.*)\n)+");
        Assert.True(found.Success, $"{rule} has no description");
        string remedy = string.Join(' ', found.Groups[1].Captures);
        IEnumerable<string> expected = alerts.Select(alert =>
            $$"""{ exp_labels: { {{alert.Labels}} }, exp_annotations: { summary: "{{alert.Summary}}", description: "{{remedy}}" } }""");
        return $"  - {{ eval_time: {time}, alertname: {rule}, exp_alerts: [{string.Join(", ", expected)}] }}\n";
    }

    private void AssertAlerts(string series, IEnumerable<string> expectations)
    {
        Require.Tool("promtool");

        // To evaluate all rules for a whole day takes long.
        string rules = _rules.Replace("[1d]", "[1h]", StringComparison.Ordinal);
        string test = Write("test.yml", $"""
            rule_files: ["{Write(RulesFile, rules)}"]
            tests:
            - interval: 1m
              input_series:
              {series.Replace("\n", "\n  ", StringComparison.Ordinal)}
              alert_rule_test:
            {string.Concat(expectations)}
            """);

        CliResult result = CliResult.Of("promtool", "test", "rules", test);

        Assert.True(result.ExitCode == 0, result.Output + result.Error);
    }

    private static IEnumerable<string> Matches(string text, string pattern) =>
        Regex.Matches(text, pattern).Select(match => match.Value).Distinct();
}
