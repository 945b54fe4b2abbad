using System;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using Serf.Primitives.RegularExpressions;
using Xunit;

namespace Serf.Cluster.Tests;

/// <summary>Expressions that are lists of names, as scripts put them together.</summary>
public sealed class NameListTests
{
    [Theory]
    [InlineData("(web-1|web-2)", true, "web-2", true)]
    [InlineData("(web-1|web-2)", true, "web-22", false)]
    [InlineData("(?:web-1|web-2)", true, "web-1", true)]
    [InlineData("^(web-1|web-2)$", true, "web-1", true)]
    [InlineData("web-1|web-2|web-3", true, "web-12", true)]
    [InlineData("web-1|web-2|web-3", true, "a-web-1", false)]
    [InlineData("web-1|web-2|web-3", true, "a-web-2-b", true)]
    [InlineData("web-1|web-2|web-3", true, "a-web-3", true)]
    [InlineData("web-1|web-2|web-3", true, "web-3-b", false)]
    [InlineData("(a.b|c)", true, "axb", true)]
    [InlineData("(a.b|c)", true, "a\u00e9b", true)]
    [InlineData("(a.b|c)", true, "a\U0001F600b", true)]
    [InlineData("(a.b|c)", true, "a\nb", false)]
    [InlineData("(a\\.b|c)", true, "axb", false)]
    [InlineData("(a\\.b|c)", true, "a.b", true)]
    [InlineData("(a|db-.*|c)", true, "db-17", true)]
    [InlineData("(a|[|)]x|c)", true, ")x", true)]
    [InlineData("(a|b(c|d)|e)", true, "bd", true)]
    [InlineData("(a|)", true, "", true)]
    [InlineData("(a|b)(c|d)", true, "ac", true)]
    [InlineData("(a|b)+", true, "abba", true)]
    [InlineData("(a|(?i)b|c)", true, "C", true)]
    [InlineData("a|b$", false, "xa-", true)]
    [InlineData("^a$|^b$", false, "b", true)]
    [InlineData("^a$|^b$", false, "bb", false)]
    [InlineData("a\\$|b", false, "a$", true)]
    public void A_list_matches_as_the_original(string pattern, bool anchored, string value, bool expected)
    {
        Assert.Equal(expected, Create(pattern, anchored).Matches(Encoding.UTF8.GetBytes(value)));
    }

    [Fact]
    public void Random_expressions_match_as_those_of_the_runtime()
    {
        string[] pieces =
        [
            "a", "b", "ab", ".", "|", "|", "|", "^", "$", "(a|b)", "[ab|]", "[^a]", "\\.", "b*", "(ab)+", "(a|b.){2}",
            "(a|ab){1,2}", "(b|){0,2}", "(?i)", "B", "\\b", "\\B",
        ];
        Random random = new(7);
        int matches = 0;
        for (int round = 0; round < 3000; round++)
        {
            string inner = string.Concat(Enumerable.Range(0, random.Next(1, 7)).Select(_ => pieces[random.Next(pieces.Length)]));
            string pattern = random.Next(2) == 0 ? $"({inner})" : inner;
            Re2Regex expression = Create(pattern, anchored: false);

            // Only there does a dollar sign also match before a final newline.
            Regex same = new(pattern.Replace("$", "\\z", StringComparison.Ordinal), RegexOptions.CultureInvariant);
            for (int length = 0; length < 5; length++)
            {
                string value = string.Concat(Enumerable.Range(0, length).Select(_ => "abB.|\n"[random.Next(6)]));
                bool isMatch = expression.Matches(Encoding.UTF8.GetBytes(value));
                Assert.True(isMatch == same.IsMatch(value), $"{pattern} {value}");
                matches += isMatch ? 1 : 0;
            }
        }

        Assert.InRange(matches, 3000, 12_000);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Thousands_of_names_are_found_among_thousands()
    {
        string[] names = [.. Enumerable.Range(0, 20_000).Select(number => $"web-{number}.example.net")];
        TimeSpan before = CpuTimeOfThread();

        Re2Regex expression = Create($"({string.Join('|', names[..10_000])})", anchored: true);

        Assert.Equal(10_000, names.Count(name => expression.Matches(Encoding.UTF8.GetBytes(name))));

        // An automaton of this size takes many seconds.
        Assert.InRange(CpuTimeOfThread() - before, TimeSpan.Zero, TimeSpan.FromSeconds(10));
    }

    [Fact]
    public void Hundreds_of_expressions_are_a_list_too()
    {
        string pattern = string.Join('|', Enumerable.Range(0, 2000).Select(number => $"web-{number}[a-z]*"));

        Re2Regex expression = Create($"({pattern})", anchored: true);

        Assert.True(expression.Matches("web-1999abc"u8));
        Assert.False(expression.Matches("web-2000abc"u8));
    }

    // CI runs this class at the lowest priority, where the elapsed time says nothing.
    private static TimeSpan CpuTimeOfThread() => TimeSpan.FromMicroseconds(
        long.Parse(File.ReadAllText("/proc/thread-self/schedstat").Split(' ')[0], CultureInfo.InvariantCulture) / 1000);

    private static Re2Regex Create(string pattern, bool anchored)
    {
        Assert.True(
            Re2Regex.TryCreate(Encoding.UTF8.GetBytes(pattern), anchored, out Re2Regex? expression, out string? error),
            error);
        return expression;
    }
}
