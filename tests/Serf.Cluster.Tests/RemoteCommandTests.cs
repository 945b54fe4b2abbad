using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests;

/// <summary>The filter that makes an event a command (<c>docs/protocol/run.md#event</c>).</summary>
public sealed class RemoteCommandTests
{
    [Theory]
    [InlineData("t1", 1, "")]
    [InlineData("t2147483647", int.MaxValue, "")]
    [InlineData("t3600,xaZ09-_xx", 3600, "aZ09-_xx")]
    public void A_value_has_a_timeout_and_the_keys_of_excluded_nodes(string value, int seconds, string excluded)
    {
        Assert.Equal(new RemoteCommand(seconds, excluded), RemoteCommand.Parse(Text(value)));
        Assert.Equal(Text(value), new RemoteCommand(seconds, excluded).TagValue);
    }

    [Theory]
    [InlineData("")]
    [InlineData(".*")]
    [InlineData("t")]
    [InlineData("t0")]
    [InlineData("t01")]
    [InlineData("t-1")]
    [InlineData("t2147483648")]
    [InlineData("t1\0")]
    [InlineData("t1,x")]
    [InlineData("t1,xabc")]
    [InlineData("t1,xabc|")]
    [InlineData("t1,xabcd,uroot")]
    [InlineData("t1,uroot")]
    public void An_event_with_any_other_value_is_for_no_node(string value)
    {
        EventTarget target = new([], Tags.From([KeyValuePair.Create(RemoteCommand.TagName, Text(value))]));
        UserEvent userEvent = Received(target, "web1");

        Assert.Equal("the command's options are not valid", target.Error);
        Assert.Equal((null, false), (userEvent.Command, userEvent.IsForThisNode));
    }

    [Fact]
    public void Only_whole_keys_exclude_a_node()
    {
        string key = RemoteCommand.KeyOf(Text("web1"));

        Assert.Equal("hDk3", key);
        Assert.True(new RemoteCommand(1, "AAAA" + key).Excludes(Text("web1")));
        Assert.False(new RemoteCommand(1, "AAAA" + key).Excludes(Text("web2")));
        Assert.False(new RemoteCommand(1, $"AA{key}AA").Excludes(Text("web1")));
        Assert.False(new RemoteCommand(1).Excludes(Text("web1")));
    }

    [Fact]
    public void A_command_has_the_nodes_of_its_other_filters_and_is_never_merged()
    {
        EventTarget target = new EventTarget([Text("web1")], Tags.Empty).With(new RemoteCommand(5));
        UserEvent command = Received(target, "web1");

        Assert.Equal(("run", new RemoteCommand(5), true, false), (command.Name.ToString(), command.Command, command.IsForThisNode, command.Coalesce));
        Assert.False(Received(target, "web2").IsForThisNode);
    }

    [Theory]
    [InlineData("*")]
    [InlineData("user")]
    [InlineData("user:run")]
    [InlineData("one:run")]
    public void No_filter_of_a_handler_or_a_stream_matches_a_command(string word)
    {
        EventFilter filter = EventFilter.ParseList(Text(word).Span)[0];
        UserEvent command = Received(new EventTarget([], Tags.Empty).With(new RemoteCommand(5)), "web1");

        Assert.True(command.IsForThisNode);
        Assert.False(filter.Names(command) || filter.Matches(command));
        Assert.True(filter.Matches(new UserEvent(1, RemoteCommand.EventName, null, false)));
    }

    private static ByteString Text(string text) => ByteString.FromText(text);

    private static UserEvent Received(EventTarget target, string node)
    {
        UserEvent userEvent = new(1, target.AddTo(RemoteCommand.EventName), [.. "true"u8], coalesce: true);
        userEvent.CheckTarget(Text(node), Tags.Empty);
        return userEvent;
    }
}
