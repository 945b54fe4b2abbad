using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Files;

/// <summary>A handler starts only with complete files, wherever and whenever its node gets them.</summary>
public sealed class FileDeliveryTests : FileCluster
{
    [Fact]
    public void Several_and_empty_files_reach_only_the_selected_nodes_with_a_handler()
    {
        Agent ci = Node("ci", null, "-tag=role=web");
        Node("web", ci, Handler(), "-tag=role=web");
        Node("db", ci, Handler(), "-tag=role=db");
        Node("idle", ci, "-tag=role=web");
        Write("after.sh", "echo \"first ${SERF_FILE##*/}\"");

        AssertEnds(0, "first z.tar", Deploy(
            ci, "-tag=role=web", Archive("z.tar"), Archive("empty.tar", 0), Archive("a.tar", 1), "deploy", "v1"));
        AssertEnds(0, "first empty.tar", Deploy(ci, "-node=web", Archive("empty.tar", 0), "deploy", "v2"));
        AssertEnds(0, "(?m)first$", Deploy(ci, "-node=web", "deploy", "v3"));

        Assert.Equal(["web v1 1 a.tar empty.tar z.tar", "web v2 1 empty.tar", "web v3 1"], Recorded("runs"));
        Assert.Empty(Stored("db").Concat(Stored("idle")));
    }

