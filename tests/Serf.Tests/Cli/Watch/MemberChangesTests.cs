using System.Collections.Generic;
using Serf.Cli.Formatting;
using Serf.Cli.Watch;
using Serf.Cluster.Members;
using Serf.Wire.Messages;
using Xunit;
using static Serf.Tests.Cli.Commands.TopCommandTests;

namespace Serf.Tests.Cli.Watch;

public sealed class MemberChangesTests
{
    private readonly MemberChanges _changes = new();

    [Fact]
    public void A_member_is_followed_from_its_join_until_it_is_forgotten()
    {
        Assert.Null(Update());
        Assert.Equal(["a joined: 127.0.0.1:7946 role=web"], Update(Member("a", "alive")));
        Assert.Equal([], Update(Member("a", "alive")));
        Assert.Equal(["a alive → failed: no\\nanswer"], Update(Member("a", "failed", 1, "no\nanswer")));
        Assert.Equal(["a failed → alive; tags role=web → none"], Update(Member("a", "alive") with { Tags = Tags.Empty }));
        Assert.Equal(["a alive → leaving; tags none → role=web"], Update(Member("a", "leaving")));
        Assert.Equal(["a leaving → left"], Update(Member("a", "left", 1, "left")));
        Assert.Equal(["a left → forgotten"], Update());
    }

    [Fact]
    public void Only_the_list_counts()
    {
        RpcMember held = Member("a", "alive");
        _changes.Update([held], [held, Member("other", "alive")]);

        Assert.Equal([], _changes.Update([held], [Member("a", "failed"), Member("other", "failed")]));
        Assert.Equal([new ScreenRow("a alive → failed", Colour.Bad)], _changes.Update([], [Member("a", "failed")]));
    }

    private List<string>? Update(params List<RpcMember> known) =>
        _changes.Update(known.FindAll(member => member.Status == "alive"), known)?.ConvertAll(row => row.Text);
}
