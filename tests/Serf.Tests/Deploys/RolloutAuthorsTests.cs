using System;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Deploys;

public sealed class RolloutAuthorsTests
{
    private readonly RolloutAuthors _authors = new(gate: null);

    [Theory]
    [InlineData("anna", 1, true)]
    [InlineData("bob", 2, false)]
    [InlineData("", 1, false)]
    [InlineData("", 0, false)]
    public void Only_the_signer_of_a_rollout_closes_it(string signer, byte key, bool isAdmitted)
    {
        Assert.True(_authors.Admits(Batch("anna", key: 1)));

        Assert.Equal(isAdmitted, _authors.Admits(Closing(signer, key)));
    }

    [Fact]
    public void A_batch_with_a_copied_mark_makes_nobody_the_author()
    {
        Assert.All([Batch("", key: 0), Batch("anna", key: 1), Batch("bob", key: 2)], batch => Assert.True(_authors.Admits(batch)));

        Assert.False(_authors.Admits(Closing("", key: 0)));
        Assert.False(_authors.Admits(Closing("bob", key: 2)));
        Assert.True(_authors.Admits(Closing("anna", key: 1)));
    }

    [Fact]
    public void A_node_that_knows_no_keys_takes_no_unsigned_verdict_for_a_signed_rollout_and_no_second_one()
    {
        Assert.True(_authors.Admits(Batch("", key: 1)));

        Assert.False(_authors.Admits(Closing("", key: 0)));
        Assert.False(_authors.Admits(Closing("", key: 1) with { Verdict = null }));
        Assert.True(_authors.Admits(Closing("", key: 1)));
        Assert.False(_authors.Admits(Closing("", key: 1)));
    }

    private static HistoryEntry Closing(string signer, byte key) =>
        Batch(signer, key) with { Kind = HistoryEntry.RolloutEnd, Verdict = RolloutVerdict.None with { State = RolloutVerdict.Ok } };

    /// <param name="key">0 for no signature.</param>
    private static HistoryEntry Batch(string signer, byte key)
    {
        ByteString name = ByteString.FromText("deploy");
        Signature signature = Signature.Make(
            new(SignedKind.Event, name), 1000, TimeSpan.FromMinutes(1), Enumerable.Repeat(key, 32).ToArray(), _ => new byte[64]);
        UserEvent batch = new(5, key == 0 ? name : signature.AddTo(name), null, coalesce: false);
        return HistoryEntry.Of(batch, now: 1) with { Rollout = new EventId(5, 7), Signer = signer };
    }
}
