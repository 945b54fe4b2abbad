using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading.Tasks;
using Serf.Native;
using Serf.Native.Node;
using Serf.Primitives;
using Xunit;

namespace Serf.Library.Tests.Embedded;

public sealed class SeedTests
{
    // Two nodes remain, because one that is not alone would otherwise try its addresses only every five minutes.
    [Fact]
    public async Task A_seed_that_returns_without_any_address_is_found()
    {
        await using NodeFixture fixture = new();
        SerfNodeOptions options = NodeFixture.Options("seed");
        ISerfCluster seed = await fixture.StartAsync(options);
        options.Bind = NodeFixture.AddressOf(seed);
        foreach (SerfNodeOptions other in (SerfNodeOptions[])[NodeFixture.Options("a"), NodeFixture.Options("b")])
        {
            other.Join.Add(options.Bind);
            ISerfCluster node = await fixture.StartAsync(other);
            await fixture.UntilAsync(() => node.State == ClusterState.Joined, "the first join");
        }

        await fixture.UntilAsync(HasAll, "the cluster");
        await seed.DisposeAsync();

        seed = await fixture.StartAsync(options);

        await fixture.UntilAsync(HasAll, "the return of the members");

        bool HasAll() => seed.Members.Count(static member => member.State == MemberState.Alive) == 3;
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(100)]
    public void A_cluster_of_any_size_searches_soon_and_seldom_and_then_stops(int count)
    {
        Instant start = default(Instant) + TimeSpan.FromHours(1);
        double[] seconds = [.. Enumerable.Range(1, count).SelectMany(AttemptsOf).Order()];

        Assert.InRange(seconds.First(static second => second > 5), 5, 8);
        Assert.InRange(seconds.Count(static second => second < 60), 10, 200);

        IEnumerable<double> AttemptsOf(int seed)
        {
            SeedSearch search = new((ulong)seed);
            search.OnMemberGone(count, start);
            for (int attempt = 0; search.NextDeadline is { } now && now != Instant.Never; attempt++)
            {
                Assert.True(attempt < 100 && search.Advance(count, now));
                yield return (now - start).TotalSeconds;
            }
        }
    }
}
