using Serf.Linux.Processes;
using Xunit;

namespace Serf.Tests.Linux;

public sealed class ShellScriptTests
{
    [Theory]
    [InlineData("cat names | while IFS= read -r name; do deploy; done", "Loop")]
    [InlineData("cat names | { IFS=, read -r header; deploy; }", "Possible")]
    [InlineData("while\n\tread name\ndo deploy; done", "Possible")]
    [InlineData("first() { read line; deploy; }", "Possible")]
    [InlineData("cd lib && . ./loops.sh", "Possible")]
    [InlineData("if true; then source loops.sh; fi", "Possible")]
    [InlineData(". \"$(dirname \"$0\")/plain.sh\"; source ${0%/*}/plain.sh", "None")]
    [InlineData(". ./missing.sh", "Possible")]
    [InlineData("source \"$LIBRARY\"", "Possible")]
    [InlineData("# We read the list while it grows.\ntar c . | deploy; echo read the source", "None")]
    public void Finds_out_whether_a_script_reads_its_input(string script, string expected) =>
        Assert.Equal(expected, ShellScript.ReadingOf(script, TextOf).ToString());

    private static string? TextOf(string path) => path switch
    {
        "./loops.sh" or "loops.sh" => "each() { while read name; do deploy; done; }",
        "plain.sh" => ". plain.sh; VERSION=1",
        _ => null,
    };
}
