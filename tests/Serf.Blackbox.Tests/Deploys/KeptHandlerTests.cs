using System;
using System.Buffers.Binary;
using System.IO;
using System.Linq;
using Serf.Blackbox.Events;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>The promises of a deploy, where <c>serf event -keep</c> and its handlers differ from one.</summary>
public sealed class KeptHandlerTests : KeptCluster
{
    [Fact]
    public void A_selected_node_without_a_handler_is_named_and_no_handler_can_damage_the_kept_files()
    {
        Write("after.sh", "echo damage >> \"$SERF_FILE\"; rm \"$SERF_FILE\"");
        Agent web1 = Web("web1", null);
        Node("bare", web1, "-tag=role=web", "-ephemeral");

        AssertEnds(0, "Selected, but without a handler: bare", Roll(web1, "v1"));

        Agent web2 = Web("web2", web1);
        AwaitRow(web1, 1, "deploy v1 - 2 of 3; bare: has no handler");
        Assert.Equal("v1", Runs(web2));
    }

    [Fact]
    public void A_rollback_ends_the_retries_of_the_bad_version()
    {
        Agent web = Node("web", null, "-tag=role=web", Handler("user:deploy,retries:50"));
        RollOut(web, "v1");
        Write("fail-web-v2", "");
        SerfProcess rollout = Keep(new SerfProcess(Binaries.Ours, ["event", $"-rpc-addr={web.Rpc}", "-keep", "deploy", "v2"]));
        AwaitRecorded("runs", 2);
        rollout.Send(Signal.Interrupt);
        Assert.Equal(1, rollout.WaitForExit(Patience));

        AssertEnds(0, "Kept deploy v1", web.Cli("rollback", "-wait=30s", "deploy"));

        AwaitRow(web, 0, "deploy v1 - 1 of 1");
        Assert.Matches(@"^v1( v2\?)+ v1$", Runs(web));
    }

    [Fact]
    public void A_second_handler_does_not_take_the_tag_while_it_runs_or_after_it_has_failed()
    {
        Agent web = Web("web", null, $"-config-file={Write("more.json", "{}")}");
        RollOut(web, "v1");
        string hold = Write("hold", "");
        string notify = $"echo >> {PathOf("notified")}; while [ -e {hold} ]; do sleep 0.05; done; exit 7";
        Write("more.json", $$"""{"event_handlers": ["user:deploy={{notify}}"]}""");

        web.Run("reload");

        AwaitRecorded("notified", 1);
        Assert.Equal("v1", TagOf(web));
        File.Delete(hold);
        AwaitTag(web, "deploy", "kept-failed");
        Assert.Equal(("v1", "v1"), (TagOf(web), Runs(web)));
    }

    [Fact]
    public void A_rollback_returns_the_tag_only_when_each_handler_has_gone_back()
    {
        string second = $"read -r version; echo $version >> {PathOf("second")}; [ ! -e {PathOf("broken")} ]";
        Agent web1 = Web("web1", null);
        Agent web2 = Web("web2", web1, $"-event-handler=user:deploy={second}");
        RollOut(web1, "v1");
        Write("broken", "");
        AssertEnds(1, "v2 has failed on web2", Roll(web1, "v2"));

        AssertEnds(1, "is rolled back, except on web2", web1.Cli("rollback", "deploy"));

        // The fourth run is the node's retry, by which time it has the record of the rollback.
        AwaitRecorded("second", 4);
        Assert.Equal(["v1", "v2", "v1", "v1"], Recorded("second").Take(4));
        Assert.Null(TagOf(web2));
    }

