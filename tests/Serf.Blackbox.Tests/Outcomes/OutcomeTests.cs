using System;
using System.Collections.Generic;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Outcomes;

/// <summary>The short form of <see cref="OutcomeReport"/>. Its agents would disturb other tests.</summary>
[Collection("measurements")]
public sealed class OutcomeTests
{
    [Fact]
    public void No_command_reports_a_success_that_the_handlers_did_not_have()
    {
        Require.Isolation("nsenter");
        string root = Binaries.RepositoryRoot();
        string report = Path.Combine(root, "artifacts", "outcomes-short.md");
        Dictionary<string, string> environment = new()
        {
            ["SERF_BINARY"] = Path.GetFullPath(Binaries.Ours),
            ["SERF_COUNT"] = "24",
            ["SERF_TESTS"] = typeof(OutcomeTests).Assembly.Location,
        };
        using SerfProcess run = new("sh", ["build/endure.sh", nameof(OutcomeReport), report], environment, root);
        int exitCode = run.WaitForExit(TimeSpan.FromMinutes(10));
        Assert.True(exitCode == 0 && File.Exists(report), File.Exists(report) ? File.ReadAllText(report) : run.Describe());
    }
}
