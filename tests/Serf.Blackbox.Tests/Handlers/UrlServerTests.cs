using System;
using System.Collections.Concurrent;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Text.Json;
using System.Threading;
using System.Threading.Tasks;
using CloudNative.CloudEvents;
using CloudNative.CloudEvents.AspNetCore;
using CloudNative.CloudEvents.SystemTextJson;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Handlers;

/// <summary>Handlers that are URLs, against the servers that people use. These run each night.</summary>
public sealed class UrlServerTests : UrlTest
{
    private const string Node = """
        const [address, file] = process.argv.slice(1);
        const answer = (request, response) => {
            const parts = [];
            request.on('data', part => parts.push(part)).on('end', () => {
                const body = Buffer.concat(parts);
                require('fs').appendFileSync('posts', `${request.url}|${request.headers['idempotency-key']}||${body}\n`);
                response.statusCode = request.url === '/broken' ? 500 : 200;
                response.write('got ');
                response.end(body);
            });
        };
        require('http').createServer({ keepAliveTimeout: 200 }, answer).listen(file,
            () => require('http').createServer({ keepAliveTimeout: 200 }, answer).listen(18081, address));
        """;

    private readonly string _address = NextAddress();

    private string Url => $"http://{_address}:{Port}";

    [Theory]
    [InlineData("python")]
    [InlineData("node")]
    [InlineData("node over a socket file")]
    [InlineData("node behind nginx")]
    public void Events_jobs_and_queries_arrive_although_the_server_closes_connections(string server)
    {
        string url = StartApplication(server);
        Agent agent = Start("web1", $"-event-handler=user:purge,one:mail,query:load={url}/a", $"-event-handler=user:broken={url}/broken");
        string large = new('x', 100_000);

        // The pauses pass the moment at which Python and nginx close an idle connection, and then that of Node.js.
        int[] pauses = [.. Enumerable.Range(180, 25), 1500];
        foreach (int pause in pauses)
        {
            Assert.Contains($"got {pause}", agent.Run("event", "-wait", "purge", $"{pause}"), StringComparison.Ordinal);
            Thread.Sleep(pause);
        }

        agent.Run("event", "-wait", "mail", large);
        Assert.Contains("got now", agent.Run("query", "load", "now"), StringComparison.Ordinal);
        Assert.Equal([.. pauses.Select(static pause => $"{pause}"), large, "now"], Recorded("posts").Select(static line => Field(line, 3)));
        Assert.DoesNotContain("agent: Handler", agent.Process.Output, StringComparison.Ordinal);
        Assert.Contains("HTTP status 500", agent.Cli("event", "-wait", "broken").Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/empty", 0, "ok")]
    [InlineData("/moved", 1, "HTTP status 302")]
    [InlineData("/small", 1, "HTTP status 413")]
    public void The_status_of_nginx_decides(string path, int exitCode, string text)
    {
        Agent agent = Start("web1", $"-event-handler=one:mail={StartApplication("node behind nginx")}{path}");

        CliResult result = agent.Cli("event", "-wait", "mail", new string('x', 100_000));

        Assert.Equal(exitCode, result.ExitCode);
        Assert.Contains(text, result.Output, StringComparison.Ordinal);
        Assert.Empty(Recorded("posts"));
    }

    [Fact]
    public async Task The_CloudEvents_SDK_reads_each_kind_in_ASP_NET_Core()
    {
        const string Trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        ConcurrentQueue<(CloudEvent Event, string? Trace, string Connection)> received = new();
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(options => options.Listen(IPAddress.Parse(_address), Port));
        await using WebApplication application = builder.Build();
        application.Run(async context =>
        {
            CloudEvent read = await context.Request.ToCloudEventAsync(new JsonEventFormatter());
            received.Enqueue((read, context.Request.Headers.TraceParent, context.Connection.Id));
            await context.Response.WriteAsync("done");
        });
        await application.StartAsync(TestContext.Current.CancellationToken);
        string address = NextAddress();
        Agent agent = Keep(new Agent(Binaries.Ours, "web1", address,
            [HttpPort.Flag(address), $"-event-handler=member-join,user:größe 1%,query:load,one:mail={Url}"])).Started();
        Eventually.True("the join", Eventually.Patience, () => !received.IsEmpty);

        string sent = agent.Run("event", "-wait", "größe 1%", "a");
        Assert.Contains("done", agent.Run("query", "load"), StringComparison.Ordinal);
        using HttpClient client = new(new SocketsHttpHandler { UseProxy = false }) { DefaultRequestHeaders = { { "traceparent", Trace } } };
        using ByteArrayContent payload = new([0, 255, 10]);
        using HttpResponseMessage response = await client.PostAsync(
            $"http://{address}:{HttpPort.Port}/v1/event/mail?wait=30s", payload, TestContext.Current.CancellationToken);

        CloudEvent[] events = [.. received.Select(static one => one.Event)];
        Assert.Equal(
            [("serf.member-join", null), ("serf.user", "größe 1%"), ("serf.query", "load"), ("serf.user", "mail")],
            events.Select(static one => (one.Type, one.Subject)));
        Assert.Equal("web1", ((JsonElement)events[0].Data!).GetProperty("members")[0].GetProperty("name").GetString());
        Assert.Contains(events[1].Id!, sent, StringComparison.Ordinal);
        Assert.NotNull(events[1].Time);
        Assert.Equal([0, 255, 10], (byte[])events[3].Data!);
        Assert.Equal(Trace, received.Last().Trace);
        Assert.Single(received.Take(3).Select(static one => one.Connection).Distinct());
    }

    [Fact]
    public void A_lasting_outage_raises_an_alarm_until_the_application_listens()
    {
        string address = NextAddress();
        Agent agent = Keep(new Agent(Binaries.Ours, "web1", address, [HttpPort.Flag(address), $"-event-handler=user:purge={Url}"])).Started();
        using HttpPort http = new(address);
        agent.Run("event", "-coalesce=false", "purge", "a");
        AwaitText("kind=\"handler-unreachable\"", () => http.Get("/metrics").Body);

        StartPython(_address);

        Assert.Equal("a", Field(AwaitRecorded("posts", 1)[0], 3));
        Eventually.True(
            "the end of all alarms", Eventually.Patience, () => !http.Get("/metrics").Body.Contains("kind=\"handler-", StringComparison.Ordinal));
    }

    /// <returns>The URL without a path.</returns>
    private string StartApplication(string server)
    {
        if (server == "python")
        {
            StartPython(_address);
            return Url;
        }

        Require.Tool("node");
        string address = server == "node behind nginx" ? NextAddress() : _address;
        StartServer(address, "node", "-e", Node, address, PathOf("app.sock"));
        if (address != _address)
        {
            StartNginx();
        }

        return server == "node over a socket file" ? $"http://unix:{PathOf("app.sock")}:" : Url;
    }

    private void StartNginx()
    {
        Require.Isolation("nginx");
        string settings = Write("nginx.conf", $$"""
            daemon off;
            master_process off;
            pid nginx.pid;
            events {}
            http {
                access_log off;
                client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
                client_body_buffer_size 1m;
                keepalive_timeout 200ms;
                keepalive_requests 3;
                server {
                    listen {{_address}}:{{Port}};
                    location / { proxy_pass http://unix:{{PathOf("app.sock")}}; proxy_buffering off; }
                    location /empty { return 204; }
                    location /moved { return 302 /a; }
                    location /small { client_max_body_size 1k; }
                }
            }
            """);
        StartServer(_address, "env", "PATH=/usr/sbin:/usr/bin", "nginx", "-e", "stderr", "-p", Folder, "-c", settings);
    }
}
