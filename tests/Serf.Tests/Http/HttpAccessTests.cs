using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Jobs.Results;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Http;

/// <summary>Who may do what on the HTTP port (<c>docs/http.md#access</c>).</summary>
public sealed class HttpAccessTests
{
    private const string Open = "mail";
    private const string Token = $"Authorization: Bearer {HttpFixture.OwnToken}\n";

    // The first caller that may use a route. A route that is not listed is for RpcUser.
    private static readonly Dictionary<string, Caller> _table = new()
    {
        ["GET /"] = Caller.WithoutRpcAuth,
        ["GET /healthz"] = Caller.WithoutRpcAuth,
        ["GET /readyz"] = Caller.WithoutRpcAuth,
        ["GET /metrics"] = Caller.OtherHost,
        ["GET /v1/targets"] = Caller.OtherHost,
        ["GET /v1/members"] = Caller.LocalUser,
        ["GET /v1/members/*"] = Caller.LocalUser,
        ["POST /v1/event/*"] = Caller.LocalUser,
        ["POST /v1/query/*"] = Caller.LocalUser,
        ["GET /v1/events/*"] = Caller.LocalUser,
        ["GET /v1/jobs/*"] = Caller.LocalUser,
        ["POST /v1/jobs/*/cancel"] = Caller.LocalUser,
        ["GET /v1/keys"] = Caller.OtherHostWithToken,
        ["POST /v1/keys/rotate"] = Caller.OtherHostWithToken,
        ["POST /v1/keys/install"] = Caller.OtherHostWithToken,
        ["POST /v1/keys/use"] = Caller.OtherHostWithToken,
        ["POST /v1/keys/remove"] = Caller.OtherHostWithToken,
    };

    private static readonly ByteString _node = ByteString.FromText("web1");

    private enum Caller
    {
        /// <summary>A local user of an agent with <c>rpc_auth</c>, who lacks that token.</summary>
        WithoutRpcAuth,
        OtherHost,
        LocalUser,
        RpcUser,
        OtherHostWithToken,
    }

    public static TheoryData<string> Routes => [.. new HttpFixture().Site.Routes.Select(route => route.Line)];

    [Theory]
    [MemberData(nameof(Routes))]
    public void Each_route_is_open_to_the_callers_of_the_table(string line)
    {
        foreach (Caller caller in Enum.GetValues<Caller>())
        {
            HttpFixture bed = NewBed(caller, allowsControl: true);
            string id = AddJob(bed, Open).ToString();
            bool hasId = line.Contains("/events/", StringComparison.Ordinal) || line.Contains("/jobs/", StringComparison.Ordinal);

            int status = Ask(bed, line.Replace("*", hasId ? id : Open, StringComparison.Ordinal), caller);

            bool isAllowed = caller >= _table.GetValueOrDefault(line, Caller.RpcUser);
            Assert.True(isAllowed ? status is not (401 or 403) : status == 401, $"{caller} gets {status}");
            Assert.True(isAllowed || bed.Agent.Calls.Count == 0, $"{caller} has reached the agent");
        }
    }

    [Fact]
    public void The_table_has_no_route_that_is_gone() =>
        Assert.Empty(_table.Keys.Except(new HttpFixture().Site.Routes.Select(route => route.Line)));

    [Theory]
    [InlineData("POST /v1/event/unlock")]
    [InlineData("POST /v1/query/unlock")]
    [InlineData($"POST /v1/event/{Open}?signature=SIGNATURE")]
    [InlineData($"POST /v1/event/{Open}?tag=%00keep=1")]
    [InlineData($"POST /v1/event/{Open}%00")]
    public void A_local_user_sends_only_plain_events_of_open_names(string line)
    {
        line = line.Replace("SIGNATURE", new string('0', 2 * Signature.Size), StringComparison.Ordinal);
        HttpFixture bed = NewBed(Caller.LocalUser);

        Assert.Equal(401, Ask(bed, line, Caller.LocalUser));
        Assert.Empty(bed.Agent.Calls);
        Assert.Equal(200, Ask(bed, line, Caller.OtherHostWithToken));
    }

