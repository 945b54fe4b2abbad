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
        - { series: 'serf_alarm{instance="bad",kind="queue-files-full",name="hooks"}', values: _x10 1x20 }
        - { series: 'serf_jobs_alarm{instance="bad",queue="thumbs",kind="queue-failing"}', values: _x10 1x20 }
        - { series: 'serf_jobs_alarm{instance="bad",queue="twice",kind="queue-shared"}', values: _x10 1x20 }
        - { series: 'serf_jobs_alarm{instance="bad",queue="idle",kind="queue-waiting"}', values: _x10 1x20 }
        - { series: 'serf_jobs_alarm{instance="brief",queue="mended",kind="queue-failing"}', values: _x10 1x17 stale }
        - { series: 'serf_jobs_oldest_seconds{instance="good",queue="draining"}', values: 0+60x30 }
        - { series: 'serf_handler_failures_total{instance="good",command="retried"}', values: 0x25 1x5 }
        - { series: 'serf_alarm{instance="bad",kind="handler-failed",name="deploy",member="web1"}', values: _x29 1x1 }
        - { series: 'serf_alarm{instance="bad",kind="handler-behind",name="user:queue",member="web1"}', values: _x29 1x1 }
        - { series: 'serf_alarm{instance="bad",kind="handler-hangs",name="user:deploy",member="web1"}', values: _x29 1x1 }
        - { series: 'serf_alarm{instance="bad",kind="events-lost",member="web1"}', values: _x29 1x1 }
        - { series: 'serf_alarm{instance="bad",kind="reload-failed",member="web1"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="reload-failed",member="web2"}', values: _x28 1x2 }
        - { series: 'serf_alarm{instance="bad",kind="handler-unreachable",name="user:purge",member="web1"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="no-store",member="web1"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="pings-lost",member="web1"}', values: _x10 1x20 }
        - { series: 'serf_alarm{instance="bad",kind="once-overdue",name="stopped"}', values: _x10 1x20 }
        """;

    // The only alerts of each rule after 30 minutes.
    private static readonly (string Name, string Labels, string Summary)[] _alerts =
    [
        ("SerfNotReady", "member: db0", "db0 has not joined its cluster, or is leaving it"),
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
        ("SerfQueueFilesFull", "name: hooks", "Queue hooks has no room for payloads, and refuses large jobs"),
        ("SerfQueueFailing", "queue: thumbs", "The jobs of queue thumbs keep failing, and none succeeds"),
        ("SerfQueueShared", "queue: twice", "Different commands share the jobs of queue twice on one node"),
        ("SerfQueueHasNoWorker", "queue: idle", "Queue idle has waiting jobs, and no worker takes them"),
        ("SerfHandlerFailed", "name: deploy, member: web1", "A handler for deploy has failed on web1"),
        ("SerfHandlerBehind", "name: 'user:queue', member: web1", "The handler for user:queue is far behind on web1"),
        ("SerfHandlerHangs", "name: 'user:deploy', member: web1", "The handler for user:deploy has been running for over 10 minutes on web1"),
        ("SerfEventsLost", "member: web1", "Events were lost on web1"),
        ("SerfHandlerUnreachable", "name: 'user:purge', member: web1", "The application for user:purge does not listen on web1"),
        ("SerfReloadFailed", "member: web1", "The configuration of web1 is not in effect"),
        ("SerfNoStore", "member: web1", "web1 is running without an event store"),
        ("SerfPingsLost", "member: web1", "Over 10% of the pings from web1 are lost"),
        ("SerfOnceOverdue", "name: stopped", "Job stopped has not succeeded for one and a half periods"),
        ("SerfAgentDown", "job: serf, instance: bad", "Prometheus cannot scrape the agent at bad"),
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
        string source = File.ReadAllText(Path.Combine(Binaries.RepositoryRoot(), "src/Serf.Cluster/Health/Alarm.cs"));
        IEnumerable<string> kinds = Matches(source.Split("The kinds of notices")[0], """(?<=const string \w+ = ")[a-z-]+""");
        string[] expressions = [.. Matches(_rules.Split("- name: serf\n")[0], "(?<=expr: ).*")];

        Assert.All(expressions, one => Assert.Matches("""^max by \([a-z, ]+\) \(serf_(jobs_)?alarm\{kind=~?"[a-z|-]+"\}\)$""", one));
        Assert.Empty(Matches(_rules.Split("- name: serf\n")[1], Metric));
        Assert.Equal(kinds.Order(), expressions.SelectMany(one => one.Split('"')[1].Split('|')).Order());
    }

    [Theory]
    [InlineData("serf")]
    [InlineData("serf-staging")]
    public void Each_alert_names_its_cluster(string sick)
    {
        static string InJob(string job, string series) =>
            Regex.Replace(series, """\{(job="serf",)?instance""", $$"""{job="{{job}}",instance""");
        string LabelsOf(string labels) => $"job: {sick}, {labels.Replace("job: serf, ", "", StringComparison.Ordinal)}";

        AssertAlerts(
            InJob(sick, Series),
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
