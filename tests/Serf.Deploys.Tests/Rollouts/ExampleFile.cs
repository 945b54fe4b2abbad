using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Fixtures;
using Xunit;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>
/// Runs the examples of a file in <c>testdata</c>. Each paragraph is one: lines of input, a line <c>----</c>, and the
/// expected output. Lines that begin with <c>#</c> are comments.
/// </summary>
internal static class ExampleFile
{
    private static string Root => Path.Combine(SourceFile.RepositoryRoot, "tests/Serf.Deploys.Tests/Rollouts/testdata");

    public static TheoryData<string> In(string directory) =>
        [.. Directory.GetFiles(Path.Combine(Root, directory)).Select(path => Path.GetRelativePath(Root, path)).Order()];

    /// <param name="run">Gets the input of one example, and returns its output.</param>
    public static void Check(string file, Func<List<ExampleLine>, List<string>> run)
    {
        List<string> failures = [];
        string[] paragraphs = File.ReadAllText(Path.Combine(Root, file)).Trim().Split("\n\n");
        foreach (string paragraph in paragraphs)
        {
            List<string> lines = [.. paragraph.Split('\n').Where(static line => !line.StartsWith('#'))];
            int end = lines.IndexOf("----");
            Assert.True(end > 0, $"no input, or no ----:\n{paragraph}");
            List<string> output = run(lines[..end].ConvertAll(static line => new ExampleLine(line.Split(' '))));
            if (!output.SequenceEqual(lines[(end + 1)..]))
            {
                failures.Add($"{paragraph}\n---- but the output is\n{string.Join('\n', output)}");
            }
        }

        Assert.True(failures.Count == 0, string.Join("\n\n", failures));
    }
}

/// <summary>A command with its arguments, which are words or <c>KEY=VALUE</c>.</summary>
internal sealed record ExampleLine(string[] Words)
{
    public string Command => Words[0];

    public bool Has(string word) => Words.Contains(word);

    /// <returns>Null if the line lacks the key.</returns>
    public string? Value(string key) =>
        Array.Find(Words, word => word.StartsWith(key + "=", StringComparison.Ordinal))?[(key.Length + 1)..];

    /// <returns>0 if the line lacks the key.</returns>
    public ulong Number(string key) => ulong.Parse(Value(key) ?? "0", provider: null);
}
