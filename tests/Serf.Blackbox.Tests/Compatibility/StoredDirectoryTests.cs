using System;
using System.Collections.Generic;
using System.Formats.Tar;
using System.IO;
using System.IO.Compression;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility;

/// <summary>
/// Opens the data directory that each release has written with <c>tests/system/upgrade/directory.py</c>. Its agent was
/// killed while it ran the job "slow".
/// </summary>
public sealed class StoredDirectoryTests : BlackboxTest
{
    public static TheoryData<string> Releases =>
        [.. Directory.GetFiles(Archives).Select(static path => Path.GetFileName(path)[..^".tar.gz".Length]).Order()];

    private static string Archives =>
        Path.Combine(Binaries.RepositoryRoot(), "tests/Serf.Blackbox.Tests/Compatibility/StoredDirectories");

    [Theory]
    [MemberData(nameof(Releases))]
    public void The_directory_of_a_release_opens_whole(string name)
    {
        Version release = Version.Parse(name);
        Extract(name);
        Dictionary<string, string> environment = new() { ["LEDGER"] = PathOf("ledger") };
        Agent agent = Keep(new Agent(Binaries.Ours, "n1", NextAddress(), [$"-config-dir={PathOf("n1")}"], environment)).Started();

        AssertJobs(agent, release);
        AssertKeys(agent);
        Assert.Matches("(?s)note one.*note two.*note three", agent.Run("history", "-since=800000h"));
        if (release >= new Version(1, 19))
        {
            Assert.Matches("kept.site=s1.*zone=west", agent.Run("members"));
        }

        if (release >= new Version(1, 20))
        {
            AssertDeploys(agent);
            agent.Run("queue", "-create", "later");
            Eventually.True("the unhandled event is a job", Eventually.Patience, () => CountOf(agent, "later", "waiting") == 1);
        }

        Assert.All(Recorded("ledger"), static run => Assert.StartsWith("mail ", run, StringComparison.Ordinal));
        Assert.Empty(agent.Errors);
        Assert.Empty(Directory.GetFiles(PathOf("n1"), "*.damaged", SearchOption.AllDirectories));
    }

    private static int CountOf(Agent agent, string queue, string state) =>
        (int?)JsonNode.Parse(agent.Run("queue", "-format=json", queue))!["queues"]![0]![state] ?? 0;

    private static void AssertKeys(Agent agent)
    {
        Assert.Equal(3, agent.Cli("once", "-of=1", "migrated", "--", "true").ExitCode);
        Assert.Equal(0, agent.Cli("once", "-of=1", "another", "--", "true").ExitCode);
        Assert.Equal(2, agent.Run("keys", "-list").Split('\n').Count(static line => line.EndsWith("[1/1]", StringComparison.Ordinal)));
    }

    private void Extract(string release)
    {
        string directory = Directory.CreateDirectory(PathOf("n1")).FullName;
        using GZipStream archive = new(File.OpenRead($"{Archives}/{release}.tar.gz"), CompressionMode.Decompress);
        TarFile.ExtractToDirectory(archive, directory, overwriteFiles: false);
        foreach (string path in Directory.GetFiles(directory, "*.json"))
        {
            File.WriteAllText(path, File.ReadAllText(path).Replace("DIRECTORY", directory, StringComparison.Ordinal));
        }
    }

    private void AssertJobs(Agent agent, Version release)
    {
        List<string> expected = ["mail slow", "mail waiting"];

        // Release 1.12 has no list of failed jobs.
        if (release >= new Version(1, 18))
        {
            expected.AddRange("mail bad", "mail attached attachment");
            Assert.Equal(1, CountOf(agent, "mail", "failed"));
            agent.Run("queue", "-retry-failed", "mail");
        }

        if (release >= new Version(1, 24))
        {
            expected.Add("mail keyed");
            Assert.Contains("Not sent again", agent.Cli("event", "-key=order-7", "mail", "keyed").Error, StringComparison.Ordinal);

            // Its time comes 100 days after the archive was made.
            Eventually.True(
                "the delayed job waits or has run",
                Eventually.Patience,
                () => CountOf(agent, "mail", "delayed") == 1 || Recorded("ledger").Contains("mail delayed"));
        }

        string[] Runs() => [.. Recorded("ledger").Where(static run => run != "mail delayed").Order(StringComparer.Ordinal)];

        // A store before 1.19 does not say that its node was alone, so the workers wait a minute for other members.
        Eventually.True("the jobs run", 3 * Eventually.Patience, () => Runs().Length >= expected.Count, () => string.Join(", ", Runs()) + DescribeAll());
        Assert.Equal(expected.Order(StringComparer.Ordinal), Runs());
    }

    private void AssertDeploys(Agent agent)
    {
        Assert.Matches("v2 +kept +anna .*\nv1 +earlier +anna ", agent.Run("kept", "app"));
        Assert.Contains("app-v1", agent.Run("rollback", $"-sign={PathOf("n1/anna")}", "app"), StringComparison.Ordinal);
    }
}
