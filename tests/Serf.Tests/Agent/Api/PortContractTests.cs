using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Core.Tests.Rpc;
using Serf.Fixtures;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Tests.Http;
using Xunit;

namespace Serf.Tests.Agent.Api;

/// <summary>
/// What both ports promise (<c>docs/protocol/rpc.md#rpc-and-http</c>). Each test runs once for each port, and a status
/// in it concerns only HTTP.
/// </summary>
public abstract class PortContractTests
{
    private const string Failed = "1-00000000000000ff";
    private const string Waiting = "3-00000000000000ff";
    private const string Unknown = "9-00000000000000ff";
    private const string Key = "AAAAAAAAAAAAAAAAAAAAAA==";

    private readonly HttpFixture _bed = new(PortClient.Token, allowsControl: true);
    private readonly PortClient _client;

    private PortContractTests(bool isHttp)
    {
        _client = new(_bed, isHttp);
        _bed.Put("db1", MemberStatus.Failed);
        Agent.ReadAuthKey = ByteString.FromText(HttpFixture.ReadToken);
        Agent.JoinCount = 1;
        ByteString name = ByteString.FromText("mail");
        Agent.HandlerList.Add(new() { Command = "plain", Waiting = 4 });
        Agent.HandlerList.Add(new() { Command = "worker", Queues = [name] });
        Queues.Queues.Add(new(name, true, 1, 0, 2, 0, 0, 0, []));
        for (ulong time = 1; time <= 3; time++)
        {
            JobPhase phase = time < 3 ? JobPhase.Failed : JobPhase.Waiting;
            Queues.Open.Add(new(new(time, 0xff), new(time, name, null, coalesce: false), 5, phase, "", JobState.New));
        }
    }

    /// <summary>Request, the agent's last call, and the audit without its client.</summary>
    public static TheoryData<string, string, string> ClusterChanges => new()
    {
        { $"retry {Failed}", $"retry {Failed}", $"retry-jobs mail: job {Failed}, " },
        { "retry-failed mail", "retry 2-00000000000000ff", "retry-jobs mail: 2 jobs, " },
        { $"cancel {Waiting}", $"cancel {Waiting}", $"cancel-job mail: job {Waiting}, " },
        { "create post", "create post", "create-queue post: " },
        { "clear mail", $"cancel {Waiting}", "clear-queue mail: jobs cancelled: 1, " },
        { "clear-failed mail", "cancel 2-00000000000000ff", "clear-failed-jobs mail: jobs cancelled: 2, " },
        { "delete mail", "delete mail", "delete-queue mail: jobs cancelled: 3, " },
    };

    /// <summary>Request, the start of the agent's call, and the status if the agent refuses.</summary>
    public static TheoryData<string, string, int> AgentCalls => new()
    {
        { "event deploy", "publish deploy", 400 },
        { "query load", "query load ", 400 },
        { $"rerun {Failed}", $"runs {Failed} False True {Limits.RunOutputSizeMax} 00:00:02", 503 },
        { "tag a", "tags a=1 -", 409 },
        { "join db1", "join db1 False", 409 },
        { "leave", "leave", 409 },
        { "force-leave db1", "force-leave db1 False", 409 },
        { "list-keys", "List ", 409 },
        { $"install-key {Key}", $"Install {Key}", 409 },
        { $"use-key {Key}", $"Use {Key}", 409 },
        { $"remove-key {Key}", $"Remove {Key}", 409 },
        { "rotate-keys", "rotate-keys False", 409 },
    };

    public static TheoryData<string> Writes =>
        [.. ClusterChanges.Select(row => row.Data.Item1), .. AgentCalls.Select(row => row.Data.Item1), "drain", "resume"];

    private FakeAgent Agent => _bed.Agent;

    private CannedQueues Queues => Agent.Queues;

    [Theory]
    [MemberData(nameof(ClusterChanges))]
    public void A_change_is_made_and_audited_and_succeeds_only_if_it_is_confirmed(
        string request, string call, string audit)
    {
        AssertSucceeds(request);
        Assert.Equal(call, Agent.Calls[^1]);
        Assert.Equal(audit.Length == 0 ? [] : [audit + _client.Requested], Agent.Audits);

        Queues.Missing = "db2 did not confirm it";
        AssertFails(request, 503, Queues.Missing);

        (Queues.Missing, Agent.NotReadyReason) = (null, "wrong key");
        AssertFails(request, 503, RpcNames.NotJoined + "wrong key");

        Agent.NotReadyReason = RpcNames.Leaving;
        AssertSucceeds(request);
    }

