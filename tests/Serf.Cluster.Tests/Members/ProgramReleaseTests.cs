using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Members;

public sealed class ProgramReleaseTests
{
    [Theory]
    [InlineData("1.1.0", "1.1.0")]
    [InlineData("1.12.33", "1.12.33")]
    [InlineData("1.18.0.220617870", "1.18.0")]
    [InlineData("1.200.0", "unknown")]
    [InlineData("", "unknown")]
    public void A_version_names_its_release(string version, string release)
    {
        Assert.Equal(release, ProgramRelease.Parse(version).ToString());
    }

    [Theory]
    [InlineData("", false, false)]
    [InlineData("1.1.0", false, false)]
    [InlineData("1.11.68.20261222", true, false)] // 1.12.33, built without its history
    [InlineData("1.12.33", true, false)]
    [InlineData("1.24.0", true, false)]
    [InlineData("2.0.1", false, true)]
    [InlineData("3.11.0", false, true)]
    public void A_release_before_2_0_works_apart(string version, bool worksApart, bool isSupported)
    {
        ProgramRelease release = ProgramRelease.Parse(version);

        Assert.Equal((worksApart, isSupported), (release.WorksApart, release.IsSupported));
    }

    [Fact]
    public void The_release_travels_behind_the_tags_and_leaves_them_as_they_are()
    {
        byte[] tags = Meta("role", "web");
        byte[] meta = EagerFlag.AddTo(ProgramRelease.Parse("1.1.0").AddTo(tags));

        Assert.Equal("1.1.0", ProgramRelease.In(meta).ToString());
        Assert.True(EagerFlag.IsIn(meta));
        Assert.Equal(ReadStatus.Ok, TagsCodec.Read(meta, out Tags read));
        Assert.Equal("web", read["role"u8].ToString());
        Assert.Equal(tags.Length + 5, meta.Length);
    }

    [Fact]
    public void A_node_without_eager_gossip_announces_its_release_but_shares_no_work()
    {
        ClusterWorld world = ClusterWorld.Joined(1, seed: 1);
        SerfHost quiet = world.Add("quiet", swim: ClusterWorld.ByTicks);
        quiet.Join([world.Hosts[0]]);
        world.Run(5);

        Assert.False(EagerFlag.IsIn(quiet.Node.Self.Meta));
        ClusterMember member = new(quiet.Serf.Name);
        member.Describe(quiet.Address, Tags.Empty, default, quiet.Node.Self.Meta);
        Assert.Equal((ProgramRelease.Current, false), (member.Release, member.SharesWork));
        EventTarget target = new([world.Hosts[0].Serf.Name], Tags.Empty);
        Assert.All(world.Hosts, host => Assert.Null(target.Check(host.Serf.MembersOfCluster(world.Now))));
    }

    [Theory]
    [InlineData("1.1.0", true)]
    [InlineData("1.24.0", true)]
    [InlineData("2.0.0", false)]
    public void A_target_is_refused_beside_a_release_that_is_not_supported(string release, bool isRefused)
    {
        ClusterWorld world = ClusterWorld.Joined(1, 1, ClusterWorld.Plain with { AnnouncedRelease = ProgramRelease.Parse(release) });
        SerfHost sender = world.Add("sender");
        sender.Join([world.Hosts[0]]);
        world.Run(5);

        string? error = new EventTarget([sender.Serf.Name], Tags.Empty).Check(sender.Serf.MembersOfCluster(world.Now));

        Assert.Equal(isRefused, error is not null);
    }

    [Fact]
    public void A_tag_that_looks_like_a_release_is_none()
    {
        // The end of this value is the same four bytes: 0x93 and three small numbers.
        byte[] meta = EagerFlag.AddTo(Meta("role", "\u00d3\u0001\u0001\0"));

        Assert.Equal([0x93, 1, 1, 0, 0xC1], meta[^5..]);
        Assert.False(ProgramRelease.In(meta).IsKnown);
        Assert.False(ProgramRelease.In(meta.AsSpan(..^1)).IsKnown);
    }

    [Fact]
    public void Full_metadata_keeps_the_eager_mark_and_leaves_the_release_out()
    {
        byte[] tags = Meta("role", new string('x', 500));
        Assert.InRange(tags.Length, Limits.MetaSizeMax - 4, Limits.MetaSizeMax - 1);

        byte[] meta = EagerFlag.AddTo(ProgramRelease.Parse("1.1.0").AddTo(tags));

        Assert.True(EagerFlag.IsIn(meta));
        Assert.False(ProgramRelease.In(meta).IsKnown);
    }

    [Fact]
    public void Metadata_of_others_has_no_release()
    {
        Assert.False(ProgramRelease.In([]).IsKnown);
        Assert.False(ProgramRelease.In(Encoding.UTF8.GetBytes("web")).IsKnown);
        Assert.False(ProgramRelease.In(Meta("role", "web")).IsKnown);
        Assert.False(ProgramRelease.In(EagerFlag.AddTo(Meta("role", "web"))).IsKnown);
    }

    private static byte[] Meta(string key, string value)
    {
        Tags tags = Tags.From(
            [new KeyValuePair<ByteString, ByteString>(ByteString.FromText(key), ByteString.FromText(value))]);
        return TagsCodec.Encode(tags, 5);
    }
}
