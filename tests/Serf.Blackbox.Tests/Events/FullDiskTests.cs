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
        string address = NextAddress();
        Agent good = Keep(new Agent(
            Binaries.Ours,
            "good",
            address,
            [
                $"-event-store={PathOf("events")}", HttpPort.Flag(address),
                "-event-handler=user:deploy=true", "-event-handler=one:mail=true",
            ])).Started();
        Agent full = StartOnSmallDisk(NextAddress(), "-event-handler=user:deploy=true", $"-join={good.Gossip}");
        good.AwaitStatuses("full=alive good=alive", Patience);
        good.Run("event", "-wait", "mail", "first");
        string fill = Fill(full);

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

    [Fact]
    public void A_node_that_cannot_save_its_members_is_not_ready_although_events_still_fit()
    {
        Require.MountNamespaces();
        Agent full = StartOnSmallDisk(NextAddress());
        full.Run("event", "-coalesce=false", "item", "first");
        string fill = Fill(full);

        Start("other", $"-join={full.Gossip}");

        Eventually.True("the node is not ready", Patience, () => full.Cli("wait", "-ready", "-timeout=100ms").ExitCode == 1);
        full.Cli("event", "-coalesce=false", "item", "second");
        CliResult ready = full.Cli("wait", "-ready", "-timeout=100ms");
        Assert.Matches(Error, ready.Output + ready.Error);

        File.Delete(fill);
        full.Run("wait", "-ready");
    }

    [Fact]
    public void The_dashboard_names_a_full_disk()
    {
        Require.MountNamespaces();
        Require.Browser();
        string address = NextAddress();
        Agent full = StartOnSmallDisk(address, HttpPort.Flag(address));
        Fill(full);
        Eventually.True("an event is refused", Patience, () => full.Cli("event", "item", new string('x', 400)).ExitCode == 1);

        Browser browser = Keep(new Browser(PathOf("browser"), 1280));
        browser.Open($"http://{address}:{HttpPort.Port}/");
        browser.AwaitText("#faults", "no space left on device");
        browser.AwaitText("#faults", "full");
        Assert.Empty(browser.Surprises);
    }

    private Agent StartOnSmallDisk(string address, params string[] flags)
    {
        string folder = Directory.CreateDirectory(PathOf("disk")).FullName;
        string script = $"mount -t tmpfs -o size=256k none {folder} && exec \"$@\"";
        return Keep(new Agent(
            Binaries.Ours,
            "full",
            address,
            [$"-event-store={folder}/events", .. flags],
            inside: ["unshare", "-m", "sh", "-c", script, "sh"])).Started();
    }

    private string Fill(Agent agent)
    {
        string path = $"/proc/{agent.Process.Id}/root{PathOf("disk")}/fill";
        using FileStream file = new(path, FileMode.Create, FileAccess.Write, FileShare.None, 0);
        Assert.Throws<IOException>(() => file.Write(new byte[512 * 1024]));
        return path;
    }

    private static bool IsNamed(HttpPort port) =>
        port.Get("/metrics").Body.Contains("serf_member_disk_error{member=\"full\"} 1", StringComparison.Ordinal);
}
