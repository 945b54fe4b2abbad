using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>The signatures and the limits of kept events, and what they wait for.</summary>
public sealed class KeptRefusalTests : KeptCluster
{
    [Fact]
    public void A_protected_name_needs_a_signer_to_keep_roll_back_and_delete()
    {
        Agent web = Web("web", null, Signers("anna"));
        RollOut(web, "v1", Sign("anna"));
        RollOut(web, "v2", Sign("anna"));

        AssertEnds(1, "not signed", Roll(web, "v3"));
        AssertEnds(1, "not signed", web.Cli("rollback", "deploy"));
        AssertEnds(1, "not signed", web.Cli("kept", "-delete", "deploy"));
        web.Run("keygen", "-sign", PathOf("bob"));
        AssertEnds(1, "not among", Roll(web, "v3", Sign("bob")));
        AssertEnds(1, "not among", web.Cli("kept", "-delete", Sign("bob"), "deploy"));

        AwaitRow(web, 0, "deploy v2 v1 1 of 1");
        web.Run("rollback", Sign("anna"), "deploy");
        web.Run("kept", "-delete", Sign("anna"), "deploy");
        Assert.Equal(("v1 v2 v1", ""), (Runs(web), web.Run("kept")));
    }

    [Fact]
    public void New_nodes_refuse_the_record_of_a_removed_signer_until_another_repeats_the_command()
    {
        Agent web1 = Web("web1", null, Signers("anna"));
        RollOut(web1, "v1", Sign("anna"));
        string signers = Signers("bob");

        CliResult reload = web1.Cli("reload");

        Assert.Contains("new nodes refuse the kept event 'deploy'", reload.Output + reload.Error, StringComparison.Ordinal);
        Assert.Contains("Warning: new nodes refuse deploy", web1.Cli("kept").Error, StringComparison.Ordinal);
        Agent web2 = Web("web2", web1, signers);
        web2.Process.WaitForOutput("Refusing the kept event 'deploy'");
        AssertEnds(1, "Warning: new nodes refuse deploy", web2.Cli("kept"));
        Assert.Equal("", Runs(web2));

        RollOut(web1, "v1", Sign("bob"));

        Agent web3 = Web("web3", web1, signers);
        Assert.Equal("", AwaitRow(web1, 0, "deploy v1 - 3 of 3").Error);
        Assert.Equal(("v1", "v1", "v1"), (Runs(web1), Runs(web2), Runs(web3)));
    }

    [Fact]
    public void A_node_that_returns_runs_a_record_whose_signature_has_expired()
    {
        // The file kept with deploy v1. This key has signed it in 2020, for one day.
        const string Key = "eQ2XAizy8aPJNzGEWH9DCXyz0lPPAV2wtBWPbjDEhrQ=";
        const string Table =
            "AQFsZGVwbG95AMIAAKQHMa8FgFEBeQ0WwS0lTQJ6quPatHKGnUmtgRZIZ+2L1duZ9FeQ5iQKBC6GKDYpDUfQ3EgRmBfSI6QlrIjtDrvI"
            + "4PbLeo7juPoKAMEABQBrZWVwDnIxNjAwMDAwMDAwMDAwAnYxBmRlcGxveQAAAAAu/FNZ";
        string signers = Setting($$"""
            "signers": {"deploy": ["anna:{{Key}}"]}
            """);
        Agent hub = Node("hub", null, signers);
        End(Web("web", hub, signers), Signal.Kill);
        End(hub, Signal.Kill);
        File.WriteAllBytes(PathOf("hub.store/kept"), Convert.FromBase64String(Table));

        Agent web = Return("web", Return("hub", null));

        AwaitTag(web, "v1");
        Assert.Equal(["web v1 1"], Recorded("runs"));
        Assert.Contains("\"signer\": \"anna\"", web.Run("kept", "-format=json"), StringComparison.Ordinal);
    }

    [Fact]
    public void Both_kept_versions_outlast_the_age_and_the_size_of_the_stores()
    {
        string limits = Setting("\"event_store_age\": \"2s\", \"file_store_size\": \"2MiB\"");
        Agent web1 = Web("web1", null, limits, "-event-handler=user:other=true");
        Agent web2 = Web("web2", web1, limits);
        RollOut(web1, "v1");
        End(web2, Signal.Kill);
        AwaitStatus(web1, web2, "failed");
        Array.ForEach(["v2", "v3", "v4"], version => RollOut(web1, version));
        DateTime aged = DateTime.UtcNow.AddSeconds(3);
        Eventually.True("the events are too old", Patience, () => DateTime.UtcNow > aged);
        End(web1, Signal.Kill);
        web1 = Return("web1", null);
        Array.ForEach(["a.tar", "b.tar", "c.tar", "d.tar"], name =>
            AssertEnds(0, "web1: ok", Deploy(web1, "-node=web1", Archive(name), "other")));
        Assert.Equal(["v3.tar", "v4.tar"], Stored("web1").Where(name => name.StartsWith('v')));

        web2 = Return("web2", web1);

        AwaitTag(web2, "v4");
        Assert.Equal("v1 v4", Runs(web2));
    }

