using System;
using System.Globalization;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.Health;
using Serf.Cluster.Members;
using Serf.Http.Metrics;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Http;

public sealed class MetricsPageTests
{
    private readonly HttpFixture _bed = new();

    [Fact]
    public void A_handler_has_its_series_before_the_first_run()
    {
        _bed.Agent.HandlerList.Add(new HandlerState("user", "./new", false, false, 0, -1, ""));
        _bed.Agent.HandlerList.Add(new HandlerState("user", "./old", false, false, 0, -1, ""));
        _bed.Runs.Add("./old", new RunOutcome("exit status 1"));

        Assert.Equal(["{command=\"./new\"} 0", "{command=\"./old\"} 1"], Series("serf_handler_failures_total"));
        Assert.Equal(["{command=\"./new\"} 0", "{command=\"./old\"} 0"], Series("serf_handler_oldest_run_seconds"));
    }

    [Fact]
    public void A_label_has_no_control_characters()
    {
        _bed.Runs.Add("a\u001b[2J\u009b\r\n\"\\", RunOutcome.Success);
        Assert.Equal(["""{command="a\\x1b[2J\\x9b\\x0d\n\"\\"} 0"""], Series("serf_handler_failures_total"));
    }

    [Fact]
    public void Handlers_with_one_command_show_their_oldest_run()
    {
        long now = Environment.TickCount64;
        foreach ((bool isRunning, long age) in ((bool, long)[])[(true, 700_000), (true, 1000), (false, 9_000_000)])
        {
            _bed.Agent.HandlerList.Add(new HandlerState("user", "a", false, isRunning, 2, -1, "") { BegunAt = now - age });
        }

        Assert.Equal(["{command=\"a\"} 2"], Series("serf_handler_running"));
        Assert.Equal(["{command=\"a\"} 6"], Series("serf_handler_waiting_events"));
        string seconds = Assert.Single(Series("serf_handler_oldest_run_seconds")).Split(' ')[1];
        Assert.InRange(double.Parse(seconds, CultureInfo.InvariantCulture), 700, 1000);
    }

    [Fact]
    public void Only_the_members_that_have_failed_last_are_named()
    {
        for (int number = 1; number <= 100; number++)
        {
            MemberStatus status = number == 100 ? MemberStatus.Left : MemberStatus.Failed;
            _bed.Agent.MemberList.Add(new(ByteString.FromText($"n{number}"), default, Tags.Empty, status, default)
            {
                Since = number,
                IsExpected = true,
            });
        }

        Assert.Equal(
            Enumerable.Range(80, 20).Reverse().Select(number => $"{{member=\"n{number}\"}} 1"), Series("serf_member_failed"));
        Assert.Contains("{status=\"failed\"} 99", Series("serf_members"));
        Assert.Equal(["{member=\"n100\"} 1"], Series("serf_member_stopped"));
    }

    [Fact]
    public void Lost_events_are_apart_from_other_losses()
    {
        _bed.Agent.Sections.Add(new("loss", Tags.From(
        [
            new(ByteString.FromText("missed_events"), ByteString.FromText("3")),
            new(ByteString.FromText("packets"), ByteString.FromText("9")),
            new(ByteString.FromText("jobs"), ByteString.FromText("2")),
        ])));

        Assert.Equal(
            ["{reason=\"handler\"} 0", "{reason=\"late\"} 0", "{reason=\"missed\"} 3", "{reason=\"refused\"} 0",
                "{reason=\"jobs\"} 2"],
            Series("serf_lost_events_total"));
        Assert.Contains("{kind=\"missed_events\"} 3", Series("serf_lost_total"));
    }

