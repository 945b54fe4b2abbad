using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Members;

public sealed class CommonTagsTests
{
    private readonly CommonTags _common = new();

    [Fact]
    public void Equal_tags_are_kept_once()
    {
        Tags first = Share("web", "east", Tags.Empty);

        Assert.Same(first, Share("web", "east", Tags.Empty));
        Assert.NotSame(first, Share("web", "west", Tags.Empty));
    }

    [Fact]
    public void Tags_equal_to_the_nodes_own_are_its_own()
    {
        Tags own = NewTags("web", "east");

        Assert.Same(own, Share("web", "east", own));
        Assert.Same(own, Share("web", "east", own));
    }

    [Fact]
    public void Kinds_that_take_turns_stay_what_they_are()
    {
        for (int round = 0; round < 3; round++)
        {
            for (int kind = 0; kind < 500; kind++)
            {
                Tags tags = Share("web", "zone-" + kind, Tags.Empty);

                Assert.Equal(2, tags.Count);
                Assert.Equal("web", tags["role"u8].ToString());
                Assert.Equal("zone-" + kind, tags["zone"u8].ToString());
            }
        }
    }

    private static Tags NewTags(string role, string zone) => Tags.From(
    [
        new(ByteString.FromText("role"), ByteString.FromText(role)),
        new(ByteString.FromText("zone"), ByteString.FromText(zone)),
    ]);

    private Tags Share(string role, string zone, Tags own)
    {
        Tags tags = NewTags(role, zone);
        return _common.Share(tags, ByteString.FromText(role + zone).Span, own);
    }
}
