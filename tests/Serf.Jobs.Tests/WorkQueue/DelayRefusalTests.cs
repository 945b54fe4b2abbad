using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;
using static Serf.Fixtures.DelayScenario;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>A job with a delay never runs at once by mistake (<c>docs/protocol/queue.md#sending</c>).</summary>
public sealed class DelayRefusalTests
{
    private readonly DelayScenario _mail = new();

    [Theory]
    [InlineData("user:mail=note")]
    [InlineData("user:other=note")]
    public void A_name_that_is_no_queue_is_refused(string handler)
    {
        _mail.Worker.Handlers[0] = handler;

        AssertRefused("knows no queue \"mail\"");
    }

    [Fact]
    public void An_agent_without_a_store_refuses()
    {
        _mail.Sender.Store = null;

        AssertRefused("no event store");
    }

    [Fact]
    public void A_cluster_with_the_original_is_refused()
    {
        _mail.Third.AnnouncedRelease = default;

        AssertRefused($"'{_mail.Third.Name}' does not show it");
    }

    [Fact]
    public void A_signature_that_ends_too_soon_is_refused()
    {
        _mail.Form();

        Assert.EndsWith("expires before its time", _mail.TrySend(_mail.Signed(60, TimeSpan.FromSeconds(59))).Rejection?.Text);
    }

    [Fact]
    public void A_node_that_gets_the_job_without_its_origin_learns_its_time_from_a_table()
    {
        _mail.Third.Store = null;
        _mail.Form();
        _mail.Cluster.Isolate([_mail.Third.Slot], seconds: 20);

        SentJob job = _mail.Send(90);
        _mail.Run(60);

        Assert.Equal((0, job.Receipt.DueAt), (SummaryOn(_mail.Third).WaitingCount, SummaryOn(_mail.Third).NextDueAt));
    }

    [Fact]
    public void A_job_of_any_size_keeps_its_origin()
    {
        _mail.Form();

        List<SentJob> jobs =
            [.. Enumerable.Range(0, 40).Select(step => _mail.Send(_mail.Order(3) with { Payload = new byte[1200 + (5 * step)] }))];

        jobs.ForEach(job => _mail.AssertPunctual(job));
    }

    [Fact]
    public void The_tag_has_these_bytes_and_is_no_target()
    {
        ByteString wireName = Target(7200).AddTo(Queue);
        UserEvent job = new(1, new SenderMark(1).AddTo(wireName.Span), null, coalesce: true);

        Assert.Equal("6d61696c00c100050077616974" + "0737323030303030", Convert.ToHexStringLower(wireName.Span));
        Assert.Equal((TimeSpan.FromHours(2), Queue, null, false), (job.Delay, job.MergeName, job.Target, job.Coalesce));
    }

    [Theory]
    [InlineData("")]
    [InlineData("0")]
    [InlineData("01")]
    [InlineData("-1")]
    [InlineData("1|")]
    [InlineData("8640000001")]
    [InlineData("99999999999999999999")]
    public void An_invalid_tag_selects_no_node(string value) =>
        AssertSelectsNobody(new EventTarget([], Tags.From([new(JobDelay.TagName, ByteString.FromText(value))])));

    [Fact]
    public void A_command_or_kept_event_with_a_delay_selects_no_node()
    {
        AssertSelectsNobody(Target(1).With(new RemoteCommand(1)));
        AssertSelectsNobody(Target(1).With(new KeepMark(KeepStep.Batch, 5)));
    }

    [Theory]
    [InlineData(7 * 86_400, 1, 8 * 86_400)]
    [InlineData(194 * 86_400, 86_400, 194 * 86_400)]
    [InlineData(60, 0.5, 61)]
    [InlineData(3600, 82_800, 86_399)]
    public void The_limit_of_a_signature_keeps_its_kind(double limit, double delay, double sum) =>
        Assert.Equal(sum, SignatureLimit.WithDelay(TimeSpan.FromSeconds(limit), TimeSpan.FromSeconds(delay)).TotalSeconds);

    private static void AssertSelectsNobody(EventTarget target)
    {
        UserEvent sent = new(1, target.AddTo(Queue), null, coalesce: false);
        sent.CheckTarget(ByteString.FromText("web"), Tags.Empty);

        Assert.StartsWith("only a job can have a delay", target.Error);
        Assert.False(sent.IsForThisNode);
    }

    private void AssertRefused(string cause)
    {
        _mail.Form();

        EventRejection? rejection = _mail.TrySend(_mail.Order(2)).Rejection;
        _mail.Run(10);

        Assert.StartsWith(JobDelay.RejectionPrefix, rejection?.Text);
        Assert.Contains(cause, rejection!.Text, StringComparison.Ordinal);
        Assert.Empty(_mail.Runs);
        Assert.All(_mail.Cluster.Agents, static agent => Assert.Empty(agent.Host.Serf.Jobs.Queues.List(Queue, phase: null, 1)));
    }
}