    [Fact]
    public void A_node_that_has_missed_its_restart_gets_no_tag_from_its_retry_before_it_has_restarted()
    {
        Agent web1 = Web("web1", null);
        RollOut(web1, "v1");
        Agent web2 = Web("web2", web1);
        Eventually.True("web2 has v1", Patience, () => TagOf(web2) == "v1");
        AssertEnds(0, "web2: ok", Deploy(web1, "-node=web2", "deploy", "other"));

        // The first node has this version, so it need not restart.
        AssertEnds(0, "Kept deploy v1", Roll(web1, "v1", "-batch=1", "-failures=1", "-expect=1", "-restart", "-check-timeout=1s"));

        Eventually.True(
            "the retry has missed its restart too", Patience,
            () => web2.Process.Output.Split("has not restarted after 1s").Length > 2, web2.Process.Describe);
        Assert.Null(TagOf(web2));
        End(web2, Signal.Terminate);
        string runs = Runs(web2);
        web2 = Return("web2", web1);
        Eventually.True("web2 shows v1", Patience, () => TagOf(web2) == "v1");
        Assert.Equal(runs, Runs(web2));
    }

    [Fact]
    public void A_node_that_has_missed_its_reboot_skips_the_same_version_once_that_is_kept_without_one()
    {
        Agent client = Node("client", null);
        UseOtherBootId();
        Agent web1 = Web("web1", client);
        Agent web2 = Web("web2", web1);
        RollOut(web1, "v1");
        AssertEnds(1, "has not rebooted", Roll(client, "v2", "-batch=2", "-reboot", "-check-timeout=1s"));
        End(web2, Signal.Terminate);
        (string first, string second) = (Runs(web1), Runs(web2));

        RollOut(web1, "v2");
        web2 = Return("web2", web1);

        Eventually.True("web2 shows v2", Patience, () => TagOf(web2) == "v2", web2.Process.Describe);
        End(web2, Signal.Terminate);
        web2 = Return("web2", web1);
        Eventually.True("web2 still shows v2", Patience, () => TagOf(web2) == "v2", web2.Process.Describe);
        Assert.Equal((first, second), (Runs(web1), Runs(web2)));
    }

    [Fact]
    public void A_node_that_returns_skips_a_plain_trial_that_was_rolled_back()
    {
        Agent web1 = Web("web1", null);
        Agent web2 = Web("web2", web1);
        RollOut(web1, "v1");
        End(web2, Signal.Terminate);
        AssertEnds(0, "web1: ok", Deploy(web1, "-expect=alive", "deploy", "trial"));
        AssertEnds(0, "Kept deploy v1", web1.Cli("rollback", "deploy"));

        web2 = Return("web2", web1);

        // This run comes after any that the missed events have caused.
        AssertEnds(0, "web2: ok", Deploy(web1, "-node=web2", "deploy", "last"));
        Assert.Equal("v1 last?", Runs(web2));
    }

    [Fact]
    public void A_node_does_not_go_back_to_the_kept_version_after_an_earlier_release_has_run_there()
    {
        Agent web = Web("web", null);
        RollOut(web, "v1");
        End(web, Signal.Terminate);
        EraseKeptVersions(Directory.GetFiles(PathOf("web.store"), "handler-*").Single());

        web = Return("web", null);

        AwaitOutput(web, "an earlier release has run here since", "history");
        Assert.Equal(("v1", null), (Runs(web), TagOf(web)));
        RollOut(web, "v1");
        Assert.Equal(("v1 v1", "v1"), (Runs(web), TagOf(web)));
    }

    /// <summary>Rewrites the progress of a handler as release 1.18 does (<c>docs/protocol/kept.md#progress</c>).</summary>
    private static void EraseKeptVersions(string path)
    {
        byte[] file = File.ReadAllBytes(path);
        Span<byte> progress = file.AsSpan(0, 512);
        progress[33] = 0;
        progress[^120..].Clear();
        uint crc = uint.MaxValue;
        foreach (byte next in progress[4..])
        {
            crc ^= next;
            for (int bit = 0; bit < 8; bit++)
            {
                crc = (crc >> 1) ^ ((crc & 1) * 0xEDB88320);
            }
        }

        BinaryPrimitives.WriteUInt32LittleEndian(progress, ~crc);
        File.WriteAllBytes(path, file);
    }
}
