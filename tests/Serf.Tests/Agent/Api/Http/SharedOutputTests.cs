using Serf.Agent.Handlers.Output;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Agent.Api.Http;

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
