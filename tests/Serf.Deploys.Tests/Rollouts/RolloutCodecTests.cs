using System;
using System.Buffers.Text;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Deploys.Records;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Xunit;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>What the clients and the nodes of a rollout tell each other.</summary>
public sealed class RolloutCodecTests
{
    private static readonly RunMark _mark = new(new(7, 8), new(5, 9), 77, "web1", RunOrigin.Kept);

    private static readonly RecordAnswer _answer = new(new RunRecord(_mark, RecordState.Failed, "no") { IsCutOff = true })
    {
        Accepted = _mark with { Content = 1 },
        Seen = _mark with { Content = 2 },
        Boot = "boot",
        KeptSerial = 300,
        IsDurable = true,
        OffersCheck = true,
        IsStopping = true,
    };

    [Fact]
    public void A_plan_has_the_bytes_of_the_manual()
    {
        BatchPlan plan = new(3, new HealthWait("ok", NodeReturn.Reboot, TimeSpan.FromSeconds(1)));

        Assert.Equal(PlanOf("0302E807026F6B"), plan.TagValue);
        Assert.Equal(plan, BatchPlan.Parse(plan.TagValue));
        Assert.Equal(new BatchPlan(3, Health: null), BatchPlan.Parse(PlanOf("03")));
        Assert.Equal(new BatchPlan(3, Health: null) { PauseSeconds = 90 }, BatchPlan.Parse(PlanOf("030000005A")));
    }

    [Fact]
    public void A_premise_has_a_bit_for_each_name()
    {
        List<ByteString> names = [.. Enumerable.Range(0, 20).Select(static index => ByteString.FromText($"web{index}"))];
        List<bool> flags = [.. Enumerable.Range(0, 20).Select(static index => index is 1 or 8)];
        BatchPlan plan = new(3, Health: null) { Premise = BatchPlan.BitsOf(flags) };

        Assert.Equal(PlanOf("0300000000020201"), plan.TagValue);
        Assert.Equal(plan, BatchPlan.Parse(plan.TagValue));
        Assert.Equal(flags, names.ConvertAll(name => plan.HasPremiseFor(EventTarget.Of(names, []), name)));
        Assert.True(BatchPlan.BitsOf([false]).IsEmpty);
    }

    [Theory]
    [InlineData("", "no number of nodes")]
    [InlineData("8300", "a number in a longer form")]
    [InlineData("8080808008", "too many nodes")]
    [InlineData("0303E80700", "an unknown kind of return")]
    [InlineData("0301FFFFFFFFFF0100", "a timeout of more than a year")]
    [InlineData("0301E807", "no check")]
    [InlineData("0301E807056F6B", "a check that is cut short")]
    [InlineData("0301E807026F00", "a check with a NUL")]
    [InlineData("0301E807026F6B0101", "a field of a later release")]
    public void A_plan_with_bad_fields_is_none(string hex, string fault) =>
        Assert.True(BatchPlan.Parse(PlanOf(hex)) is null, fault);

    [Theory]
    [InlineData("")]
    [InlineData("Aw")]
    [InlineData("^|A")]
    [InlineData("^|Aw==")]
    [InlineData("^|A w")]
    [InlineData("^|Ax")]
    [InlineData("^|A*")]
    public void A_plan_in_another_spelling_is_none(string text) => Assert.Null(BatchPlan.Parse(ByteString.FromText(text)));

    [Theory]
    [InlineData(HealthWait.CheckSizeMax, true)]
    [InlineData(HealthWait.CheckSizeMax + 1, false)]
    public void A_check_has_a_limit(int size, bool isValid)
    {
        BatchPlan plan = new(1, new HealthWait(new string('x', size), NodeReturn.None, TimeSpan.FromSeconds(1)));

        Assert.Equal(isValid, BatchPlan.Parse(plan.TagValue) is not null);
    }

    [Fact]
    public void An_answer_is_read_as_it_was_written()
    {
        RecordAnswer read = RecordAnswer.In([_answer.ToResult()])!;

        Assert.Equal(_answer with { Last = null }, read with { Last = null });
        Assert.Equal(_answer.Last, read.Last! with { Output = _answer.Last!.Output });
    }

    [Fact]
    public void An_answer_keeps_the_beginning_of_the_failure_and_the_end_of_the_output()
    {
        RunRecord record = new(_mark, RecordState.Failed, "a" + new string('x', 500)) { Output = [.. new byte[900], 1] };

        RunRecord read = RecordAnswer.In([new RecordAnswer(record).ToResult()])!.Last!;

        Assert.Equal(record.Failure[..RunRecord.FailureSizeMax], read.Failure);
        Assert.Equal(record.Output[^RunRecord.OutputSizeMax..], read.Output);
    }

    [Fact]
    public void An_answer_that_is_cut_short_is_none_and_a_longer_one_is_read()
    {
        HandlerResult result = _answer.ToResult();
        for (int size = 0; size < result.Output.Length; size++)
        {
            Assert.Null(RecordAnswer.In([result with { Output = result.Output[..size] }]));
        }

        Assert.Equal(300UL, RecordAnswer.In([result with { Output = [.. result.Output, 1, 2] }])!.KeptSerial);
    }

    [Fact]
    public void Other_results_and_unknown_states_are_no_answer()
    {
        Assert.Null(RecordAnswer.In([]));
        Assert.Null(RecordAnswer.In([_answer.ToResult() with { Command = "deploy.sh" }]));
        Assert.Null(RecordAnswer.In([new RecordAnswer(new RunRecord(_mark, RecordState.Failed + 1)).ToResult()]));
        Assert.Null(RecordAnswer.In([(_answer with { Seen = _mark with { Origin = RunOrigin.CatchUp + 1 } }).ToResult()]));
    }

    [Fact]
    public void The_state_of_a_stopped_rollout_is_read_as_it_was_printed()
    {
        ResumeState state = new(5, 77, [ResumeState.KeyOf("web1")], [new(5, 1), new(9, 2)]);

        ResumeState read = ResumeState.Parse(state.ToString())!;

        Assert.Equal((5UL, 77UL), (read.Since, read.Content));
        Assert.Equal(state.Finished, read.Finished);
        Assert.Equal(state.Batches, read.Batches);
    }

    [Theory]
    [InlineData("")]
    [InlineData(",")]
    [InlineData("web1")]
    [InlineData("5-000000000000004d")]
    [InlineData("5-000000000000004d,")]
    [InlineData("5-000000000000004d,0-0000000000000001")]
    [InlineData("5-000000000000004d,9-000000000000000g")]
    [InlineData("5-000000000000004d,99999999999999999999-0000000000000001")]
    public void A_state_without_a_valid_batch_is_none(string text) => Assert.Null(ResumeState.Parse(text));

    [Theory]
    [InlineData(10, 20, 5000, 7, 5000)]
    [InlineData(5000, 20, 5000, 0, 5001)]
    [InlineData(9000, 20, 5000, 7, 9008)]
    [InlineData(20, 9000, 5000, 1999, 10_000)]
    [InlineData(0, 0, -5, 0, 1)]
    public void A_serial_is_the_time_unless_a_node_has_seen_a_later_one(
        ulong ofAgent, ulong ofNode, long wallTime, ulong random, ulong expected) =>
        Assert.Equal(expected, KeptSerial.Next(ofAgent, [_answer with { KeptSerial = ofNode }], wallTime, random));

    private static ByteString PlanOf(string hex) =>
        ByteString.FromText("^|" + Base64Url.EncodeToString(Convert.FromHexString(hex)));
}
