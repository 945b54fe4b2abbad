using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Handlers;

/// <summary>Handlers that are URLs, with default options.</summary>
public sealed class UrlHandlerTests : UrlTest
{
    private readonly string _address = NextAddress();

    private string Url => $"http://{_address}:{Port}";

    [Fact]
    public void Member_events_and_user_events_wait_for_the_application()
    {
        Agent agent = Start("web1", "-tag=role=web", $"-event-handler=member-join,user:purge={Url}/all");
        agent.Run("event", "-coalesce=false", "purge", "a");
        agent.Run("event", "-coalesce=false", "purge", "b");
        AwaitText("connection refused, waits for its application", () => agent.Run("handlers"));

        StartPython(_address);

        string[] bodies = [.. AwaitRecorded("posts", 3).Where(static line => line.Length > 0).Select(static line => Field(line, 3))];
        Assert.Equal(["a", "b"], bodies.Where(static body => body.Length == 1));
        Assert.Contains(
            $$$"""{"event":"member-join","members":[{"name":"web1","addr":"{{{agent.Address}}}","tags":{"role":"web"}}]}""", bodies);
    }

    [Fact]
    public void A_retry_on_request_fails_while_the_application_is_down_and_succeeds_once_it_is_back()
    {
        SerfProcess application = StartPython(_address);
        string config = Write("config.json", $$"""{ "event_handlers": ["user:mail={{Url}}/broken"] }""");
        Agent agent = Start("web1", $"-config-file={config}");
        agent.Cli("event", "-wait", "-coalesce=false", "mail", "a");
        agent.Cli("event", "-wait", "-coalesce=false", "mail", "b");
        application.Send(Signal.Kill);
        application.WaitForExit();
        Write("config.json", $$"""{ "event_handlers": ["user:mail={{Url}}/all"] }""");
        agent.Run("reload");

        Assert.Contains("2 failed (cannot connect", agent.Cli("event", "-retry-failed", "mail").Output, StringComparison.Ordinal);
        StartPython(_address, "later");

        Assert.Equal("web1: 2 of 2 events succeeded\n", agent.Run("event", "-retry-failed", "mail"));
        Assert.Equal(["a", "b"], AwaitRecorded("later", 2).Select(static line => Field(line, 3)));
    }

    [Theory]
    [InlineData("user")]
    [InlineData("one")]
    public void A_restart_during_a_request_loses_nothing(string kind)
    {
        SerfProcess application = StartPython(_address);
        Agent agent = Start("web1", $"-event-handler={kind}:mail={Url}/hold");
        agent.Run("event", "-coalesce=false", "mail", "a");
        AwaitRecorded("posts", 1);

        application.Send(Signal.Kill);
        agent.Process.WaitForOutput("cannot connect");
        Write("release", "");
        StartPython(_address);

        string[] posts = AwaitRecorded("posts", 2);
        Assert.Equal(posts[0], posts[1]);
        Assert.Contains("got b", agent.Run("event", "-wait", "mail", "b"), StringComparison.Ordinal);
    }

    [Fact]
    public void Jobs_go_to_the_workers_whose_application_listens_and_run_in_parallel()
    {
        string other = NextAddress();
        Agent down = Start("web1", $"-event-handler=one:mail=http://{other}:{Port}/mail");
        Array.ForEach(["a", "b", "c"], job => down.Run("event", "mail", job));
        AwaitText("handler restarts", () => down.Run("queue"));

        StartPython(_address);
        Agent up = Start("web2", $"-join={down.Gossip}", $"-event-handler=one:mail,concurrency:3={Url}/hold");

        Assert.Equal(["a", "b", "c"], AwaitRecorded("posts", 3).Select(static line => Field(line, 3)).Order());
        StartPython(other, "later");
        Assert.Contains("got d", up.Run("event", "-wait", "mail", "d"), StringComparison.Ordinal);
        Assert.Equal("d", Field(Assert.Single(Recorded("later")), 3));
        Write("release", "");
    }

    [Fact]
    public void The_secret_follows_a_reload_and_shows_nowhere()
    {
        StartPython(_address);
        string address = NextAddress();
        string handler = $"-event-handler=user:a,auth-file:{Write("token", "sesame-1\n")}={Url}/broken";
        Agent agent = Keep(new Agent(Binaries.Ours, "web1", address, [handler, "-log-level=debug", HttpPort.Flag(address)])).Started();
        using HttpPort http = new(address);

        string shown = agent.Cli("event", "-wait", "a").Output;
        Write("token", "sesame-2\n");
        agent.Run("reload");
        shown += agent.Cli("event", "-follow", "a").Output + agent.Run("handlers") + agent.Cli("history").Output;
        shown += http.Get("/metrics").Body + agent.Process.Output + CliResult.Of(Binaries.Ours, "agent", "-check", handler).Output;

        Assert.Equal(["Bearer sesame-1", "Bearer sesame-2"], Recorded("posts").Select(static line => Field(line, 2)));
        Assert.Contains("HTTP status 500", shown, StringComparison.Ordinal);
        Assert.Contains("Authorization: Bearer ***", shown, StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", shown, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("user=https://127.0.0.1/a", "Use a script that calls curl")]
    [InlineData("user=http://anna:sesame@127.0.0.1/a", "auth-file:PATH")]
    [InlineData("user,auth-file:/no/token=http://127.0.0.1/a", "/no/token")]
    public void The_agent_refuses_what_it_cannot_use(string handler, string advice)
    {
        File.WriteAllText(PathOf("a.json"), $$"""{ "event_handlers": ["{{handler}}"] }""");

        CliResult result = CliResult.Of(Binaries.Ours, "agent", "-check", "-config-file=" + PathOf("a.json"));

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(advice, result.Output + result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", result.Output + result.Error, StringComparison.Ordinal);
    }
}
