using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Cluster.Events;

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

    private static Tags Role(string value) =>
        Tags.From([KeyValuePair.Create(ByteString.FromText("role"), ByteString.FromText(value))]);
}
