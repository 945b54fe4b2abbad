using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests;

public sealed class TagFiltersTests
{
    private static readonly ByteString _role = ByteString.FromText("role");

    [Theory]
    [InlineData("web", "^web$")]
    [InlineData("^web$", "^web$")]
    [InlineData("web|db", "^(web|db)$")]
    [InlineData("^(web|db)$", "^(web|db)$")]
    [InlineData("^(web)|(db)$", "^(^(web)|(db)$)$")]
    [InlineData(@"^web\$", @"^^web\$$")]
    [InlineData("a)|(b", "a)|(b")]
    public void Anchors_are_added_once_and_mend_no_expression(string given, string expected) =>
        Assert.Equal(expected, TagFilters.Anchor(given));

    [Theory]
    [InlineData("web", "web/webmail", null)]
    [InlineData("web", "db", null)]
    [InlineData("web", "db/webmail", ".*web.*")]
    [InlineData("web", "web/db,web", "(.*,)?web(,.*)?")]
    [InlineData("web", "web/db web", ".*web.*")]
    [InlineData("web|lb", "web/db,lb", "(.*,)?(web|lb)(,.*)?")]
    [InlineData("(^|,)web(,|$)", "web/web,db", ".*((^|,)web(,|$)).*")]
    [InlineData("^web$", "web/web,db", null)]
    [InlineData("^web", "web/webmail", "^web.*")]
    [InlineData("prod$", "prod/preprod", ".*prod$")]
    [InlineData("^web|^db", "web/db1", ".*(^web|^db).*")]
    [InlineData("^web", "web/myweb", null)]
    [InlineData("web[^-]", "web1/web10", null)]
    [InlineData(@"a\$", "a$/a$b", null)]
    public void A_filter_for_a_part_of_a_value_gets_one_that_selects_it(string expression, string values, string? wider)
    {
        List<(ByteString Name, Tags Tags)> members =
            [.. values.Split('/').Select(value => (ByteString.FromText(value), Tags.From(Role(value))))];

        string? error = new TagFilters(Role(expression)).FindNarrowing([], members, static (_, text) => $"<{text}>");

        Assert.Equal(wider is null, error is null);
        if (wider is not null)
        {
            Assert.Contains($"To select that too, write <{wider}>", error, StringComparison.Ordinal);
            Assert.True(EventTarget.Of([], new TagFilters(Role(wider)).Anchored).Selects(default, members[^1].Tags));
        }
    }

    [Theory]
    [InlineData("^web", "webmail")]
    [InlineData("web$", "myweb")]
    public void One_anchor_is_completed_for_whoever_means_the_whole_value(string expression, string other)
    {
        List<(ByteString Name, Tags Tags)> members = [(default, Tags.From(Role("web"))), (default, Tags.From(Role(other)))];

        string? error = new TagFilters(Role(expression)).FindNarrowing([], members, static (_, text) => text);

        Assert.EndsWith("To leave it out, write ^web$", error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_list_on_a_node_that_is_not_named_does_not_matter() => Assert.Null(
        new TagFilters(Role("web")).FindNarrowing(
            [ByteString.FromText("a")],
            [(ByteString.FromText("a"), Tags.From(Role("web"))), (ByteString.FromText("b"), Tags.From(Role("web,db")))],
            static (_, text) => text));

    [Theory]
    [InlineData("web", "do not match role=^web$: b")]
    [InlineData("^web$", "do not match role=^web$: b")]
    [InlineData("web|db", null)]
    [InlineData("lb", null)]
    public void A_filter_may_leave_out_all_named_nodes_or_none(string expression, string? text)
    {
        (ByteString a, ByteString b) = (ByteString.FromText("a"), ByteString.FromText("b"));

        string? error = new TagFilters(Role(expression)).FindNarrowing(
            [a, b], [(a, Tags.From(Role("web"))), (b, Tags.From(Role("db")))], static (_, given) => given);

        Assert.Equal(text is null, error is null);
        Assert.Contains(text ?? "", error ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void A_target_from_the_wire_or_the_store_still_matches_anywhere() =>
        Assert.True(EventTarget.Of([], Role("web")).Selects(default, Tags.From(Role("webmail"))));

    private static List<KeyValuePair<ByteString, ByteString>> Role(string value) => [new(_role, ByteString.FromText(value))];
}
