using System;
using Xunit;

namespace Serf.Blackbox.Harness;

/// <summary>Skips the calling test if this machine lacks what it needs. <c>.ci/run</c> fails on such a skip.</summary>
public static class Require
{
    public static void Peer() => SkipFor(Missing.Peer);

    public static void Browser() => SkipFor(Missing.Browser);

    public static void Superuser() => SkipFor(Missing.Superuser);

    public static void MountNamespaces() => SkipFor(Missing.MountNamespaces);

    public static void ProcessNamespaces() => SkipFor(Missing.ProcessNamespaces);

    public static void SplitNetwork() => SkipFor(Harness.SplitNetwork.Obstacle);

    public static void Firewall() => SkipFor(Missing.Firewall);

    public static void Tool(string name) => SkipFor(Missing.Tool(name));

    /// <summary>A network and a process space of the test's own, and these programs in it.</summary>
    public static void Isolation(params string[] tools) => SkipFor(Missing.Isolation(tools));

    /// <summary>For a test that runs for minutes and writes a report. <c>.ci/run</c> expects this skip.</summary>
    /// <param name="target">The target of <c>make</c> that sets SERF_REPORT to the file of the report.</param>
    public static void Target(string target) =>
        Assert.SkipWhen(Environment.GetEnvironmentVariable("SERF_REPORT") is null, $"Run by hand: make {target}");

    private static void SkipFor(string? reason)
    {
        if (reason is not null)
        {
            Assert.Skip(reason);
        }
    }
}
