using System;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Platform;

/// <summary>build/test.sh with a stub in place of xUnit's runner.</summary>
public sealed class TestScriptTests : BlackboxTest
{
    private const string Runner = """
        #!/bin/sh
        while [ "$1" != -result-xml ]; do shift; done
        results=$2
        report() {
            echo '    T.Row(n: 1) [FINISHED] Time: 0s'
            printf '<assemblies><assembly failed="%s" passed="%s" skipped="0">' "$2" "$1" >"$results"
        }
        echo '    T.Row(n: 1) [STARTING]'
        echo noise >&2

        """;

    [Theory]
    [InlineData("report 2 0", 0, "T: 2 passed, 0 failed, 0 skipped")]
    [InlineData("echo 'T.Row(n: 1) [FAIL]'; echo why; report 2 1; exit 1", 1, "FAILED T.Row(n: 1): why\nT: 2 passed, 1 failed")]
    [InlineData("report 2 0; exit 3", 1, "FAILED T: the runner has exited with code 3")]
    [InlineData("report 0 0", 1, "FAILED T: no test has a result")]
    [InlineData("kill -KILL $$", 1, "FAILED T.Row(n: 1): did not finish")]
    [InlineData("exit 0", 1, "FAILED T.Row(n: 1): did not finish")]
    public void Only_a_complete_run_passes_and_only_a_failed_one_shows_its_log(string ending, int exitCode, string line)
    {
        CliResult result = RunWith(ending, hangSeconds: 300);

        Assert.Contains(line, result.Output, StringComparison.Ordinal);
        Assert.Equal(exitCode, result.ExitCode);
        Assert.Equal(exitCode != 0, result.Output.Contains("noise", StringComparison.Ordinal));
    }

    [Fact]
    public void A_test_that_hangs_is_ended_and_named()
    {
        CliResult result = RunWith("sleep 600", hangSeconds: 5);

        Assert.Contains("FAILED T.Row(n: 1): did not finish", result.Output, StringComparison.Ordinal);
        Assert.Equal(1, result.ExitCode);
    }

    private CliResult RunWith(string ending, int hangSeconds)
    {
        File.WriteAllText(PathOf("runner"), Runner + ending);
        string script = $"""
            install "$1/runner" "$1/T"
            HANG_SECONDS={hangSeconds} sh "$2/build/test.sh" "$1/T"
            """;
        return CliResult.Of("sh", null, ["-ec", script, "sh", Folder, Binaries.RepositoryRoot()]);
    }
}
