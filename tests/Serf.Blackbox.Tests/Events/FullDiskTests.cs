using System;
using System.IO;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>A node that cannot write says so, and delays nobody.</summary>
public sealed class FullDiskTests : MixedTest
{
    private const string Error = "the event store cannot be written: .*no space left on device";

    [Fact]
    public void A_node_with_a_full_disk_is_not_ready_is_named_and_ends_waits_until_it_has_room()
    {
        Require.MountNamespaces();
        string folder = Directory.CreateDirectory(PathOf("disk")).FullName;
        string address = NextAddress();
        Agent good = Keep(new Agent(
            Binaries.Ours,
            "good",
            address,
            [
                $"-event-store={PathOf("events")}", HttpPort.Flag(address),
                "-event-handler=user:deploy=true", "-event-handler=one:mail=true",
            ])).Started();
        string script = $"mount -t tmpfs -o size=256k none {folder} && exec \"$@\"";
        Agent full = Keep(new Agent(
            Binaries.Ours,
            "full",
            NextAddress(),
            [$"-event-store={folder}/events", "-event-handler=user:deploy=true", $"-join={good.Gossip}"],
            inside: ["unshare", "-m", "sh", "-c", script, "sh"])).Started();
        good.AwaitStatuses("full=alive good=alive", Patience);
        good.Run("event", "-wait", "mail", "first");
        string fill = $"/proc/{full.Process.Id}/root{folder}/fill";
        using (FileStream file = new(fill, FileMode.Create, FileAccess.Write, FileShare.None, 0))
        {
            Assert.Throws<IOException>(() => file.Write(new byte[512 * 1024]));
        }

        // These fill the last page of the store's file.
        for (int number = 0; number < 12; number++)
        {
            good.Run("event", "-coalesce=false", "item", new string('x', 400));
        }

        using HttpPort port = new(address);
        Eventually.True("the metrics name the member", Patience, () => IsNamed(port));
        CliResult ready = full.Cli("wait", "-ready", "-timeout=1s");
        Assert.Equal(1, ready.ExitCode);
        Assert.Matches(Error, ready.Output + ready.Error);
        Assert.Matches(Error, (string?)JsonNode.Parse(good.Cli("top", "-format=json").Output)!["disk_errors"]!["full"]);

        // Both would otherwise wait for five minutes.
        CliResult deploy = good.Cli("event", "-wait", "deploy", "v1");
        Assert.Equal(1, deploy.ExitCode);
        Assert.Matches("full: " + Error, deploy.Output);
        good.Run("event", "-wait", "mail", "second");

        File.Delete(fill);
        full.Run("wait", "-ready");
        Eventually.True("the metrics no longer name the member", Patience, () => !IsNamed(port));
    }

    private static bool IsNamed(HttpPort port) =>
        port.Get("/metrics").Body.Contains("serf_member_disk_error{member=\"full\"} 1", StringComparison.Ordinal);
}