    [Theory]
    [InlineData("GET /v1/events/ID")]
    [InlineData("GET /v1/jobs/ID")]
    [InlineData("POST /v1/jobs/ID/cancel")]
    public void The_ID_of_a_command_or_of_a_name_that_needs_a_signature_opens_nothing(string line)
    {
        HttpFixture bed = NewBed(Caller.LocalUser, allowsControl: true);
        ByteString name = ByteString.FromText(Open);
        UserEvent command = new(2, new EventTarget([], Tags.Empty).With(new RemoteCommand(60)).AddTo(name), [1], false);
        UserEvent signed = new(3, Signature.Read(new byte[Signature.Size])!.AddTo(name), [1], false);
        bed.Deliver(command);
        bed.Deliver(signed);

        foreach (EventId id in (EventId[])[AddJob(bed, "unlock"), command.Id, signed.Id])
        {
            Assert.Equal(401, Ask(bed, line.Replace("ID", id.ToString(), StringComparison.Ordinal), Caller.LocalUser));
        }

        Assert.Empty(bed.Agent.Calls);
    }

    [Fact]
    public void The_members_are_not_asked_about_an_ID_that_this_node_does_not_know()
    {
        HttpFixture bed = NewBed(Caller.LocalUser);

        Assert.Equal(404, bed.Get("/v1/events/5-0000000000000006").Status);
        Assert.Empty(bed.Agent.Calls);
    }

