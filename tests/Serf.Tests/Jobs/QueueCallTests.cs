using Serf.Cluster;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Tests.Http;
using Xunit;

namespace Serf.Tests.Jobs;

/// <summary>Work queues over HTTP (<c>docs/http.md#work-queues</c>).</summary>
public sealed class QueueCallTests
{
    private const string Failed = "1-00000000000000ff";
    private const string Waiting = "3-00000000000000ff";

    [Theory]
    [InlineData($"/v1/jobs/{Failed}/retry", 200, $"retry {Failed}")]
    [InlineData($"/v1/jobs/{Failed}/cancel", 200, $"cancel {Failed}")]
    [InlineData("/v1/queues/mail/retry", 200, $"retry {Failed}")]
    [InlineData($"/v1/jobs/{Waiting}/cancel", 403, $"cancel {Waiting}")]
    [InlineData("/v1/queues/a%2Fb/create", 403, "create a/b")]
    [InlineData("/v1/queues/mail/delete", 403, "delete mail")]
    [InlineData("/v1/drain", 403, "draining True")]
    [InlineData("/v1/resume", 403, "draining False")]
    public void A_change_needs_its_right_and_a_confirmation(string path, int statusWithoutControl, string call)
    {
        HttpFixture limited = NewBed(allowsControl: false);
        Assert.Equal(statusWithoutControl, limited.Get(path, method: "POST").Status);
        Assert.Equal(statusWithoutControl == 200, limited.Agent.Calls.Count > 0);

        HttpFixture bed = NewBed();
        bed.Agent.Queues.SetDraining(path == "/v1/resume", default);
        bed.Agent.Calls.Clear();
        Assert.Equal(400, bed.Get(path + "?bogus=1", method: "POST").Status);
        Assert.Empty(bed.Agent.Calls);
        Assert.Equal(200, bed.Get(path, method: "POST").Status);
        Assert.Contains(call, bed.Agent.Calls);

        bed.Agent.Queues.Missing = "db1 did not confirm it";
        Assert.Equal(
            (503, """{"error":"the change is made but not confirmed: db1 did not confirm it"}""" + "\n"),
            bed.Get(path, method: "POST"));
    }

    [Theory]
    [InlineData("GET", "/v1/queues/other/jobs", 404)]
    [InlineData("GET", "/v1/queues/mail/jobs?state=done", 400)]
    [InlineData("GET", "/v1/queues/mail/jobs?limit=10001", 400)]
    [InlineData("GET", "/v1/jobs/nonsense", 400)]
    [InlineData("GET", "/v1/jobs/9-00000000000000ff", 404)]
    [InlineData("POST", "/v1/queues/other/retry", 404)]
    [InlineData("POST", $"/v1/jobs/{Failed}/retry?signature=00", 400)]
    public void A_mistake_is_refused(string method, string path, int status) =>
        Assert.Equal(status, NewBed().Get(path, method: method).Status);

    [Theory]
    [InlineData($"/v1/jobs/{Failed}/cancel")]
    [InlineData("/v1/queues/mail/delete")]
    public void A_change_that_cancels_jobs_names_the_failed_members(string path)
    {
        HttpFixture bed = NewBed();
        Assert.Equal((200, "{}\n"), bed.Get(path, method: "POST"));

        bed.Agent.Queues.FailedMembers.Add(ByteString.FromText("db1"));
        Assert.Equal((200, """{"failed_members":["db1"]}""" + "\n"), bed.Get(path, method: "POST"));
    }

    [Fact]
    public void A_retry_of_all_jobs_is_no_success_if_one_is_refused()
    {
        HttpFixture bed = NewBed();
        bed.Agent.Queues.Refusals[new EventId(1, 0xff)] = "it is not signed";

        Assert.Equal(
            (409, """{"error":"1 of 2 jobs were not retried: it is not signed"}""" + "\n"),
            bed.Get("/v1/queues/mail/retry", method: "POST"));
        Assert.Equal(["retry 2-00000000000000ff"], bed.Agent.Calls);
    }

    private static HttpFixture NewBed(bool allowsControl = true)
    {
        HttpFixture bed = new(allowsControl: allowsControl);
        CannedQueues queues = bed.Agent.Queues;
        ByteString name = ByteString.FromText("mail");
        queues.Queues.Add(new(name, true, 1, 0, 2, 0, 0, 0, []));
        for (ulong time = 1; time <= 3; time++)
        {
            JobPhase phase = time < 3 ? JobPhase.Failed : JobPhase.Waiting;
            queues.Open.Add(new(new(time, 0xff), new(time, name, null, coalesce: false), 5, phase, "", JobState.New));
        }

        return bed;
    }
}
