using System;
using System.Collections.Generic;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Network;

/// <summary>The short form of <see cref="NetworkReport"/>. Its 32 agents would disturb other tests.</summary>
[Collection("measurements")]
public sealed class NetworkTests
{
    [Fact]
    public void Eight_hosts_meet_each_network_fault_once_without_a_finding()
    {
        Require.Peer();
        Require.Firewall();
        string root = Binaries.RepositoryRoot();
        string report = Path.Combine(root, "artifacts", "network-short.md");
        Dictionary<string, string> environment = new()
        {
            ["SERF_BINARY"] = Path.GetFullPath(Binaries.Ours),
            ["SERF_PEER"] = Path.GetFullPath(Binaries.Peer),
            ["SERF_MINUTES"] = "0",
            ["SERF_TESTS"] = typeof(NetworkTests).Assembly.Location,
        };
        using SerfProcess run = new("sh", ["build/endure.sh", nameof(NetworkReport), report], environment, root);
        int exitCode = run.WaitForExit(TimeSpan.FromMinutes(10));
        Assert.True(exitCode == 0 && File.Exists(report), File.Exists(report) ? File.ReadAllText(report) : run.Describe());
    }
}
