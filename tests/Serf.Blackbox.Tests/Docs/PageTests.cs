using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>The manual says what the program does.</summary>
public sealed class PageTests : BlackboxTest
{
    [Theory]
    [InlineData("docs/tutorial.md", 18)]
    [InlineData("docs/protocol/commands.md", 12)]
    [InlineData("docs/security.md", 3)]
    [InlineData("docs/event-handlers.md", 1)]
    public void The_examples_of_a_page_print_what_it_says(string page, int stepCountMin)
    {
        Require.Isolation();
        Follow(page, stepCountMin);
    }

    [Theory]
    [InlineData("docs/http.md", 2)]
    [InlineData("docs/examples/README.md", 7)]
    public void The_examples_with_curl_and_Python_print_what_the_page_says(string page, int stepCountMin)
    {
        Require.Isolation("curl", "python3");
        Examples.CopyTo(Folder);
        Follow(page, stepCountMin);
    }

    [Fact]
    public void The_first_example_of_the_README_prints_what_it_says()
    {
        Require.Isolation();
        Follow("README.md", 4);
    }

    [Fact]
    public void The_first_example_of_the_README_can_be_pasted_as_one_script()
    {
        Require.Isolation();
        new Walkthrough(Path.Combine(Binaries.RepositoryRoot(), "README.md")).Paste(Folder);
    }

    [Fact]
    public void The_example_of_the_general_help_runs_a_handler()
    {
        Require.Isolation();
        using PageShell shell = new(Folder);

        Assert.EndsWith(
            "(cat): hello\n1 of 1 nodes succeeded\n", shell.Run("serf -h | sed -n 's/^  [$] //p' | sh"), StringComparison.Ordinal);
    }

    [Fact]
    public void The_demo_prints_what_the_manual_shows_of_it()
    {
        Require.Isolation();
        string root = Binaries.RepositoryRoot();
        string[] shown =
        [
            .. File.ReadLines(Path.Combine(root, "docs", "concepts.md"))
                .SkipWhile(line => line != "## What is built on events")
                .Skip(1)
                .TakeWhile(line => !line.StartsWith("## ", StringComparison.Ordinal))
                .Where(line => line.StartsWith("    ", StringComparison.Ordinal))
                .Select(line => line.Trim())
                .Where(line => line != "…"),
        ];
        using PageShell shell = new(Folder);
        string output = shell.Run($"sh '{root}/build/demo.sh' '{Binaries.Ours}' 2>&1 && echo finished");
        string[] printed = output.Split('\n');

        Assert.Equal("$ serf event -coalesce=false queue item", shown[0]);
        Assert.All(shown.Append("finished"), line => Assert.True(printed.Contains(line), $"{line}\nis not in\n{output}"));
    }

    private void Follow(string page, int stepCountMin)
    {
        Walkthrough walkthrough = new(Path.Combine(Binaries.RepositoryRoot(), page));

        Assert.True(walkthrough.StepCount >= stepCountMin, $"{walkthrough.StepCount} steps");
        walkthrough.Run(Folder);
    }

    [Fact]
    public void The_page_on_migrating_lists_the_settings_that_the_original_refuses()
    {
        Require.Peer();
        string page = File.ReadAllText(Path.Combine(Binaries.RepositoryRoot(), "docs", "migrating.md"));
        string wayBack = page[page.IndexOf("## Roll back", StringComparison.Ordinal)..];
        JsonObject settings = JsonNode.Parse(CliResult.Of(Binaries.Ours, "agent", "-check", "-bind=127.0.0.1").Output)!.AsObject();
        JsonObject file = new(settings.Select(setting => KeyValuePair.Create(setting.Key, (JsonNode?)null)));
        string refusal = CliResult.Of(
            Binaries.Peer, "agent", "-bind=127.0.0.1", $"-config-file={Write("all.json", file.ToJsonString())}").Output;
        string[] refused = refusal.TrimEnd()[(refusal.LastIndexOf(": ", StringComparison.Ordinal) + 2)..].Split(", ");

        Assert.Contains("label", refused);
        Assert.All(refused, name => Assert.Matches($@"\b{name}\b", wayBack));
    }
}
