using System;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Results;

public class ResultResponseTests
{
    [Fact]
    public void An_answer_has_the_newest_results_that_its_reader_takes()
    {
        HandlerResult[] results =
        [
            .. Enumerable.Range(1, Limits.RunResultCountMax + 10).Select(
                attempt => new HandlerResult("command", attempt, "exit status 1", TimeSpan.Zero, 0, [], false)),
        ];
        using ByteBuffer answer = new();
        ResultResponse.Write(7, "n1"u8, new EventReport(RunState.Waiting, results), 100, answer);
        EventReport? report = ResultResponse.Read(answer.Written, out _, out _);
        Assert.NotNull(report);
        Assert.Equal(
            Enumerable.Range(11, Limits.RunResultCountMax), report.Results.Select(result => result.Attempt));
    }

    [Fact]
    public void Further_fields_after_the_results_are_skipped()
    {
        HandlerResult result = new("command", 3, "", TimeSpan.Zero, 0, [], true);
        using ByteBuffer answer = new();
        ResultResponse.Write(7, "n1"u8, new EventReport(RunState.Ended, [result]), 100, answer);

        EventReport? report = ResultResponse.Read([.. answer.Written, 0x80, 0, 0xFF], out _, out _);

        Assert.Equal(3, Assert.Single(report!.Results).Attempt);
    }

    [Fact]
    public void The_holder_of_the_output_comes_before_the_other_prefixes()
    {
        EventReport report = new(RunState.Waiting, []) { Holder = new(300, "app"), Fetched = 5 };
        using ByteBuffer answer = new();
        ResultResponse.Write(7, "n"u8, report, 100, answer);

        Assert.Equal("07016E" + "0FAC0203617070" + "0E05" + "03", Convert.ToHexString(answer.Written));
        Assert.Equal(report.Holder, ResultResponse.Read(answer.Written, out _, out _)!.Holder);
    }

    [Theory]
    [InlineData("", 0)]
    [InlineData("exit status 255", 255)]
    [InlineData("signal: killed", null)]
    [InlineData("exit status -1", null)]
    [InlineData("exit status 3 of a child", null)]
    [InlineData("the worker has ended: exit status 3", null)]
    public void Only_the_exact_failure_text_has_an_exit_status(string failure, int? status) =>
        Assert.Equal(status, FailureText.StatusOf(failure));

    [Fact]
    public void A_new_result_is_news_also_if_an_old_one_has_made_room_for_it()
    {
        ByteString node = ByteString.FromText("n1");
        PendingResults watch = new(default, token: 1, sink: null!, default)
        {
            Follows = true, Retry = default, OutputSizeMax = 0, End = Instant.Never,
        };
        watch.Select([node]);
        HandlerResult first = new("command", 1, "exit status 1", TimeSpan.Zero, EndedAt: 1, [], IsOver: false);
        HandlerResult second = first with { Attempt = 2, EndedAt = 2 };

        Assert.True(watch.AddReport(node, new EventReport(RunState.Waiting, [first]), isFinal: false, now: default));
        Assert.False(watch.AddReport(node, new EventReport(RunState.Waiting, [first]), isFinal: false, now: default));
        Assert.True(watch.AddReport(node, new EventReport(RunState.Waiting, [second]), isFinal: false, now: default));
    }

    [Theory]
    [InlineData("", "000100")]
    [InlineData("bob", "030003626F62")]
    public void The_signer_of_a_retry_follows_the_output_of_its_run(string signer, string end)
    {
        HandlerResult result = new("a", 2, "", default, 0, [], IsOver: true) { RetrySigner = signer };
        using ByteBuffer answer = new();
        ResultResponse.Write(7, "n1"u8, new EventReport(RunState.Ended, [result, result]), 100, answer);

        Assert.EndsWith(end, Convert.ToHexString(answer.Written), StringComparison.Ordinal);
        Assert.Equal(
            [(true, signer), (true, signer)],
            ResultResponse.Read(answer.Written, out _, out _)!.Results.Select(read => (read.IsOver, read.RetrySigner)));
    }

    [Fact]
    public void A_report_names_the_event_that_has_replaced_its_own()
    {
        EventReport report = new(RunState.Ended, []) { ReplacedBy = new EventId(7, ulong.MaxValue), Signer = "anna", HasRunJob = true };
        using ByteBuffer output = new();
        ResultResponse.Write(1, "n"u8, report, 0, output);

        EventReport read = ResultResponse.Read(output.Written, out _, out _)!;
        Assert.Equal((RunState.Ended, report.ReplacedBy, "anna"), (read.State, read.ReplacedBy, read.Signer));
        Assert.True(read.HasRunJob);
    }
}
