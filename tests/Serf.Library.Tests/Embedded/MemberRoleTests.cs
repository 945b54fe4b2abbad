using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Runtime.Versioning;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Win32.SafeHandles;
using Serf.Library.Tests.Client;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Serf.Native.Embedded;
using Xunit;

namespace Serf.Library.Tests.Embedded;

/// <summary>An embedded node must not spoil what the agents of its cluster do.</summary>
[Trait("Category", "Long")]
public sealed class MemberRoleTests
{
    [Fact]
    public async Task A_command_does_not_count_an_embedded_node_unless_it_is_named()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await using NodeFixture nodes = new();
        string key = agent.Folder + "/key", sign = "-sign=" + key;
        string signer = await AgentProcess.KeygenAsync(key);
        await File.WriteAllTextAsync(agent.Folder + "/run.json", $$"""{"run_signers": ["ops:{{signer}}"]}""");
        await agent.StartAsync($"-event-store={agent.Folder}/store", $"-config-file={agent.Folder}/run.json");
        ISerfCluster node = await nodes.StartAsync(NodeFixture.Options("app"));
        await agent.JoinAsync(NodeFixture.AddressOf(node));
        await node.UpdateTagsAsync(new Dictionary<string, string?> { ["role"] = "web" });
        await agent.SucceedAsync("wait", "-alive=1", "-tag=role=web", "-timeout=50s");
        Assert.Equal(["role"], node.Members["app"].Tags.Keys);

        (int Code, string Output) named = await agent.RunAsync("run", sign, "-node=app", "--", "true");
        Assert.True(named.Code == 1 && named.Output.Contains("an embedded node runs no commands"), $"{named}");
        await RunAsync();
        await nodes.KillAsync("app");
        await using ISerfCluster client = await SerfCluster.ConnectAsync(new() { Address = agent.RpcAddress });
        await nodes.UntilAsync(() => client.Members["app"].State == MemberState.Failed, "the failure");
        await RunAsync();

        async Task RunAsync()
        {
            foreach (string mode in (string[])["-expect=100%", "-batch=1"])
            {
                string output = await agent.SucceedAsync("run", sign, mode, "--", "echo", "done");
                Assert.Contains("done", output);
                Assert.DoesNotMatch(@"\bapp\b", output);
            }
        }
    }

    [Fact]
    public async Task Only_events_without_a_hosted_handler_are_kept_as_jobs()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await agent.StartAsync($"-event-store={agent.Folder}/store");
        await using TestHost host = await TestHost.StartAsync(
            "app", static serf => serf.AddEventHandler<Mail>("mail"), "Profile=local");
        await agent.JoinAsync(host.Address);

        await agent.SucceedAsync("event", "-wait=50s", "-coalesce=false", "mail");
        await agent.RunAsync("event", "-wait=50s", "-coalesce=false", "other");

        string queues = await agent.SucceedAsync("queue");
        Assert.Contains("other", queues);
        Assert.DoesNotContain("mail", queues);
    }

    [Fact]
    public async Task The_largest_tags_are_still_accepted()
    {
        await using NodeFixture nodes = new();
        SerfNodeOptions options = NodeFixture.Options("app");
        options.Tags["a"] = new string('x', 500);

        Assert.Equal(500, (await nodes.StartAsync(options)).Members["app"].Tags["a"].Length);
    }

    [Fact]
    [SupportedOSPlatform("linux")]
    public void A_failed_sync_is_an_error()
    {
        // The kernel refuses to sync this device.
        using SafeFileHandle file = File.OpenHandle("/dev/null", access: FileAccess.Write, share: FileShare.ReadWrite);

        Assert.Throws<IOException>(() => LinuxCalls.Sync(file, "/dev/null"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [SupportedOSPlatform("linux")]
    public async Task A_vote_whose_sync_fails_counts_only_once_it_is_on_the_disk(bool isLasting)
    {
        await using NodeFixture nodes = new();
        ConcurrentQueue<string> log = [];
        SerfNodeOptions options = NodeFixture.Options("app").LogTo(log.Enqueue);
        options.DataDirectory = nodes.FolderOf("app");
        string votes = options.DataDirectory + "/votes";
        ISerfCluster node = await nodes.StartAsync(options);
        Assert.True(await ClaimAsync("first"));

        // The device takes each write, and fails its sync. The directory keeps the node from replacing the file.
        _ = isLasting ? Directory.CreateDirectory(votes + ".new") : null;
        File.Move(File.CreateSymbolicLink(votes + ".link", "/dev/null").FullName, votes, overwrite: true);
        if (isLasting)
        {
            ClusterException error = await Assert.ThrowsAsync<ClusterException>(() => ClaimAsync("second"));
            Assert.Equal(ClusterError.NoMajority, error.Error);
            Directory.Delete(votes + ".new");
        }

        Assert.True(await ClaimAsync("second"));
        await nodes.UntilAsync(() => log.Any(static line => line.Contains("cannot vote: Cannot sync")), "the error");
        await nodes.KillAsync("app");
        await nodes.RunAsync(node.DisposeAsync());
        node = await nodes.StartAsync(options);
        Assert.Equal((false, false), (await ClaimAsync("first"), await ClaimAsync("second")));

        Task<bool> ClaimAsync(string key) => nodes.RunAsync(node.TryClaimAsync(key, 1, TimeSpan.FromHours(1)));
    }

    private sealed class Mail : IClusterEventHandler
    {
        public ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel) => default;
    }
}
