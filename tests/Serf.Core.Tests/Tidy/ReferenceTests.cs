using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using Serf.Fixtures;
using Xunit;

namespace Serf.Core.Tests.Tidy;

/// <summary>Every page and heading of the documents that comments, scripts and documents refer to exists.</summary>
public sealed class ReferenceTests
{
    private static readonly string[] _patterns = ["*.cs", "*.sh", "*.targets", "*.md", "*.mk", "Makefile"];

    private static readonly string[] _builtFolders = ["artifacts", "bin", "obj", "out"];

    // docs/page.md or docs/page.md#heading, from the root of the repository. Other paths and URLs do not count.
    private static readonly Regex _named = new(@"(?<![\w/.-]|\]\()(?<page>docs/[\w./-]+\.md)(?:#(?<heading>[\w-]+))?");

    // ](page.md), ](page.md#heading) or ](#heading), from the folder of the document.
    private static readonly Regex _linked = new(@"\]\((?<page>[\w./-]+\.md)?(?:#(?<heading>[^)\s]+))?\)");

    private static readonly Regex _link = new(@"\[([^\]]*)\]\([^)]*\)");

    private readonly Dictionary<string, HashSet<string>?> _headings = [];

    [Fact]
    [Trait("Category", "Long")]
    public void Every_page_and_heading_that_is_referred_to_exists()
    {
        string[] paths = [.. FilesIn(SourceFile.RepositoryRoot)];

        Assert.Contains("src/Serf/Program.cs", paths);
        Assert.Contains("docs/protocol/rpc.md", paths);
        Assert.Contains("Makefile", paths);
        string missing = string.Join('\n', paths.SelectMany(path => Missing(path, File.ReadAllText(FullPath(path)))));
        Assert.True(missing.Length == 0, missing);
    }

    [Theory]
    [InlineData("src/A.cs", "// docs/protocol/rpc.md#error-texts", null)]
    [InlineData("src/A.cs", "// docs/protocol/rpc.md.", null)]
    [InlineData("src/A.cs", "// https://example.net/docs/none.md", null)]
    [InlineData("src/A.cs", "// [a](none.md)", null)]
    [InlineData("src/A.cs", "//\n// docs/none.md", "src/A.cs:2: docs/none.md does not exist")]
    [InlineData("Makefile", "# docs/protocol/rpc.md#none", "Makefile:1: docs/protocol/rpc.md has no heading #none")]
    [InlineData("docs/A.md", "[a](protocol/rpc.md#error-texts), [b](../README.md)", null)]
    [InlineData("docs/A.md", "[a](none.md#b)", "docs/A.md:1: docs/none.md does not exist")]
    [InlineData("docs/protocol/rpc.md", "[a](#none)", "docs/protocol/rpc.md:1: docs/protocol/rpc.md has no heading #none")]
    public void A_reference_that_leads_nowhere_is_found(string path, string text, string? complaint) =>
        Assert.Equal(complaint, Missing(path, text).SingleOrDefault());

    [Fact]
    public void Headings_become_anchors_by_the_rule_of_GitHub() => Assert.Equal(
        ["a-page", "rd_xml-whats-in-it", "see-this-page", "a-page-1", "get-key--use-key"],
        Anchors("# A page\n\n```\n# no heading\n```\n## `rd_xml`: what's in it?\n### See [this page](a.md)\n## A page\n## Get-key & use-key\n"));

    private static IEnumerable<string> FilesIn(string folder)
    {
        foreach (string pattern in _patterns)
        {
            foreach (string path in Directory.EnumerateFiles(folder, pattern))
            {
                yield return Path.GetRelativePath(SourceFile.RepositoryRoot, path).Replace('\\', '/');
            }
        }

        // The files of this folder have references that must be missing.
        foreach (string inner in Directory.EnumerateDirectories(folder).Where(
            inner => Path.GetFileName(inner) is string name
                && name[0] != '.' && name != "Tidy" && !_builtFolders.Contains(name)))
        {
            foreach (string path in FilesIn(inner))
            {
                yield return path;
            }
        }
    }

    private static string FullPath(string path) => Path.Combine(SourceFile.RepositoryRoot, path);

    private static List<string> Anchors(string document)
    {
        List<string> anchors = [];
        Dictionary<string, int> counts = [];
        bool isCode = false;
        foreach (string line in document.Split('\n'))
        {
            isCode ^= line.StartsWith("```", StringComparison.Ordinal);
            if (isCode || !Regex.IsMatch(line, "^#{1,6} "))
            {
                continue;
            }

            string anchor = Anchor(_link.Replace(line.TrimStart('#').Trim(), "$1"));
            int count = counts.GetValueOrDefault(anchor);
            counts[anchor] = count + 1;
            anchors.Add(count == 0 ? anchor : $"{anchor}-{count}");
        }

        return anchors;
    }

    private static string Anchor(string heading)
    {
        StringBuilder anchor = new();
        foreach (char letter in heading.ToLowerInvariant())
        {
            if (char.IsLetterOrDigit(letter) || letter is '-' or '_' or ' ')
            {
                anchor.Append(letter == ' ' ? '-' : letter);
            }
        }

        return anchor.ToString();
    }

    private IEnumerable<string> Missing(string path, string text)
    {
        bool isDocument = path.EndsWith(".md", StringComparison.Ordinal);
        string[] lines = text.Split('\n');
        for (int index = 0; index < lines.Length; index++)
        {
            IEnumerable<string?> faults = _named.Matches(lines[index])
                .Select(match => Fault(match.Groups["page"].Value, match.Groups["heading"].Value));
            if (isDocument)
            {
                faults = faults.Concat(_linked.Matches(lines[index]).Select(match =>
                    Fault(PageOf(path, match.Groups["page"].Value), match.Groups["heading"].Value)));
            }

            foreach (string fault in faults.OfType<string>())
            {
                yield return $"{path}:{index + 1}: {fault}";
            }
        }
    }

    private static string PageOf(string path, string link)
    {
        string folder = Path.GetDirectoryName(path) ?? string.Empty;
        string page = link.Length == 0 ? FullPath(path) : Path.GetFullPath(Path.Combine(FullPath(folder), link));
        return Path.GetRelativePath(SourceFile.RepositoryRoot, page).Replace('\\', '/');
    }

    private string? Fault(string page, string heading)
    {
        if (!_headings.TryGetValue(page, out HashSet<string>? anchors))
        {
            anchors = File.Exists(FullPath(page)) ? [.. Anchors(File.ReadAllText(FullPath(page)))] : null;
            _headings.Add(page, anchors);
        }

        return anchors is null ? $"{page} does not exist"
            : heading.Length > 0 && !anchors.Contains(heading) ? $"{page} has no heading #{heading}"
            : null;
    }
}
