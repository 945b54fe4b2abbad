using Serf.Linux.Processes;
using Xunit;

namespace Serf.Tests.Linux;

public sealed class ShellScriptTests
{
    [Theory]
    [InlineData("cat names | while IFS= read -r name; do deploy; done", true, true)]
    [InlineData("cat names | { IFS=, read -r header; deploy; }", false, true)]
    [InlineData("while\n\tread name\ndo deploy; done", false, true)]
    [InlineData("first() { read line; deploy; }", false, true)]
    [InlineData("cd lib && . ./loops.sh", false, true)]
    [InlineData("if true; then source loops.sh; fi", false, true)]
    [InlineData(". \"$(dirname \"$0\")/plain.sh\"; source ${0%/*}/plain.sh", false, false)]
    [InlineData(". ./missing.sh", false, true)]
    [InlineData("source \"$LIBRARY\"", false, true)]
    [InlineData("# We read the list while it grows.\ntar c . | deploy; echo read the source", false, false)]
    public void Finds_out_whether_a_script_reads_its_input(string script, bool hasLoop, bool mayRead)
    {
        ShellScript found = ShellScript.Of(script, TextOf);

        Assert.Equal((hasLoop, mayRead), (found.HasLoop, found.MayRead));
    }

    [Theory]
    [InlineData("put(){ deploy; }", true)]
    [InlineData("function put\n{\n deploy\n}", true)]
    [InlineData(". plain.sh", true)]
    [InlineData("while read name; do deploy ${name}; done", false)]
    public void Finds_out_whether_a_script_may_have_functions(string script, bool expected) =>
        Assert.Equal(expected, ShellScript.Of(script, TextOf).MayHaveFunctions);

    private static string? TextOf(string path) => path switch
    {
        "./loops.sh" or "loops.sh" => "each() { while read name; do deploy; done; }",
        "plain.sh" => ". plain.sh; VERSION=1",
        _ => null,
    };
}
