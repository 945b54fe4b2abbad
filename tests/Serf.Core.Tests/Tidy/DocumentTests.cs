using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Cluster.Rpc;
using Serf.Deploys.Rpc;
using Serf.Fixtures;
using Serf.Jobs.Rpc;
using Serf.Once.Rpc;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Core.Tests.Tidy;

/// <summary>What the documents say of the tests is true.</summary>
public sealed class DocumentTests
{
    // `SomeTests`, `SomeTests.A_test` or, after such a one, `.A_test`.
    private static readonly Regex _named = new(@"`(?:[\w/]+/)?(?<class>\w+Tests)?(?:\.(?<test>[A-Z]\w*_\w+))?`");

    // The first column of a table, without the subsystem.
    private static readonly Regex _explained = new(@"^\| `(?:[a-z.]+: )?(?<text>[^`]+)`", RegexOptions.Multiline);

    // Words that the program inserts. The page writes most of them in capitals.
    private static readonly Regex _value = new(@"\b(?:ADDRESS|COMMAND|COUNT|NAME|REASON|TIME|Event|suspect|dead)\b");

    // The gap between two parts of a text in the source.
    private static readonly Regex _joint = new(@"""\s*\+\s*\$?""");

    private static readonly IReadOnlyList<SourceFile> _tests = SourceFile.Under("tests");

    [Fact]
    [Trait("Category", "Long")]
    public void Every_test_that_a_document_names_is_there()
    {
        string folder = Path.Combine(SourceFile.RepositoryRoot, "docs");
        string[] documents = Directory.GetFiles(folder, "*.md");

        Assert.Contains(documents, document => Named(File.ReadAllText(document)).Any());
        Assert.Empty(documents.SelectMany(document => Missing(File.ReadAllText(document))));
    }

    [Fact]
    public void One_that_is_not_there_is_found() => Assert.Equal(
        ["DocumentTests.No_such_test", "NoSuchTests."],
        Missing("`DocumentTests.No_such_test`, `.One_that_is_not_there_is_found`, `Tidy/NoSuchTests`, `a_word`"));

    [Fact]
    [Trait("Category", "Long")]
    public void Every_log_line_that_the_manual_explains_is_in_the_source()
    {
        string page = Section("protocol/log.md", "## Messages");
        string source = string.Concat(SourceFile.Under("src").Select(file => _joint.Replace(file.Text, string.Empty)));
        string[] lines = [.. _explained.Matches(page).Select(match => match.Groups["text"].Value)];

        Assert.True(lines.Length > 20, $"{lines.Length} lines");
        Assert.All(lines, line => Assert.Contains(LongestPart(line), source, StringComparison.Ordinal));
    }

    [Fact]
    public void The_Python_client_knows_which_replies_have_a_body()
    {
        string client = File.ReadAllText(Path.Combine(SourceFile.RepositoryRoot, "docs", "examples", "serf.py"));
        IEnumerable<string> listed = client.Split("WITH_BODY = {")[1].Split('}')[0].Split(',').Select(name => name.Trim().Trim('"'));
        Type[] lists = [typeof(RpcCommands), typeof(RpcJobCommands), typeof(RpcDeployCommands), typeof(RpcOnceCommands)];
        IEnumerable<string> expected = lists.SelectMany(list => list.GetFields()).Select(field => (RpcCommand)field.GetValue(null)!)
            .Where(command => command.Response == RpcResponseForm.Body).Select(command => command.Name.ToString());

        Assert.Equal(expected.Order(StringComparer.Ordinal), listed);
    }

    private static string Section(string page, string heading) =>
        File.ReadAllText(Path.Combine(SourceFile.RepositoryRoot, "docs", page)).Split($"\n{heading}\n")[1].Split("\n#")[0];

    private static string LongestPart(string line) => _value.Split(line).MaxBy(part => part.Length)!;

    private static IEnumerable<string> Missing(string document) =>
        Named(document).Where(name => !IsThere(name.Class, name.Test)).Select(name => $"{name.Class}.{name.Test}");

    private static IEnumerable<(string Class, string Test)> Named(string document)
    {
        string last = string.Empty;
        foreach (Match match in _named.Matches(document).Where(match => match.Length > 2))
        {
            last = match.Groups["class"].Success ? match.Groups["class"].Value : last;
            yield return (last, match.Groups["test"].Value);
        }
    }

    private static bool IsThere(string type, string test) => _tests.Any(
        file => Regex.IsMatch(file.Code, $@"\bclass {type}\b") && (test.Length == 0 || file.Code.Contains($" {test}(", StringComparison.Ordinal)));
}
