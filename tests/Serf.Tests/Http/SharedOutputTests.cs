using System;
using Serf.Agent.Handlers.Output;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Http;

/// <summary>The marks by which the HTTP port tells a run's own output from a persistent handler's stderr.</summary>
public sealed class SharedOutputTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_encoded_result_tells_whether_its_output_is_shared(bool isShared)
    {
        UserEvent job = new(1, ByteString.FromText("mail"), null, coalesce: false);
        RunOutcome outcome = new("exit status 1") { IsOutputShared = isShared };
        using ByteBuffer bytes = new();

        RunResults.Of(new(job, default, Tags.Empty), "./work", outcome, isOver: true, wallTime: 0).Write(bytes);

        VarintReader parts = new(bytes.Written);
        Assert.Equal(isShared, HandlerResult.Read(ref parts).MayQuoteOthers);
    }

    // The failure "x" of the command "w", with the output "o", as in an event store. Release 2.0 has added flag 16.
    [Theory]
    [InlineData("0177 01 0178 05 07 01 016F", true)]
    [InlineData("0177 01 0178 05 07 11 016F", false)]
    public void A_stored_failure_without_the_mark_counts_as_shared(string hex, bool isShared)
    {
        byte[] stored = Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal));
        VarintReader parts = new(stored);
        using ByteBuffer again = new();

        HandlerResult result = HandlerResult.Read(ref parts);
        result.Write(again);

        Assert.Equal(("w", "x", true, isShared), (result.Command, result.Failure, result.IsOver, result.MayQuoteOthers));
        Assert.Equal(stored, again.Written.ToArray());
    }

    // A series is not stored. Release 1.24 sends the ticks of its clock, and 2.0 adds 2^62 to them.
    [Theory]
    [InlineData(0x08DF_0000_0000_0000, false)]
    [InlineData(0x48DF_0000_0000_0000, true)]
    public void The_series_of_a_member_tells_whether_its_output_is_the_events_own(ulong series, bool isOwn) =>
        Assert.Equal(isOwn, new OutputPiece(0, default, 1) { Series = series }.IsOwn);

    [Fact]
    public void Live_output_is_the_events_own_until_it_has_shared_bytes()
    {
        OutputStore store = new("", static _ => { });
        EventId id = new(1, 2);
        using ByteBuffer bytes = new();

        store.Append(id, this, "own\n"u8);
        Assert.True(store.Read(id, 0, 100, bytes).IsOwn);
        store.Append(id, this, "secret\n"u8, isShared: true);
        store.Append(id, this, "own\n"u8);

        OutputPiece piece = store.Read(id, 4, 100, bytes);
        Assert.Equal((false, 4L), (piece.IsOwn, piece.SeriesStart));
    }
}
