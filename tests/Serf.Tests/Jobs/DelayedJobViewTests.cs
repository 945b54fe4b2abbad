using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Jobs.Alarms;
using Serf.Jobs.Cli;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Jobs;

/// <summary>Delayed jobs in the tables of <c>queue</c> and <c>top</c>, and in the alarms.</summary>
public sealed class DelayedJobViewTests
{
    private const long Now = 1_000_000_000;

    private static readonly QueueSummary _mail = new(ByteString.FromText("mail"), true, 0, 0, 0, 0, 0, 0, [])
    {
        DelayedCount = 3,
        NextDueAt = Now + 5000,
    };

    [Theory]
    [InlineData(-90_000, "now")]
    [InlineData(0, "now")]
    [InlineData(1, "in 1s")]
    [InlineData(599_000, "in 9m59s")]
    [InlineData(7_199_000, "in 1h59m")]
    [InlineData(172_799_000, "in 1d23h")]
    public void The_table_says_when_the_next_job_is_due(long left, string text) => Assert.Equal(
        $"3 (next {text})", QueueText.Table([_mail with { NextDueAt = Now + left }], Now, isForScript: false)[1][2]);

    [Fact]
    public void Any_time_that_a_member_claims_can_be_shown() => Assert.StartsWith(
        "3 (next in ",
        QueueText.Table([_mail with { NextDueAt = long.MaxValue }], Now, isForScript: false)[1][2],
        StringComparison.Ordinal);

    [Fact]
    public void A_script_finds_the_released_columns_in_their_places()
    {
        List<string[]> without = QueueText.Table([_mail with { DelayedCount = 0 }], Now, isForScript: true);
        List<string[]> with = QueueText.Table([_mail], Now, isForScript: true);

        Assert.Equal(without, with.Select(static row => row[..^1]));
        Assert.Equal(["DELAYED", "3 (next in 5s)"], with.Select(static row => row[^1]));
    }

    [Fact]
    public void A_job_that_stays_delayed_after_its_time_gets_a_hint()
    {
        Assert.Empty(QueueText.Notes(_mail, _mail.NextDueAt + 1000));
        Assert.Contains("overdue", Assert.Single(QueueText.Notes(_mail, _mail.NextDueAt + 60_000)), StringComparison.Ordinal);
    }

    [Fact]
    public void The_age_of_a_job_counts_from_its_time()
    {
        RpcJob job = new($"{new EventId(1, 6)}", "waiting", "", 0, SentAt: Now - 7_200_000) { DueAt = Now - 5000 };

        Assert.Equal("5s", QueueText.Row(job, Now)[Array.IndexOf(QueueText.JobHeading, "AGE")]);
    }

    [Fact]
    public void Delayed_jobs_need_no_worker_and_a_remedy_spares_them()
    {
        QueueCondition queue = new(_mail) { IsWorkerOverdue = true };

        Assert.Empty(QueueAlarms.Of([queue]));
        Alarm alarm = Assert.Single(QueueAlarms.Of([queue with { Summary = _mail with { WaitingCount = 1 } }]));
        Assert.Equal("Queue mail: 1 job waiting, no worker", alarm.Text);
        Assert.EndsWith("serf queue -clear -state=waiting mail", alarm.Remedy, StringComparison.Ordinal);
    }
}
