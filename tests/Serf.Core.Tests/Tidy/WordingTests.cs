using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Xunit;

namespace Serf.Core.Tests.Tidy;

/// <summary>The manual and the comments use the terms that people search for.</summary>
public sealed partial class WordingTests
{
    private static readonly string _root = SourceFile.RepositoryRoot;

    [Fact]
    public void The_manual_uses_the_terms_of_the_trade() => Assert.Empty(
        Directory.GetFiles(Path.Combine(_root, "docs"), "*.md", SearchOption.AllDirectories)
            .Concat(Directory.GetFiles(_root, "*.md"))
            .SelectMany(path => Complaints(Path.GetRelativePath(_root, path), Prose(File.ReadAllText(path)))));

    [Fact]
    public void The_comments_do_too() =>
        Assert.Empty(SourceFile.Under("src").SelectMany(file => Complaints(file.Path, file.CommentLines)));

    [Theory]
    [InlineData("Make a folder.", 1)]
    [InlineData("The line ends with a line feed.\nFlags stand in front of it.", 2)]
    [InlineData("`StoreFolder` and `exit status 3` are quoted.", 0)]
    [InlineData("```\nfolder\n```\nA directory.", 0)]
    public void A_home_made_term_is_found(string page, int count) => Assert.Equal(count, Complaints("", Prose(page)).Count());

    [Theory]
    [InlineData("NAT", "troubleshooting.md")]
    [InlineData("heartbeat", "troubleshooting.md")]
    [InlineData("exit code", "commands.md")]
    [InlineData("dashboard", "monitoring.md")]
    [InlineData("service discovery", "recipes.md")]
    [InlineData("load balancer", "recipes.md")]
    [InlineData("cron", "recipes.md")]
    public void A_search_finds_the_page(string term, string page) => Assert.Matches(
        term == "NAT" ? @"\bNAT\b" : $@"(?i)\b{term}", File.ReadAllText(Path.Combine(_root, "docs", page)));

    private static string[] Prose(string page) =>
        Code().Replace(page, code => new string('\n', code.ValueSpan.Count('\n'))).Split('\n');

    private static IEnumerable<string> Complaints(string path, string[] lines) => lines
        .Select((line, index) => (Match: HomeMade().Match(line), Number: index + 1))
        .Where(found => found.Match.Success)
        .Select(found => $"{path}:{found.Number}: {found.Match.Value}");

    [GeneratedRegex(@"```.*?```|`[^`\n]*`|\]\([^)]*\)", RegexOptions.Singleline)]
    private static partial Regex Code();

    // Write directory, newline, NAT, heartbeat, untrusted input, "is" and "continue" instead.
    [GeneratedRegex(
        @"(?<![\w""])(folders?|line feeds?|address translation|signs of life|foreign input|stands? (in|on|at|behind|before|between|beside)|go(es)? on with)(?![\w""])",
        RegexOptions.IgnoreCase)]
    private static partial Regex HomeMade();
}