    [Theory]
    [InlineData("retry 7", 400, "job ID")]
    [InlineData("cancel 7", 400, "job ID")]
    [InlineData("show 7", 400, "job ID")]
    [InlineData($"retry {Failed}", 409, "it is not signed")]
    [InlineData($"retry {Unknown}", 404, "no such job")]
    [InlineData($"cancel {Unknown}", 404, "no such job")]
    [InlineData("clear post", 404, "there is no queue named 'post'")]
    [InlineData("clear-failed post", 404, "there is no queue named 'post'")]
    [InlineData("delete post", 404, "no such queue")]
    [InlineData("query _serf_list-keys", 400, RpcNames.ReservedQueryName)]
    [InlineData("rerun 7", 400, "event ID")]
    public void A_refusal_changes_and_audits_nothing(string request, int status, string reason)
    {
        Queues.Refusals[Queues.Open[0].Id] = "it is not signed";

        AssertFails(request, status, reason);
        Assert.Empty(Agent.Calls.Concat(Agent.Audits));
    }

    [Theory]
    [InlineData($"retry {Unknown}")]
    [InlineData($"cancel {Unknown}")]
    [InlineData("delete post")]
    [InlineData($"show {Unknown}")]
    public void An_agent_that_has_not_joined_does_not_claim_that_something_is_missing(string request)
    {
        Agent.NotReadyReason = "wrong key";
        AssertFails(request, 503, "wrong key");
    }

    [Theory]
    [InlineData("queues")]
    [InlineData("jobs mail")]
    public void A_list_needs_only_the_right_to_read_and_says_if_it_may_be_outdated(string request)
    {
        Assert.Equal("", _client.Send(request, HttpFixture.ReadToken).Error);

        Agent.NotReadyReason = "wrong key";
        AssertFails(request, 200, "wrong key");
    }

    [Fact]
    public void An_agent_that_has_not_joined_deletes_no_queue()
    {
        Agent.NotReadyReason = "wrong key";

        AssertFails("delete mail", 503, "wrong key");
        Assert.Empty(Agent.Calls.Concat(Agent.Audits));
    }

    [Fact]
    public void A_queue_is_not_cleared_unless_the_agent_knows_its_jobs()
    {
        Agent.NotReadyReason = "wrong key";
        AssertFails("clear mail", 503, "wrong key");
        AssertFails("clear-failed mail", 503, "wrong key");

        Agent.NotReadyReason = null;
        Queues.NamesWithWaitingEvents.Add(Queues.Queues[0].Name);
        AssertFails("clear mail", 409, "still becoming jobs");

        Queues.Queues[0] = Queues.Queues[0] with { IsQueue = false };
        AssertFails("clear mail", 409, "serf queue -delete");
        Assert.Empty(Agent.Calls.Concat(Agent.Audits));
    }

    [Fact]
    public void A_backlog_is_cancelled_in_confirmed_batches_that_spare_begun_and_later_jobs()
    {
        const int Batch = BacklogCancellation.BatchCountMax;
        JobInfo waiting = Queues.Open[^1];
        Queues.Open.AddRange(Enumerable.Range(10, Batch + 2).Select(time => waiting with { Id = new((ulong)time, 1) }));
        List<int> cancelledCounts = [];
        Queues.OnConfirm = () =>
        {
            Queues.Missing = cancelledCounts.Count == 0 ? "db2 did not confirm it" : null;
            cancelledCounts.Add(Agent.Calls.Count(call => call.StartsWith("cancel ", StringComparison.Ordinal)));
            Queues.Open[^1] = Queues.Open[^1] with { Phase = JobPhase.Running };
            Queues.Open.Add(waiting with { Id = new(2 * Batch, 1) });
        };

        AssertFails("clear mail", 503, "db2 did not confirm it");
        Assert.Equal([Batch, Batch + 2], cancelledCounts);
    }

    [Fact]
    public void Clearing_the_failed_jobs_spares_one_that_is_retried_meanwhile()
    {
        const int Batch = BacklogCancellation.BatchCountMax;
        JobInfo failed = Queues.Open[0];
        Queues.Open.AddRange(Enumerable.Range(10, Batch).Select(time => failed with { Id = new((ulong)time, 1) }));
        Queues.OnConfirm = () => Queues.Open[^1] = Queues.Open[^1] with { Phase = JobPhase.Waiting };

        AssertSucceeds("clear-failed mail");

        Assert.Equal(Queues.Open.FindAll(job => job.Phase == JobPhase.Failed).Select(job => $"cancel {job.Id}"), Agent.Calls);
        Assert.Equal(Batch + 1, Agent.Calls.Count);
    }

