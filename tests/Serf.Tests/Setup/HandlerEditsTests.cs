using System.IO;
using Serf.Agent.Configuration;
using Serf.Primitives;
using Serf.Setup.Node;
using Xunit;

namespace Serf.Tests.Setup;

/// <summary>The options of a handler are no part of the filter by which it is removed.</summary>
public sealed class HandlerEditsTests
{
    private readonly AgentConfig _own = new();
    private readonly AgentConfig _others = new();

    [Theory]
    [InlineData("one:mail,prefetch:8=cat", "one:mail", true)]
    [InlineData("one:mail,prefetch:8=cat", "one:mail,prefetch:8", true)]
    [InlineData("timeout:5s,user:a,no-repeat,user:b=cat", "user:a,user:b", true)]
    [InlineData("one:mail,prefetch:8=cat", "one:mail,prefetch:4", false)]
    [InlineData("one:mails,prefetch:8=cat", "one:mail", false)]
    [InlineData("timeout:5s=cat", "", false)]
    public void A_filter_removes_its_handler_whatever_the_options(string handler, string name, bool isRemoved)
    {
        _own.Add(Settings.EventWorkers, [handler]);

        string warnings = Apply(name);

        Assert.Equal(isRemoved ? [] : [handler], _own.Get(Settings.EventWorkers));
        Assert.Equal(isRemoved, warnings.Length == 0);
    }

    [Theory]
    [InlineData("one:mail")]
    [InlineData("prefetch:8")]
    public void A_part_of_the_filter_is_still_refused(string name)
    {
        _own.Add(Settings.EventWorkers, ["one:mail,one:sms,prefetch:8=cat"]);

        Assert.Contains("only a part of the filter", Assert.Throws<SerfException>(() => Apply(name)).Message);
    }

    [Fact]
    public void A_command_that_gives_a_handler_options_can_be_repeated()
    {
        const string Added = "one:mail,prefetch:8=cat";
        _own.Add(Settings.EventWorkers, ["one:mail=cat"]);

        Assert.All([1, 2], _ => Assert.Empty(Apply("one:mail", Added)));

        Assert.Equal([Added], _own.Get(Settings.EventWorkers));
    }

    [Fact]
    public void A_handler_with_options_in_a_file_of_the_operator_does_not_prevent_the_removal_of_another()
    {
        _own.Add(Settings.EventWorkers, ["one:mail=sample"]);
        _others.Add(Settings.EventWorkers, ["one:mail,prefetch:8=send"]);

        Assert.Empty(Apply("one:mail"));

        Assert.Empty(_own.Get(Settings.EventWorkers));
    }

    private string Apply(string removed, params string[] added)
    {
        using StringWriter warnings = new();
        new HandlerEdits(Settings.EventWorkers, [.. added], [removed]).Apply(_own, _others, warnings);
        return warnings.ToString();
    }
}
