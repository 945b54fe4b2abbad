using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Setup.Agent;
using Xunit;

namespace Serf.Tests.Setup;

/// <summary>The signers that a join token brings (<c>docs/protocol/invites.md#signers</c>).</summary>
public sealed class InheritedSignersTests
{
    private static readonly string _anna = "anna:" + Convert.ToBase64String(new byte[32]);

    [Fact]
    public void The_entries_follow_all_fields_of_the_earlier_release_and_lose_only_unknown_keys()
    {
        AdmissionResponse earlier = Response() with { Names = new(["mail"], []) };
        InheritedSigners signers = InheritedSigners.Of([new("*", [_anna, "bob:ssh-future AAAA"]), new("mail", ["unsigned"])]);

        byte[] bytes = (earlier with { NameSigners = signers }).ToBytes([7]);

        Assert.True(bytes.AsSpan().StartsWith(earlier.ToBytes([7])));
        Assert.Null(AdmissionResponse.Read(earlier.ToBytes([7]), [7])!.NameSigners);
        AdmissionResponse read = AdmissionResponse.Read(bytes, [7])!;
        Assert.Equal(["mail"], read.Names.Open);
        Assert.Equal($"*={_anna} mail=unsigned", TextOf(read.NameSigners!.Entries));
        Assert.Null(AdmissionResponse.Read(bytes.AsSpan(..^9), [7]));
    }

    [Fact]
    public void Entries_that_do_not_fit_close_every_name()
    {
        InheritedSigners many = InheritedSigners.Of(
            [.. Enumerable.Range(0, 2000).Select(number => KeyValuePair.Create($"name{number}", (List<string>)[_anna]))]);

        InheritedSigners read = AdmissionResponse.Read((Response() with { NameSigners = many }).ToBytes([7]), [7])!.NameSigners!;

        Assert.Equal((true, "*="), (read.IsOmitted, TextOf(read.Entries)));
    }

    [Theory]
    [InlineData("other", "*= app.mail= mail=")]
    [InlineData("mail", "*= app.mail=")]
    [InlineData("app.*", "*= mail=")]
    [InlineData("*", "")]
    public void An_own_entry_replaces_only_those_that_it_covers(string own, string kept) =>
        Assert.Equal(kept, TextOf(InheritedSigners.Besides(Table("*", "mail", "app.mail"), Table(own))));

    private static SortedDictionary<string, List<string>> Table(params string[] names) =>
        new(names.ToDictionary(name => name, _ => new List<string>()), StringComparer.Ordinal);

    private static string TextOf(SortedDictionary<string, List<string>> entries) =>
        string.Join(' ', entries.Select(entry => $"{entry.Key}={string.Join(',', entry.Value)}"));

    private static AdmissionResponse Response() => new("")
    {
        Keys = [new(new byte[32])], SignerCount = 0, Advertised = NodeAddress.FromIPv4(1, 2), KnowsName = false,
    };
}