    [Fact]
    public void A_partial_retry_fails_but_is_audited_and_confirmed()
    {
        Queues.Refusals[Queues.Open[1].Id] = "it is not signed";
        Queues.Missing = "db2 did not confirm it";

        string error = AssertFails("retry-failed mail", 409, "it is not signed");
        Assert.Contains(Queues.Missing, error, StringComparison.Ordinal);
        Assert.Equal([$"retry-jobs mail: job {Failed}, {_client.Requested}"], Agent.Audits);
    }

    [Fact]
    public void A_retry_has_its_signature_and_never_the_number_of_the_last_one()
    {
        AssertSucceeds($"retry {Failed}");
        RetryRequest first = Queues.LastRetry;
        Queues.Open[0] = Queues.Open[0] with { State = JobState.New with { Retry = first } };

        AssertSucceeds($"signed-retry {Failed}");

        Assert.Equal((true, false), (first.Signature is null, Queues.LastRetry.Signature is null));
        Assert.Equal(3, new HashSet<ulong> { 0, first.Number, Queues.LastRetry.Number }.Count);
    }

    [Fact]
    public void Draining_needs_no_cluster_and_is_audited_only_if_it_changes()
    {
        Agent.NotReadyReason = "wrong key";
        Array.ForEach(["resume", "drain", "drain", "resume"], AssertSucceeds);
        Assert.Equal([$"drain : {_client.Requested}", $"resume : {_client.Requested}"], Agent.Audits);

        Queues.Missing = "the disk is full";
        AssertFails("drain", 503, Queues.Missing);
    }

    [Fact]
    public void Skipping_plain_events_needs_no_cluster()
    {
        (Queues.Missing, Agent.NotReadyReason) = ("db2 did not confirm it", "wrong key");

        AssertSucceeds("skip plain");
        Assert.Equal(["Warn agent: Script 'plain' skipped events on request: 4"], Agent.Lines);
        AssertFails("skip other", 404, RpcNames.NoSuchHandler);
        AssertFails("skip worker", 409, "serf queue -clear mail");
        Assert.DoesNotContain(Agent.Calls, call => call.StartsWith("cancel ", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(AgentCalls))]
    public void A_request_is_one_call_whose_refusal_reaches_the_client(string request, string call, int status)
    {
        Assert.Equal("", _client.Send(request).Error);
        Assert.StartsWith(call, Assert.Single(Agent.Calls), StringComparison.Ordinal);

        Agent.Refusal = "not today";
        AssertFails(request, status, Agent.Refusal);
    }

    [Fact]
    public void A_failed_leave_is_logged()
    {
        Agent.Refusal = "not today";
        AssertFails("leave", 409, Agent.Refusal);
        Assert.Matches(
            @"^Info (agent\.\w+): Graceful leave triggered\nErr \1: leave failed: not today$",
            string.Join('\n', Agent.Lines));
    }

    [Theory]
    [MemberData(nameof(Writes))]
    public void The_read_only_token_changes_nothing(string request)
    {
        AssertFails(request, 403, "the token is read-only", HttpFixture.ReadToken);
        Assert.Empty(Agent.Calls.Concat(Agent.Audits));
    }

    [Theory]
    [InlineData("query _serf_ping", 400)]
    [InlineData("query-node nobody", 400)]
    [InlineData("force-leave nobody", 404)]
    [InlineData("install-key AAAA", 400)]
    [InlineData("join myself", 409)]
    public void Only_RPC_is_as_lenient_as_the_original(string request, int status)
    {
        Agent.JoinCount = 0;
        PortAnswer answer = _client.Send(request);
        Assert.Equal(_client.IsHttp ? (status, true) : (0, false), (answer.Status, answer.Error.Length > 0));
    }

    private void AssertSucceeds(string request) =>
        Assert.Equal(new(_client.IsHttp ? 200 : 0, ""), _client.Send(request));

    private string AssertFails(string request, int status, string reason, string token = PortClient.Token)
    {
        PortAnswer answer = _client.Send(request, token);
        Assert.Contains(reason, answer.Error, StringComparison.Ordinal);
        Assert.Equal(_client.IsHttp ? status : 0, answer.Status);
        return answer.Error;
    }

    public sealed class OverRpc() : PortContractTests(isHttp: false);

    public sealed class OverHttp() : PortContractTests(isHttp: true);
}
