using System;
using System.Diagnostics;
using System.IO;
using System.Text.RegularExpressions;
using System.Threading.Tasks;
using Xunit;

namespace Serf.Library.Tests.Hosting;

/// <summary>The examples of docs/library.md. These tests build tests/Serf.Library.Examples, which has a copy.</summary>
public sealed class LibraryPageTests
{
    [Fact]
    public void Every_example_is_compiled()
    {
        string[] examples = Blocks("csharp");
        string compiled = Unindented(Read("tests/Serf.Library.Examples/Examples.cs"));

        Assert.Equal(Read("tests/Serf.Library.Examples/Program.cs"), examples[0]);
        Assert.NotEmpty(examples[1..]);
        Assert.All(examples[1..], example => Assert.Contains(Unindented(example), compiled, StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_first_example_prints_what_the_page_shows()
    {
        using Process example = SampleProcess.Start("Serf.Library.Examples");
        try
        {
            await example.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(2));
            Assert.Equal((0, Blocks("text")[0]), (example.ExitCode, await example.StandardOutput.ReadToEndAsync()));
        }
        finally
        {
            example.Kill();
        }
    }

    private static string Read(string path) => File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "../../../..", path));

    private static string Unindented(string code) => string.Join('\n', code.Split('\n').Select(line => line.Trim()));

    private static string[] Blocks(string language) =>
    [
        .. Regex.Matches(Read("docs/library.md"), $"```{language}\n(.*?)```", RegexOptions.Singleline)
            .Select(match => match.Groups[1].Value),
    ];
}
