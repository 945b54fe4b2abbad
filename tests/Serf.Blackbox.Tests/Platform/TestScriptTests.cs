using System;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Platform;

/// <summary>build/test.sh with a stub that prints what the test adapter does, and always succeeds.</summary>
public sealed class TestScriptTests : BlackboxTest
{
    private const string Good = """
        [xUnit.net 00:00:07.15]     T.Row(n: 1) [STARTING]
        [xUnit.net 00:00:07.15]     T.Row(n: 1) [FINISHED] Time: 0s
          Passed T.Row(n: 1) [1 ms]

        """;

    // All that remains of a failure whose message has half a surrogate pair.
    private const string Dropped = """
        [xUnit.net 00:00:07.18]     T.Row(n: 2) [STARTING]
        [xUnit.net 00:00:07.18]     T.Row(n: 2) [FINISHED] Time: 0s

        """;

    private const string Totals = "Test Run Successful.\nTotal tests: 1\n     Passed: 1\n";

    [Theory]
    [InlineData(Good + Totals, 0, "Passed!  - Failed: 0, Passed: 1,")]
    [InlineData(Good + Dropped + Totals, 1, "Failed!  - Failed: 1, Passed: 1,")]
    [InlineData(Dropped + "No test matches the given testcase filter\n", 1, "FAILED T.Row(n: 2) [no result]")]
    public void A_test_without_a_result_fails_the_run(string output, int exitCode, string line)
    {
        File.WriteAllText(PathOf("output"), output);
        const string Script = """
            cd "$1"
            printf '#!/bin/sh\ncat output\n' >dotnet
            chmod +x dotnet
            PATH="$PWD:$PATH" sh "$2/build/test.sh" tests/T
            """;

        CliResult result = CliResult.Of("sh", null, ["-ec", Script, "sh", Folder, Binaries.RepositoryRoot()]);

        Assert.Contains(line, result.Output, StringComparison.Ordinal);
        Assert.Equal(exitCode, result.ExitCode);
    }
}
