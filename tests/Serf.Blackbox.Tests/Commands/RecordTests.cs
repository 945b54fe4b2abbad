using System.Collections.Generic;
using System.IO;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>What a node does with its record of a rollout, with or without the client.</summary>
public sealed class RecordTests : CommandCluster
{
    private string Check => $"-check=echo try >> {PathOf("checks")}; [ -e {PathOf("up")} ]";

    [Fact]
    public void An_event_with_restart_keeps_the_place_until_the_next_agent()
    {
        Agent ci = Node("ci", null);
        Agent[] webs = [Node("web1", ci, Handler()), Node("web2", ci, Handler())];
        SerfProcess rollout = Begin(ci, "event", "-batch=1", "-restart", "-node=web1,web2", "deploy", "v1");

        for (int index = 0; index < webs.Length; index++)
        {
            AwaitText(() => rollout.Error, $"for {webs[index].Name} to restart");
            End(webs[index], Signal.Kill);
            Assert.Equal(index + 1, Recorded("runs").Length);
            Return(webs[index].Name, ci);
        }

        AssertEnds(0, "(?s)web1: restarted after.*web2: restarted after.*2 of 2 nodes succeeded", ResultOf(rollout));
        Assert.Equal(["web1 v1 1", "web2 v1 1"], Recorded("runs"));
    }

    [Fact]
    public void A_batch_that_is_older_than_the_record_is_refused_also_after_a_restart()
    {
        Agent web = Node("web1", null, Handler());
        web.Run("event", "other");
        web.Run("event", "-batch=1", "deploy", "v2");
        End(web, Signal.Kill);
        web = Return("web1", null);

        // A later batch of a rollout that began with the cluster's first event.
        using RpcConnection connection = web.Connect();
        RpcReply sent = connection.Call(
            "publish-to",
            new()
            {
                ["Name"] = "deploy",
                ["Payload"] = "v1"u8.ToArray(),
                ["FilterTags"] = new Dictionary<string, object?> { ["\0batch"] = "^|1-a" },
            },
            hasReplyBody: true);

        Assert.Equal("", sent.Error);
        AssertEnds(1, "refused: a newer rollout has run here", web.Cli("history", $"-id={sent.Body!["ID"]}", "-follow"));
        Assert.Equal(["web1 v2 1"], Recorded("runs"));
    }

    [Fact]
    public void A_check_goes_on_without_its_client_and_the_history_has_its_verdict()
    {
        Agent web = Webs(1)[0];
        SerfProcess run = BeginAsAnna(web, "-batch=1", Check, Mark);
        AwaitText(() => run.Error, "to pass the check");
        run.Send(Signal.Kill);
        string id = "-id=" + IdIn(ResultOf(run));
        AwaitOutput(web, "not checked yet", "history", id);

        Write("up", "");

        AwaitOutput(web, "(the check)", "history", id);
        Eventually.True("the run has succeeded", Patience, () => web.Cli("history", id, "-follow").ExitCode == 0);
        Assert.Equal(["web1"], Recorded("runs"));
    }

    [Fact]
    public void A_check_does_not_run_once_its_signer_is_removed()
    {
        Agent web = Webs(1)[0];
        SerfProcess run = BeginAsAnna(web, "-batch=1", "-restart", Check, "-check-timeout=5s", Mark);
        AwaitText(() => run.Error, "to restart");
        run.Send(Signal.Kill);
        string id = "-id=" + IdIn(ResultOf(run));
        End(web, Signal.Kill);

        Write("up", "");
        File.WriteAllText(AllowsAnna.Split('=', 2)[1], $$"""{"run_signers": ["bob:{{NewKey("bob")}}"]}""");
        web = Return("web1", null);

        AwaitOutput(web, "after 5s", "history", id);
        Assert.Empty(Recorded("checks"));
    }

    private static string IdIn(CliResult result) => Regex.Match(result.Error, @"Command (\S+)").Groups[1].Value;
}
