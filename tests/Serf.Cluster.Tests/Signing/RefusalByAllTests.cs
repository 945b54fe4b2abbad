using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Cluster.Tests.Signing;

/// <summary>What the first node knows about the others' view of a signature.</summary>
public sealed class RefusalByAllTests
{
    private static readonly byte[] _app = [.. Enumerable.Repeat((byte)9, 32)];

    [Theory]
    [InlineData(-25 * 60, "0", "25h0m0s behind")]
    [InlineData(-25 * 60, "0 0 0", "25h0m0s behind")]
    [InlineData(120, "0 0 0", "2h0m0s ahead of")]
    [InlineData(120, "-3000 0 0", "2h0m0s ahead of")]
    [InlineData(9, "0 0 0", null)]
    [InlineData(-23 * 60, "0 0 0", null)]
    [InlineData(0, "3000 0 0", null)]
    [InlineData(0, "-120 0", null)]
    [InlineData(120, "120 0 0", "2h0m0s ahead of")]
    [InlineData(0, "0 120", null)]
    public void A_signature_must_be_valid_by_some_clock_that_is_not_outvoted(
        int signerMinutes, string nodeMinutes, string? expected)
    {
        int[] skews = Array.ConvertAll(nodeMinutes.Split(' '), int.Parse);
        ClusterWorld world = Protected(skews.Length, first: 0, "app.*");
        long signedAt = world.Hosts[0].WallTime + ((30 + (60 * signerMinutes)) * 1000L);
        for (int index = 0; index < skews.Length; index++)
        {
            world.Hosts[index].Skew = TimeSpan.FromMinutes(skews[index]);
        }

        world.Run(30);

        Assert.Equal(
            expected is null ? null : $"the signer's clock seems {expected} those of the nodes. Correct the wrong one",
            Refusal(world, "app.mail", _app, signedAt, countsFirst: true));
    }

    [Theory]
    [InlineData(60, true)]
    [InlineData(5, false)]
    [InlineData(-60, false)]
    public void A_sender_is_warned_if_only_its_own_clock_accepts_the_signature(int minutes, bool isWarned)
    {
        ClusterWorld world = Protected(3, first: 0, "app.*");
        world.Hosts[0].Skew = TimeSpan.FromMinutes(minutes);
        world.Run(30);
        SignedContent content = new(SignedKind.Event, ByteString.FromText("app.mail"));
        Signature signature = SimSigner.Sign(content, world.Hosts[0].WallTime, Signature.EventLimit, _app);

        string warning = world.Hosts[0].Serf.RefusalBySome(signature.AddTo(content.Name), target: null, world.Now) ?? "";

        Assert.Matches(isWarned ? "and 1 more: the signer's clock seems 1h0m0s ahead" : "^$", warning);
    }

    [Fact]
    public void The_clock_of_the_sending_node_does_not_speak_for_a_member_that_is_down()
    {
        ClusterWorld world = Protected(2, first: 0, "app.*");
        long signedAt = world.Hosts[0].WallTime;
        world.Hosts[0].Skew = TimeSpan.FromDays(2);
        world.Kill(world.Hosts[1]);
        world.Run(60);

        Assert.Null(Refusal(world, "app.mail", _app, signedAt, countsFirst: true));
    }

    [Fact]
    public void A_node_without_signers_knows_which_names_a_key_may_sign()
    {
        ClusterWorld world = Protected(3, first: 1, "app.*");
        long now = world.Hosts[0].WallTime;

        Assert.Equal(Signers.NotListed, Refusal(world, "reboot", _app, now));
        Assert.Null(Refusal(world, "app.mail", _app, now));
        Assert.Null(Refusal(world, "reboot", SimSigner.Key, now));
        Assert.Contains("ahead of", Refusal(world, "app.mail", _app, now + 3_600_000), StringComparison.Ordinal);

        Protect(world, world.Hosts[2], "reboot");
        world.Run(5);
        Assert.Null(Refusal(world, "reboot", _app, now));
    }

    [Theory]
    [InlineData("a;b", 1)]
    [InlineData("a b", 1)]
    [InlineData("a", 300)]
    public void Names_that_do_not_suit_the_tag_leave_only_unsigned_events_certain(string part, int count)
    {
        string name = string.Concat(Enumerable.Repeat(part, count));
        ClusterWorld world = Protected(2, first: 1, name);

        Assert.Null(Refusal(world, "reboot", _app, world.Hosts[0].WallTime));
        Assert.NotNull(world.Hosts[0].Serf.RefusalByAll(ByteString.FromText("reboot"), null, countsThisNode: false, world.Now));
    }

    private static string? Refusal(ClusterWorld world, string name, byte[] key, long signedAt, bool countsFirst = false)
    {
        SignedContent content = new(SignedKind.Event, ByteString.FromText(name));
        Signature signature = SimSigner.Sign(content, signedAt, Signature.EventLimit, key);
        return world.Hosts[0].Serf.RefusalByAll(signature.AddTo(content.Name), target: null, countsFirst, world.Now);
    }

    private static ClusterWorld Protected(int count, int first, string nameOfApp)
    {
        ClusterWorld world = ClusterWorld.Joined(count, seed: 1);
        world.Hosts[first..].ForEach(host => Protect(world, host, nameOfApp));
        world.Run(10);
        return world;
    }

    private static void Protect(ClusterWorld world, SerfHost host, string nameOfApp)
    {
        Dictionary<string, List<string>> entries = new()
        {
            ["*"] = ["anna:" + Convert.ToBase64String(SimSigner.Key)],
            [nameOfApp] = ["app:" + Convert.ToBase64String(_app), "*"],
        };
        host.Gate = new(SimSigner.Verify, new(FileContent.Missing, null, host.WallTime), file: null) { Signers = new(entries) };
        host.Serf.AnnounceSigners(world.Now);
    }
}