    [Fact]
    public void Names_that_look_alike_share_one_series()
    {
        foreach (Metric metric in (Metric[])[Metric.UserEventsByName, Metric.QueriesByName])
        {
            _bed.Metrics.Add(metric, "a\nb"u8, 1);
            _bed.Metrics.Add(metric, "a\\nb"u8, 1);
        }

        foreach (string command in (string[])[ByteText.FromBytes([0xFE]), ByteText.FromBytes([0xFF])])
        {
            _bed.Agent.HandlerList.Add(new HandlerState("user", command, false, false, 2, -1, ""));
            _bed.Runs.Add(command, new RunOutcome("exit status 1"));
        }

        Assert.Equal([@"{name=""a\\nb""} 2"], Series("serf_events_total"));
        Assert.Equal([@"{name=""a\\nb""} 2"], Series("serf_queries_total"));
        Assert.EndsWith("} 2", Assert.Single(Series("serf_handler_failures_total")), StringComparison.Ordinal);
        Assert.EndsWith("} 4", Assert.Single(Series("serf_handler_waiting_events")), StringComparison.Ordinal);
    }

    [Fact]
    public void Only_queues_are_labels()
    {
        long sentAt = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - 700_000;
        _bed.Agent.Queues.Queues.AddRange(
        [
            new(ByteString.FromText("a\nb"), true, 1, 2, 3, sentAt, 4, 0, [new(default, 0, true, true)]),
            new(ByteString.FromText("a\\nb"), true, 10, 0, 0, 0, 0, 0, []),
            new(ByteString.FromText("stream1"), false, 5, 0, 0, 1, 0, 0, []),
            new(ByteString.FromText("stream2"), false, 6, 0, 0, 1, 0, 0, []),
        ]);

        Assert.Equal(["11", "2", "3"], Values("serf_jobs"));
        Assert.Equal(["0", "0", "1"], Values("serf_job_workers"));
        Assert.Equal([@"{queue=""a\\nb""} 4"], Series("serf_jobs_succeeded_total"));
        Assert.InRange(double.Parse(Assert.Single(Values("serf_jobs_oldest_seconds")), CultureInfo.InvariantCulture), 700, 1000);
        Assert.Contains("\nserf_unhandled_events 11\n", _bed.Get("/metrics").Body, StringComparison.Ordinal);

        string[] Values(string name) => [.. Series(name).Select(series => series.Split(' ')[1])];
    }

    [Fact]
    public void Names_that_look_alike_share_the_series_of_an_alarm()
    {
        _bed.Agent.OnFindOwnAlarms = found => found(new()
        {
            Rollouts = new() { Aborted = ["a\nb"], Explained = ["a\\nb", "c"] },
            OnceEnds = [new("backup@2026-01-01", 2000, "web1", ""), new("mail", 1500, "web1", "exit status 1")],
            OnceJobs = [new("backup", 1) { SucceededAt = 9000 }],
        });

        Assert.Equal([@"{name=""a\\nb""} 1", @"{name=""c""} 0"], Series("serf_rollout_aborted"));
        Assert.Equal([@"{name=""backup""} 9"], Series("serf_once_last_success_timestamp_seconds"));
        Assert.Equal([@"{name=""mail""} 1.5"], Series("serf_once_last_failure_timestamp_seconds"));
        Assert.Empty(Series("serf_once_period_seconds"));
    }

    [Fact]
    public void A_failed_run_of_a_job_that_is_tried_again_is_no_error()
    {
        RunTotals runs = new();

        runs.Add("work", new RunOutcome("exit status 1"), isRetriedJob: true);
        runs.Add("work", new RunOutcome("exit status 1"));

        Assert.Equal(new RunTotal(Runs: 2, Failures: 2, Errors: 1, default), runs.SumBy(RunTotals.LabelOf).Single().Value);
    }

    [Fact]
    public void A_scrape_waits_for_the_handler_thread()
    {
        Action<OwnAlarms>? answer = null;
        _bed.Agent.OnFindOwnAlarms = found => answer = found;

        Assert.Empty(_bed.Send("GET /metrics HTTP/1.1\nHost: localhost\n\n"));
        answer!(new() { Rollouts = new() { Lacking = ["app"] } });

        Assert.Contains("\nserf_kept_missing{name=\"app\"} 1\n", _bed.Take(), StringComparison.Ordinal);
    }

    private string[] Series(string name) =>
    [
        .. _bed.Get("/metrics").Body.Split('\n')
            .Where(line => line.StartsWith(name + "{", StringComparison.Ordinal)).Select(line => line[name.Length..]),
    ];
}
