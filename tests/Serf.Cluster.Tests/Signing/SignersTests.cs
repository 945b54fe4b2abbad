using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Signing;

public sealed class SignersTests
{
    [Theory]
    [InlineData("*=anna app.*=app,*", "app anna")]
    [InlineData("*=anna app.*=app", "app")]
    [InlineData("*=anna app.*=anna,*", "anna")]
    [InlineData("app.*=app,*", "app")]
    [InlineData("*=anna app.*=app,* app.mail=bob", "bob")]
    public void A_star_in_a_list_adds_the_signers_of_all_names(string table, string expected) => Assert.Equal(
        expected, string.Join(' ', Of(table).Of(ByteString.FromText("app.mail"))!.Select(static signer => signer.Name)));

    [Theory]
    [InlineData("*=anna,bob db=bob", "db=bob *=bob,anna", true)]
    [InlineData("*=anna db=bob,*", "*=anna db=anna,bob", true)]
    [InlineData("*=anna", "*=anna,bob", false)]
    [InlineData("db=anna", "db*=anna", false)]
    [InlineData("db=anna", "db=anna web=", false)]
    public void Summaries_are_equal_if_the_same_keys_sign_the_same_names(string one, string other, bool areEqual) =>
        Assert.Equal(areEqual, Of(one).Summary == Of(other).Summary);

    [Theory]
    [InlineData("*0000002a", 42, true, 1)]
    [InlineData("0000002a", 42, false, 1)]
    [InlineData("*0000002a;*=01AB", 42, true, 1)]
    [InlineData("*2a", 0, false, 2)]
    [InlineData("mistaken", 0, false, 2)]
    public void Only_a_valid_tag_is_taken(string value, uint digest, bool coversAll, int leftCount)
    {
        Tags given = Tags.From([Tag("role", "web"), Tag("serf.signers", value)]);
        Tags tags = given;

        SignerSummary summary = SignerSummary.TakeFrom(ref tags);

        Assert.Equal((new SignerSummary(digest, coversAll), leftCount), (summary with { Hints = null }, tags.Count));
        Assert.True(summary.AddTo(tags).IsSameAs(given));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData(";", false)]
    [InlineData(";*=01", false)]
    [InlineData(";*=01AB7", false)]
    [InlineData(";*=wxyz", false)]
    [InlineData(";*=01AB;db", false)]
    [InlineData(";*=01AB77F0;a=b=", true)]
    public void Damaged_hints_tell_nothing(string text, bool isValid) => Assert.Equal(isValid, KeyHints.Read(text) is not null);

    private static KeyValuePair<ByteString, ByteString> Tag(string key, string value) =>
        new(ByteString.FromText(key), ByteString.FromText(value));

    private static Signers Of(string table) => new(table.Split(' ').Select(static entry => KeyValuePair.Create(
        entry.Split('=')[0], entry.Split('=')[1].Split(',', StringSplitOptions.RemoveEmptyEntries).Select(TextOf).ToList())));

    private static string TextOf(string person) =>
        person == "*" ? person : $"{person}:{Convert.ToBase64String(ByteString.FromText(person.PadRight(32)).Span)}";
}
