using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.Marks;
using Serf.Cluster.Queries;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Events;

public sealed class EventTargetTests
{
    private static readonly ByteString _web = ByteString.FromText("w1");
    private static readonly ByteString _name = new EventTarget([_web], Role("^w")).AddTo(ByteString.FromText("go"));

    [Fact]
    public void The_target_travels_behind_the_name()
    {
        UserEvent userEvent = new(1, _name, null, coalesce: false);

        Assert.Equal("676F00C10102773104726F6C65025E77", Convert.ToHexString(_name.Span));
        Assert.Equal(("go", "w1 role=^w"), (userEvent.Name.ToString(), userEvent.Target!.ToString()));
        Assert.NotEqual(new UserEvent(1, userEvent.Name, null, coalesce: false).Id, userEvent.Id);
    }

    [Theory]
    [InlineData("w1", "web", true)]
    [InlineData("w2", "web", false)]
    [InlineData("w1", "db", false)]
    public void No_filter_matches_until_the_node_is_found_in_the_target(string node, string role, bool isSelected)
    {
        UserEvent userEvent = new(1, _name, null, coalesce: false);
        EventFilter everything = EventFilter.ParseList([])[0];
        Assert.False(everything.Matches(userEvent));

        userEvent.CheckTarget(ByteString.FromText(node), Role(role));

        Assert.Equal(isSelected, everything.Matches(userEvent));
    }

    [Theory]
    [InlineData("00C1")]
    [InlineData("00C100")]
    [InlineData("00C1FF7F027731")]
    [InlineData("00C10102773104726F")]
    [InlineData("00C10004726F6C650128")]
    public void A_damaged_or_empty_target_selects_nobody(string hex)
    {
        UserEvent userEvent = new(1, new ByteString(Convert.FromHexString(hex)), null, coalesce: false);

        userEvent.CheckTarget(_web, Role("web"));

        Assert.False(userEvent.IsForThisNode);
    }

    [Theory]
    [InlineData("web", true)]
    [InlineData("www", false)]
    [InlineData("db", false)]
    public void Two_filters_on_one_tag_both_apply_and_earlier_releases_can_compile_neither(string role, bool isSelected)
    {
        EventTarget sent = EventTarget.Of([], [.. Role("^w").Entries, .. Role("b$").Entries]);
        EventTarget received = EventTarget.In(sent.AddTo(ByteString.FromText("go")));

        Assert.Equal((isSelected, "role=^w role=b$"), (received.Selects(_web, Role(role)), received.ToString()));
        Assert.False(QuerySelection.TryCreate([], [.. sent.WireTags.Entries], out _, out _));
    }

    [Fact]
    public void Two_hundred_long_names_fit_into_an_event()
    {
        List<ByteString> names =
        [
            .. Enumerable.Range(0, 200).Select(static number =>
                ByteString.FromText($"ip-172-31-{number * 7 % 250}-{number}.eu-central-1.compute.internal")),
        ];

        EventTarget sent = EventTarget.Of(names, []).With(new RemoteCommand(60));
        EventTarget received = EventTarget.In(sent.AddTo(RemoteCommand.EventName));

        Assert.InRange(sent.Bytes.Length, 1, Limits.UserEventSizeMax / 2);
        Assert.InRange(sent.Bytes.Length - sent.NodesSize, 1, 20);
        Assert.Equal(names, received.Nodes);
        Assert.Equal((true, false), (received.Selects(names[199], Tags.Empty), received.Selects(_web, Tags.Empty)));
        Assert.Equal([_web], received.WithNodes([_web]).Nodes);
    }

    [Theory]
    [InlineData("")]
    [InlineData("2E2A")]
    [InlineData("FF05")]
    [InlineData("FFFFFFFF0F00")]
    public void Damaged_packed_filters_select_nobody(string hex)
    {
        ByteString value = new(Convert.FromHexString(hex));
        EventTarget target = new([_web], Tags.From([KeyValuePair.Create(PackedFilters.TagName, value)]));

        Assert.NotNull(target.Error);
        Assert.False(target.Selects(_web, Tags.Empty));
    }

    private static Tags Role(string value) =>
        Tags.From([KeyValuePair.Create(ByteString.FromText("role"), ByteString.FromText(value))]);
}
