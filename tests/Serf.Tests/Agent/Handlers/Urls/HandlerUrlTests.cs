using System;
using Serf.Agent.Handlers.Urls;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Handlers.Urls;

public sealed class HandlerUrlTests
{
    [Theory]
    [InlineData("http://127.0.0.1:8080/purge?a=b", "127.0.0.1:8080", "127.0.0.1", 8080, "/purge?a=b", null)]
    [InlineData(" HTTP://app\n", "app", "app", 80, "/", null)]
    [InlineData("http://[::1]:81?to=a@b", "[::1]:81", "::1", 81, "/?to=a@b", null)]
    [InlineData("http://unix:81/a", "unix:81", "unix", 81, "/a", null)]
    [InlineData("http://unix:/run/app.sock:/a:b", "localhost", "", 0, "/a:b", "/run/app.sock")]
    [InlineData("http://unix:/run/app.sock", "localhost", "", 0, "/", "/run/app.sock")]
    public void A_URL_is_a_persistent_handler(string text, string authority, string host, int port, string target, string? file)
    {
        HandlerRule rule = Assert.Single(HandlerRule.Parse("user:a=" + text));
        HandlerUrl url = HandlerUrl.Parse(rule.Command);

        Assert.True(rule is { IsUrl: true, IsWorker: true });
        Assert.Equal((authority, host, port, target, file), (url.Authority, url.Host, (int)url.Port, url.Target, url.File?.Path));
    }

    [Theory]
    [InlineData("user=https://app/", "Use a script")]
    [InlineData("user=unix:///run/app.sock", "http://unix:/run/app.sock:/PATH")]
    [InlineData("user=http://unix:/run/app.sock:purge", "needs a /")]
    [InlineData("user=http://anna:sesame@app/", "auth-file:PATH")]
    [InlineData("user=http://app/a\r\nEvil: 1", "Percent-encode")]
    [InlineData("user=http://app/#a", "Percent-encode")]
    [InlineData("user=http://app/$SERF_USER_EVENT", "variables")]
    [InlineData("user=http:///a", "needs a host")]
    [InlineData("user=http://app:0/", "needs a host")]
    [InlineData("user=http://app:65536/", "needs a host")]
    [InlineData("user=http://::1/", "needs a host")]
    [InlineData("user,fatal:65=http://app/", "an HTTP status")]
    [InlineData("user,prefetch:2=http://app/", "one event in each request")]
    [InlineData("user,auth-file:=http://app/", "a path")]
    [InlineData("user,fatal:422=curl http://app/", "an exit code")]
    [InlineData("user,auth-file:token=curl http://app/", "a handler that is a URL")]
    public void A_mistake_is_refused_with_the_way(string handler, string advice)
    {
        string message = Assert.Throws<SerfException>(() => HandlerUrl.Parse(HandlerRule.Parse(handler)[0].Command)).Message;

        Assert.Contains(advice, message, StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", message, StringComparison.Ordinal);
    }
}
