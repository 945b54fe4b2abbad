using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Net.Http.Json;
using System.Threading;
using System.Threading.Tasks;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>The HTTP clients of several languages send jobs, without any settings for this server.</summary>
public sealed class HttpClientTests : BlackboxTest
{
    private const int BurstCount = 2000;
    private const string Trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(2);

    private readonly Agent _agent;

    public HttpClientTests()
    {
        string address = NextAddress();
        string worker = $"while read -r job; do printf '%s\\n' \"$job\" >> {PathOf("jobs")}; echo ok; done";
        string[] flags = [HttpPort.Flag(address), $"-event-store={PathOf("store")}", "-event-worker=one:mail=" + worker];
        _agent = Keep(new Agent(Binaries.Ours, "a", address, flags)).Started();
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Port => $"http://{_agent.Address}:{HttpPort.Port}";

    private string Queue => Port + "/v1/event/mail";

    [Theory]
    [InlineData("")]
    [InlineData("?node=a")]
    [InlineData("?node=a&delay=1ms")]
    public async Task PostAsJsonAsync_sends_a_job_with_its_trace(string parameters)
    {
        using HttpClient client = new(new SocketsHttpHandler { UseProxy = false });
        client.DefaultRequestHeaders.Add("traceparent", Trace);

        using HttpResponseMessage answer = await client.PostAsJsonAsync(Queue + parameters, 17, Cancel);

        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        Assert.Matches($"\"payload\":\"17\".*\"traceparent\":\"{Trace}\"", AwaitRecorded("jobs", 1)[0]);
    }

    [Theory]
    [InlineData("node", "-e", """
        const body = ReadableStream.from(["anna@", "example.com"].map(text => Buffer.from(text)));
        fetch(process.argv[1], { method: "POST", body, duplex: "half" }).then(answer => process.exit(answer.ok ? 0 : 1));
        """)]
    [InlineData("python3", "-c", """
        import sys, urllib.request
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(sys.argv[1], iter([b"anna@", b"example.com"]))
        """)]
    [InlineData("sh", "-c", "printf anna@example.com | curl -fsS --noproxy '*' -X POST -T - \"$0\"")]
    public void A_streamed_body_becomes_the_payload(string program, string flag, string script)
    {
        Require.Tool(program == "sh" ? "curl" : program);

        Run(program, flag, script, Queue);

        Assert.Contains("\"payload\":\"anna@example.com\"", AwaitRecorded("jobs", 1)[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("?wait=2m")]
    public async Task A_burst_of_HttpClient_is_served_beside_health_checks(string parameters)
    {
        using HttpClient client = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = _patience };
        using HttpPort monitor = new(_agent.Address);

        List<Task<HttpResponseMessage>> burst =
            [.. Enumerable.Range(0, BurstCount).Select(number => client.PostAsJsonAsync(Queue + parameters, number, Cancel))];

        Assert.Equal((200, 200), (monitor.Get("/healthz").Status, monitor.Get("/metrics").Status));
        Assert.All(await Task.WhenAll(burst), answer => Assert.Equal(HttpStatusCode.OK, answer.StatusCode));
        Assert.Equal(BurstCount, AwaitRecorded("jobs", BurstCount, _patience).Length);
    }

    [Fact]
    public void A_burst_of_fetch_is_served_and_its_idle_connections_leave_room()
    {
        Require.Tool("node");

        Run("node", "-e", $$"""
            const send = number => fetch("{{Queue}}", { method: "POST", body: `${number}` }).then(answer => answer.json());
            Promise.all([...Array({{BurstCount}}).keys()].map(send)).then(answers => {
              require("http").get("{{Port}}/healthz", health =>
                process.exit(health.statusCode == 200 && answers.every(answer => answer.id) ? 0 : 1));
            });
            """);

        Assert.Equal(BurstCount, AwaitRecorded("jobs", BurstCount, _patience).Length);
    }

    private void Run(string program, params string[] arguments)
    {
        SerfProcess client = Keep(new SerfProcess(program, arguments));
        Assert.True(client.WaitForExit(_patience) == 0, client.Describe());
    }
}
