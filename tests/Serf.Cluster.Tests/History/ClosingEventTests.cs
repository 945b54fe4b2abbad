using System;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.History;

public sealed class ClosingEventTests
{
    private static readonly ClosingEvent _large = new(
        new EventId(7, 9), ByteString.FromText("deploy"), IsCommand: false, new byte[500], new string('r', 5000),
        new(
            RolloutVerdict.Failed, 1, 1000, 3, [.. Enumerable.Range(0, 999).Select(number => ByteString.FromText($"web{number}"))],
            [.. new byte[5000], (byte)'z'])
        {
            FailureCount = 2,
        })
    {
        Label = new string('v', KeptDetails.LabelSizeMax),
    };

    [Fact]
    public void A_large_failure_fits_into_a_packet_with_its_first_nodes_and_its_last_output()
    {
        byte[] bytes = _large.ToBytes();

        RolloutVerdict verdict = ClosingEvent.Parse(bytes)!.Verdict;

        Assert.InRange(bytes.Length, 1, 950);
        Assert.Equal((1, 1000, 3), (verdict.SucceededCount, verdict.CountedCount, verdict.UnbegunCount));
        Assert.Equal(("web0", (byte)'z'), (verdict.FailedNodes[0].ToString(), verdict.Output[^1]));
    }

    [Fact]
    public void A_payload_that_is_cut_or_has_a_later_version_is_no_verdict()
    {
        byte[] bytes = _large.ToBytes();

        // Release 1.20 ends before the count of failures, the size of the label, and the label.
        Assert.Equal(
            [bytes.Length - 2 - KeptDetails.LabelSizeMax],
            Enumerable.Range(0, bytes.Length).Where(size => ClosingEvent.Parse(bytes.AsSpan(0, size)) is not null));
        Assert.Null(ClosingEvent.Parse([2, .. bytes[1..]]));
    }

    [Fact]
    public void It_names_the_version_and_counts_the_failures_unless_release_120_has_written_it()
    {
        byte[] earlier = [1, 7, 9, 3, .. "app"u8, 1, 4, .. "true"u8, 6, .. "failed"u8, 4, .. "a: x"u8, 0, 1, 0, 0, 1, 1, .. "a"u8];

        ClosingEvent old = ClosingEvent.Parse(earlier)!;
        ClosingEvent current = ClosingEvent.Parse([.. earlier, 1, 2, .. "v2"u8])!;

        Assert.Equal(("", null), (old.Label, old.Verdict.FirstFailureIn(old.Reason)));
        Assert.Equal(("v2", "x"), (current.Label, current.Verdict.FirstFailureIn(current.Reason)));
        Assert.Equal([.. earlier, 1, 2, .. "v2"u8], current.ToBytes());
    }

    [Fact]
    public void It_is_no_job_and_no_filter_names_it()
    {
        UserEvent closing = new(8, ClosingEvent.MergeName, _large.ToBytes(), coalesce: false);

        Assert.False(JobClassifier.CanBeJob(closing));
        Assert.False(new EventFilter("*", default).Names(closing));
        Assert.Equal((HistoryEntry.RolloutEnd, "deploy"), (HistoryEntry.Of(closing, 1).Kind, HistoryEntry.Of(closing, 1).Name));
    }
}