    [Fact]
    public void A_waiting_job_is_cancelled_without_control_only_if_local_users_may_send_it()
    {
        HttpFixture bed = NewBed(Caller.LocalUser);
        HttpFixture locked = NewBed(Caller.WithoutRpcAuth);

        Assert.Equal(200, bed.Get($"/v1/jobs/{AddJob(bed, Open)}/cancel", method: "POST").Status);
        Assert.Equal(403, bed.Get($"/v1/jobs/{AddJob(bed, "unlock")}/cancel", Token, "POST").Status);
        Assert.Equal(403, locked.Get($"/v1/jobs/{AddJob(locked, Open)}/cancel", "Authorization: Bearer secret\n", "POST").Status);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData(Token, true)]
    public void A_replaced_event_shows_the_newer_one_only_with_the_token(string token, bool isShown)
    {
        HttpFixture bed = NewBed(Caller.LocalUser);
        HandlerResult run = new("./work --key=secret", 1, "error for bob", default, 0, "dear bob"u8.ToArray(), IsOver: true);
        EventId newer = new(9, 9);

        bed.Send($"GET /v1/events/{AddJob(bed, Open)}?output=true HTTP/1.0\n{token}\n");
        IOutputSink sink = (IOutputSink)bed.Agent.LastRuns!;
        sink.Reported(_node, new(RunState.Ended, [run]) { ReplacedBy = newer, OutOfOrderWith = newer });
        sink.Ended();
        bed.Session.SendLate(bed.Now);

        string answer = bed.Take();
        Assert.Contains("\"success\":false", answer, StringComparison.Ordinal);
        Assert.Equal(isShown, sink.FollowsReplacement);
        Assert.Equal(isShown, answer.Contains("bob", StringComparison.Ordinal));
        Assert.Equal(isShown, answer.Contains(newer.ToString(), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false, "", false)]
    [InlineData(false, Token, true)]
    [InlineData(true, "", true)]
    public void Shared_stderr_needs_the_token_or_an_open_RPC_port(bool isRpcOpen, string token, bool isShown)
    {
        HttpFixture bed = NewBed(isRpcOpen ? Caller.RpcUser : Caller.LocalUser);
        EventId id = AddJob(bed, Open);
        bed.Agent.Queues.Open[0] = bed.Agent.Queues.Open[0] with
        {
            State = JobState.New with { Reason = ByteString.FromText("cannot start: exit status 1: secret") },
            WaitsFor = "the restart of the handler on web1 (exit status 1: secret (again))",
        };
        HandlerResult worker = new("./work", 1, "error no user", default, 0, "secret"u8.ToArray(), IsOver: true);
        HandlerResult script = new("./script", 1, "exit status 3", default, 0, "disk full"u8.ToArray(), IsOver: true)
        {
            IsOwnFailure = true,
        };

        string job = bed.Get($"/v1/jobs/{id}", token).Body;
        bed.Send($"GET /v1/events/{id}?output=true&counts=true HTTP/1.0\n{token}\n");
        IOutputSink sink = (IOutputSink)bed.Agent.LastRuns!;
        sink.Reported(_node, new(RunState.Ended, [worker, script]));
        sink.Concluded(new JobFate(JobFate.Failed, "web2", "error: secret"));
        sink.Ended();
        bed.Session.SendLate(bed.Now);
        string results = bed.Take();

        Assert.Equal(isShown, sink.TakesSharedOutput);
        Assert.All([job, results], answer =>
        {
            Assert.Equal(isShown, answer.Contains("secret", StringComparison.Ordinal));
            Assert.Contains("the restart of the handler on web1", answer, StringComparison.Ordinal);
        });
        Assert.Contains("cannot start", job, StringComparison.Ordinal);
        Assert.Contains("error no user", results, StringComparison.Ordinal);
        Assert.Contains("disk full", results, StringComparison.Ordinal);
        Assert.Contains("web2", results, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "exit status 3")]
    [InlineData(Token, "exit status 3\\nsecret")]
    public void A_failed_query_quotes_output_only_with_the_token(string token, string detail)
    {
        HttpFixture bed = NewBed(Caller.LocalUser);

        bed.Send($"POST /v1/query/{Open} HTTP/1.1\nHost: localhost\n{token}\n");
        bed.Agent.LastQuery!.Silent(_node, QuerySilence.Failed, "exit status 3\nsecret"u8.ToArray());

        Assert.Contains($"\"detail\":\"{detail}\"", bed.Take(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("exit status 1: KeyError: 'secret'", "exit status 1")]
    [InlineData("signal: killed: secret", "signal: killed")]
    [InlineData("not finished within 3s: secret", "not finished within 3s")]
    [InlineData("error: secret", "error")]
    [InlineData("error 65: no such user", "error 65: no such user")]
    [InlineData("refused: it is not signed; before: error: secret", "refused: it is not signed")]
    [InlineData("the answer does not begin with the ID: secret", "failed")]
    [InlineData("secret", "failed")]
    public void A_reason_keeps_only_the_agents_words_and_the_answer(string reason, string permitted) =>
        Assert.Equal(permitted, FailureText.WithoutOutput(reason));

    [Fact]
    public void A_local_user_cannot_try_payloads_until_an_ID_fits()
    {
        HttpFixture bed = NewBed(Caller.LocalUser);
        string right = $"/v1/jobs/{AddJob(bed, Open)}";
        for (ulong guess = 0; guess < 1000; guess++)
        {
            Assert.Equal(200, bed.Get(right).Status);
            Assert.Equal(404, bed.Get($"/v1/jobs/{new EventId(1, guess)}").Status);
        }

        Assert.Equal(429, bed.Get($"/v1/jobs/{new EventId(1, 1000)}").Status);
        Assert.Equal(429, bed.Get(right + "/cancel", method: "POST").Status);
        Assert.Equal(200, bed.Get(right, Token).Status);
        bed.Pass(TimeSpan.FromSeconds(1));
        Assert.Equal(200, bed.Get(right).Status);
    }

    [Theory]
    [InlineData("/opt/purge.sh", "/opt/purge.sh")]
    [InlineData("curl -d @- https://hooks.example/swordfish", "curl ...")]
    [InlineData("python3 /opt/mail.py swordfish", "python3 /opt/mail.py ...")]
    [InlineData("notify swordfish", "notify ...")]
    [InlineData("TOKEN=swordfish ./work", "...")]
    [InlineData("./work<<<swordfish", "...")]
    public void The_metrics_show_the_arguments_of_a_handler_only_with_the_token(string command, string shown)
    {
        HttpFixture bed = NewBed(Caller.OtherHost);
        bed.Agent.HandlerList.Add(new HandlerState("user", command, false, false, 0, -1, ""));
        bed.Runs.Add(command, new RunOutcome("exit status 1"));

        string open = bed.Get("/metrics").Body;

        Assert.DoesNotContain("swordfish", open, StringComparison.Ordinal);
        Assert.Contains($"serf_handler_failures_total{{command=\"{shown}\"}} 1\n", open, StringComparison.Ordinal);
        Assert.Contains($"{{command=\"{command}\"}} 1\n", bed.Get("/metrics", Token).Body, StringComparison.Ordinal);
    }

    [Fact]
    public void The_targets_hide_the_payload_of_a_kept_event_from_other_hosts()
    {
        HttpFixture bed = NewBed(Caller.OtherHost);
        bed.Put("web1", tags: ["kept.password=swordfish", "role=web"]);

        Assert.EndsWith(
            "_kept_password\":\"...\",\"__meta_serf_tag_role\":\"web\"}}]\n",
            bed.Get("/v1/targets?port=1&tag=role=web").Body,
            StringComparison.Ordinal);
        Assert.Equal(401, bed.Get("/v1/targets?port=1&tag=kept.password=s.*").Status);
        Assert.Contains("swordfish", bed.Get("/v1/targets?port=1", Token).Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/v1/members")]
    [InlineData("/v1/members/web1")]
    [InlineData("/v1/targets?port=1")]
    public void A_local_user_sees_the_payloads_of_kept_events_only_for_open_names(string path)
    {
        HttpFixture bed = NewBed(Caller.LocalUser);
        bed.Put("web1", tags: ["kept.password=swordfish", $"kept.{Open}=debug"]);

        string body = bed.Get(path).Body;

        Assert.Contains("debug", body, StringComparison.Ordinal);
        Assert.DoesNotContain("swordfish", body, StringComparison.Ordinal);
        Assert.Equal(401, bed.Get("/v1/members?tag=kept.password=s.*").Status);
        Assert.Equal(401, Ask(bed, $"POST /v1/event/{Open}?tag=kept.password=s", Caller.LocalUser));
        Assert.Equal(401, Ask(bed, $"POST /v1/query/{Open}?tag=kept.password=s", Caller.LocalUser));
    }

    [Fact]
    public void An_outdated_token_closes_nothing_and_a_missing_one_names_the_command()
    {
        HttpFixture bed = NewBed(Caller.LocalUser);
        const string Wrong = "Authorization: Bearer old\n";

        Assert.Equal(200, bed.Get("/metrics", Wrong).Status);
        Assert.Equal(200, bed.Get("/v1/members", Wrong).Status);
        Assert.Equal((401, "{\"error\":\"the token is wrong\"}\n"), bed.Get("/v1/history", Wrong));
        Assert.Contains("serf dashboard", bed.Get("/v1/history").Body, StringComparison.Ordinal);
    }

    private static HttpFixture NewBed(Caller caller, bool allowsControl = false)
    {
        HttpFixture bed = new(
            caller == Caller.WithoutRpcAuth ? "secret" : "",
            allowsControl: allowsControl,
            isLocal: caller is not (Caller.OtherHost or Caller.OtherHostWithToken),
            isRpcOpen: caller != Caller.LocalUser);
        bed.Agent.OpenName = Open;
        bed.Put("web1");
        return bed;
    }

    private static EventId AddJob(HttpFixture bed, string name)
    {
        UserEvent job = new(1, ByteString.FromText(name), null, coalesce: false);
        bed.Deliver(job);
        bed.Agent.Queues.Open.Add(new(job.Id, job, 5, JobPhase.Waiting, "", JobState.New));
        return job.Id;
    }

    /// <returns>The status; 0 if the answer waits for the cluster.</returns>
    private static int Ask(HttpFixture bed, string line, Caller caller)
    {
        string answer = bed.Send($"{line} HTTP/1.1\nHost: localhost\n{(caller == Caller.OtherHostWithToken ? Token : "")}\n");
        return answer.Length == 0 ? 0 : int.Parse(answer.AsSpan(9, 3));
    }
}