    [Fact]
    public void A_new_node_waits_until_a_node_with_the_files_is_back()
    {
        // A lasting node would hold a copy.
        Agent hub = Node("hub", null, "-ephemeral");
        Agent web1 = Web("web1", hub);
        RollOut(web1, "v1");
        End(web1, Signal.Kill);
        Agent web2 = Web("web2", hub);
        web2.Process.WaitForOutput("Fetching the files of the kept event deploy v1", Patience);
        Assert.Equal(("", null), (Runs(web2), TagOf(web2)));

        Return("web1", hub);

        AwaitTag(web2, "v1");
        Assert.Equal("v1", Runs(web2));
    }

    [Fact]
    public void A_ninth_name_is_refused_until_one_is_deleted()
    {
        string[] names = [.. Enumerable.Range(1, 9).Select(number => $"n{number}")];
        Agent web = Node("web", null, Handler(string.Join(',', names.Select(name => "user:" + name))));
        Array.ForEach(names[..8], name => web.Run("event", "-keep", name, "v1"));

        AssertEnds(1, "at most 8 names can be kept", web.Cli("event", "-keep", "n9", "v1"));

        Assert.Equal(8, Recorded("runs").Length);
        web.Run("event", "-keep", "n1", "v2");
        web.Run("kept", "-delete", "n2");
        web.Run("event", "-keep", "n9", "v1");
        AwaitRow(web, 0, "n9 v1 - 1 of 1");
    }

    [Fact]
    public void A_refused_command_runs_nothing_and_keeps_nothing()
    {
        Agent web = Web("web", null, Handler("one:mail"));
        (string Line, string Error)[] cases =
        [
            ("event -keep -node=web deploy v1", "-keep cannot be used with -node"),
            ("event -keep -expires=1h deploy v1", "-keep cannot be used with .*-expires"),
            ("event -keep -after=web deploy v1", "-keep cannot be used with -after"),
            ("event -keep -stdin deploy", "-keep cannot be used with .*-stdin"),
            ("event deploy -keep", "-keep"),
            ("event -keep mail v1", "queue"),
            ("event -keep deplyo v1", "handler"),
            ("run -keep true", "-keep"),
            ("kept -delete", "A name must be specified"),
            ("kept -rollback deploy", "not defined: -rollback"),
            ("kept deploy -delete", "Put it first"),
            ("kept -delete deploy", "'deploy' is not kept"),
        ];

        Assert.All(cases, one => AssertEnds(1, one.Error, web.Cli(one.Line.Split(' '))));

        Assert.Equal(new CliResult("", "", 0), web.Cli("kept"));
        Assert.Empty(Recorded("runs"));
    }

    [Fact]
    public void An_agent_without_an_event_store_keeps_nothing()
    {
        Agent web = Start("web", "-event-store=off", Handler());

        AssertEnds(1, "need an agent with an event store", web.Cli("event", "-keep", "deploy", "v1"));
        Assert.Empty(Recorded("runs"));
    }

    [Fact]
    public void An_agent_without_an_event_store_does_not_advise_to_delete_a_name_that_others_keep()
    {
        Agent web = Web("web", null);
        RollOut(web, "v1");
        _ = Write("fail-web-v2", "");
        AssertEnds(1, "This version is not kept", Roll(web, "v2", "-batch=1"));
        Agent bare = Start("bare", "-event-store=off", $"-join={web.Gossip}");
        bare.AwaitStatuses("bare=alive web=alive", Patience);

        CliResult top = bare.Cli("top", "-format=json");

        AssertEnds(0, "failed on web", top);
        Assert.DoesNotContain("kept -delete", top.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("unfinished", top.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void Nothing_is_sent_if_a_node_has_no_room_for_the_tag()
    {
        Agent web = Web("web", null);
        Web("full", web, "-tag=note=" + new string('x', 460));

        AssertEnds(1, "no room for the tag kept.deploy on full", Roll(web, "v1"));

        Assert.Equal("", web.Run("kept"));
        Assert.Empty(Recorded("runs"));
    }

    [Fact]
    public void Nothing_is_sent_if_HashiCorp_Serf_is_a_member()
    {
        Require.Peer();
        Agent web = Web("web", null);
        AwaitStatus(web, StartPeer("old", $"-join={web.Gossip}"), "alive");

        AssertEnds(1, @"cannot keep events.*old \(HashiCorp Serf\)", web.Cli("event", "-keep", Webs, "deploy", "v1"));

        Assert.Equal("", web.Run("kept"));
        Assert.Empty(Recorded("runs"));
    }

    private string Sign(string person) => "-sign=" + PathOf(person);

    /// <summary>Makes a key, and lists only that for deploy.</summary>
    /// <returns>The flag that reads the list.</returns>
    private string Signers(string person)
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf(person)).Output.Trim();
        return "-config-file=" + Write("signers.json", $$"""{"signers": {"deploy": ["{{person}}:{{key}}"]} }""");
    }
}
