using Serf.Agent.Configuration;
using Xunit;

namespace Serf.Tests.Agent.Configuration;

public sealed class HandlerHintTests
{
    [Theory]
    [InlineData("member-joined=x", "member-join")]
    [InlineData("member_join=x", "member-join")]
    [InlineData("join=x", "member-join")]
    [InlineData("left=x", "member-leave")]
    [InlineData("member-join, member-leave=x", "member-leave")]
    [InlineData("member-join;member-leave=x", "member-join")]
    [InlineData("member-*=x", "member-join,member-leave,member-failed,member-update,member-reap")]
    [InlineData("all=x", "*")]
    [InlineData("deploy=x", "user:deploy")]
    [InlineData("event:deploy=x", "user:deploy")]
    [InlineData("User:deploy=x", "user:deploy")]
    [InlineData("Query:load=x", "query:load")]
    [InlineData("USER=root x", "*=USER=root x")]
    [InlineData("/usr/bin/env A=1 x", "*=/usr/bin/env A=1 x")]
    [InlineData("sh -c 'a=1'", "*=sh -c 'a=1'")]
    public void The_events_that_are_meant_are_found(string specification, string expected) =>
        Assert.Equal(expected, HandlerHint.Of(specification));

    [Theory]
    [InlineData("member-join", true)]
    [InlineData("user:deploy", true)]
    [InlineData("member-join:x.sh", true)]
    [InlineData("query tool", false)]
    [InlineData("member-join.sh", false)]
    [InlineData("user:deploy=x", false)]
    [InlineData("x.sh", false)]
    public void An_event_without_a_command_is_told_from_a_command(string specification, bool expected) =>
        Assert.Equal(expected, HandlerHint.IsEventAlone(specification));
}