    [Fact]
    public void A_node_fetches_only_for_a_valid_signature()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("key")).Output.Trim();
        Agent ci = Node("ci", null);
        Node("web", ci, Handler(), Setting($$""" "signers": {"deploy": ["ops:{{key}}"]} """));

        AssertEnds(1, "refused: it is not signed", Deploy(ci, Archive(), "deploy", "v1"));
        AssertEnds(1, "refused: it is not signed", Deploy(ci, "-batch=1", Archive(), "deploy", "v2"));
        Assert.Empty(Stored("web"));
        AssertEnds(0, "signed by ops", Deploy(ci, $"-sign={PathOf("key")}", Archive(), "deploy", "v3"));
        AssertEnds(0, "signed by ops", Deploy(ci, $"-sign={PathOf("key")}", "-batch=1", Archive(), "deploy", "v4"));
        Assert.Equal(["web v3 1 app.tar", "web v4 1 app.tar"], Recorded("runs"));
    }

    [Fact]
    public void A_node_that_was_down_fetches_the_newest_deploy_from_a_member_when_the_sender_is_gone()
    {
        Agent ci = Node("ci", null);
        Agent web1 = Node("web1", ci, Handler());
        End(Node("web2", ci, Handler()), Signal.Interrupt);
        AssertEnds(0, "web1: ok", ci.Cli("event", "-wait", Archive("old.tar"), "deploy", "v1"));
        AssertEnds(0, "web1: ok", ci.Cli("event", "-wait", Archive("new.tar"), "deploy", "v2"));
        End(ci, Signal.Kill);

        Return("web2", web1);

        Assert.Equal("web2 v2 1 new.tar", AwaitRecorded("runs", 3, Patience)[2]);
        Assert.Equal(["new.tar"], Stored("web2"));
    }

    [Theory]
    [InlineData(Signal.Kill, "user:deploy,no-repeat")]
    [InlineData(Signal.Terminate, "user:deploy")]
    public void A_receiver_that_ends_during_the_fetch_uses_no_attempt(Signal signal, string filters)
    {
        Agent ci = Node("ci", null, "-profile=wan");
        Agent web = Node("web", ci, Handler(filters), "-profile=wan");
        StallFetch(ci, web);

        End(web, signal);
        ci.Process.Send(Signal.Continue);
        Return("web", ci);

        Assert.Equal(["web v0 1", "web v1 1 app.tar"], AwaitRecorded("runs", 2, Patience));
    }

    [Theory]
    [InlineData(true, "web v1 1 app.tar")]
    [InlineData(false, "web v2 1")]
    public void A_reload_or_a_skip_applies_to_the_run_that_waits_for_its_files(bool isReload, string next)
    {
        string Configure(string command) => Write("serf.json", $$"""{"event_handlers": ["user:deploy={{command}}"]}""");
        string first = $"sh {PathOf("deploy.sh")}";
        Agent ci = Node("ci", null, "-profile=wan");
        Agent web = Node("web", ci, $"-config-file={Configure(first)}", "-profile=wan");
        string id = StallFetch(ci, web);

        Configure(first + " new");
        AssertEnds(0, "Reload complete|passed over: 1", web.Cli(isReload ? ["reload"] : ["handlers", $"-skip={first}"]));
        ci.Process.Send(Signal.Continue);
        ci.Run("event", "-coalesce=false", "deploy", "v2");

        Assert.Equal(next, AwaitRecorded("runs", 2, Patience)[1]);
        AwaitOutput(web, isReload ? "deploy.sh new)" : "skipped", "history", $"-id={id}");
    }

    [Fact]
    public void The_fetch_continues_when_a_killed_sender_returns()
    {
        Agent ci = Node("ci", null, "-profile=wan");
        Agent web = Node("web", ci, Handler(), "-profile=wan");
        StallFetch(ci, web);

        End(ci, Signal.Kill);
        Return("ci", web);

        Assert.Equal("web v1 1 app.tar", AwaitRecorded("runs", 2, Patience)[1]);
    }

    [Fact]
    public void A_file_that_is_lost_with_its_sender_fails_and_later_events_proceed()
    {
        Agent ci = Node("ci", null);
        Agent web = Node("web", ci, Handler());
        Node("idle", ci);
        string id = StallFetch(ci, web);
        End(ci, Signal.Kill);
        AwaitStatus(web, ci, "failed");
        web.Run("force-leave", "ci");

        web.Run("event", "-coalesce=false", "deploy", "v2");

        Assert.Equal("web v2 1", AwaitRecorded("runs", 2, Patience)[1]);
        AwaitOutput(web, "no live node has", "history", $"-id={id}");
    }

    [Theory]
    [InlineData("chmod u+w \"$SERF_FILE\"; echo changed >> \"$SERF_FILE\"", true)]
    [InlineData("mv \"$SERF_FILE\" moved; echo > \"$SERF_FILE.unpacked\"", false)]
    [InlineData("rm -r \"${SERF_FILE%/*}\"", false)]
    [InlineData("mv \"$SERF_FILE\" moved; ln -s \"$PWD/after.sh\" \"$SERF_FILE\"", false)]
    public void A_retry_gets_the_original_after_the_handler_has_changed_it(string change, bool isAutomatic)
    {
        Agent ci = Node("ci", null);
        Node("web", ci, Handler(isAutomatic ? "user:deploy,retries:1" : "user:deploy"));
        Write("after.sh", $"[ -e changed ] || {{ touch changed; {change}; exit 3; }}");

        CliResult result = Deploy(ci, Archive(), "deploy", "v1");
        string id = result.Output.Split("Event ")[1].Split('\n')[0];

        AssertEnds(0, "web: ok", isAutomatic ? result : ci.Cli("event", $"-retry={id}"));
        Assert.Equal(2, Recorded("runs").Count(line => line.EndsWith(" app.tar", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_handler_that_moves_the_only_copy_does_not_take_it_from_other_nodes()
    {
        Agent web1 = Node("web1", null, Handler());
        End(Node("web2", web1, Handler()), Signal.Interrupt);
        Write("after.sh", "mv \"$SERF_FILE\" $SERF_SELF_NAME.installed");
        AssertEnds(0, "web1: ok", Deploy(web1, Archive(), "deploy", "v1"));

        Return("web2", web1);

        Assert.Equal("web2 v1 1 app.tar", AwaitRecorded("runs", 2, Patience)[1]);
    }

    [Fact]
    public void A_worker_gets_the_path()
    {
        string worker = Write("worker.sh", $"while read -r line; do echo \"$line\" >> {PathOf("lines")}; echo ok; done");
        Agent ci = Node("ci", null);
        Node("web", ci, $"-event-worker=user:deploy=sh {worker}");

        AssertEnds(0, "web: ok", Deploy(ci, Archive(), "deploy"));

        string path = (string)System.Text.Json.Nodes.JsonNode.Parse(Recorded("lines").Single())!["file"]!;
        Assert.Equal(File.ReadAllBytes(PathOf("app.tar")), File.ReadAllBytes(path));
    }

    [Fact]
    public void Only_the_taker_keeps_the_file_of_an_ended_job_and_a_waiting_job_keeps_its_file()
    {
        Agent ci = Node("ci", null, Setting("\"file_store_size\": \"2MiB\""));
        ci.Run("queue", "-create", "video");
        ci.Run("event", Archive("job.tar"), "video", "j1");
        End(ci, Signal.Terminate);
        ci = Return("ci", null);
        Array.ForEach(["a.tar", "b.tar", "c.tar"], name => ci.Run("event", Archive(name), "other"));

        Node("w1", ci, Handler("one:video"));
        Node("w2", ci, Handler("one:video"));
        AwaitRecorded("runs", 1, Patience);
        AssertEnds(0, "ok", Deploy(ci, Archive("next.tar"), "video", "j2"));

        Assert.Equal(["j1 1 job.tar", "j2 1 next.tar"], Recorded("runs").Select(line => line[3..]));
        Assert.DoesNotContain("a.tar", Stored("ci"));
        Eventually.True("the holders drop their copies", Patience, () => OnWorkers().Length == 2);
        Assert.Equal(["job.tar", "next.tar"], OnWorkers());

        string[] OnWorkers() => [.. Stored("w1").Concat(Stored("w2")).Order()];
    }
}
