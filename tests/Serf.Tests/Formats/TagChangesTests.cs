using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Hosts.History;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Formats;

public sealed class TagChangesTests
{
    [Theory]
    [InlineData("role=web kept.app=v2", "Serf's tags: kept.app=v2", true)]
    [InlineData("role=web kept-failed=app", "Serf's tags: kept-failed=app, kept.app removed", true)]
    [InlineData("kept.app=v2", "tags: kept.app=v2, role removed", false)]
    [InlineData("role=web kept.app=v1 kept=", "tags: kept=", false)]
    [InlineData("role=web kept.app=v1", "", false)]
    public void An_update_names_the_tags_that_have_changed(string tags, string detail, bool isOwn)
    {
        TagChanges changes = new();
        changes.Record(SerfEventKind.MemberJoin, Member("role=web kept.app=v1"));

        HistoryEntry entry = new(1, HistoryEntry.MemberUpdate, "web1", Detail: changes.Record(SerfEventKind.MemberUpdate, Member(tags)));

        Assert.Equal((detail, isOwn), (entry.Detail, TagChanges.IsOfOwnTags(entry)));
    }

    private static MemberInfo Member(string tags) => new(
        ByteString.FromText("web1"),
        default,
        Tags.From(tags.Split(' ').Select(tag => tag.Split('='))
            .Select(parts => KeyValuePair.Create(ByteString.FromText(parts[0]), ByteString.FromText(parts[1])))),
        MemberStatus.Alive,
        default);
}
