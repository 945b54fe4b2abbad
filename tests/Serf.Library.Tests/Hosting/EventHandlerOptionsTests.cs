using System;
using System.Linq;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Hosting;

public sealed class EventHandlerOptionsTests
{
    [Theory]
    [InlineData("", 0, 1)]
    [InlineData("a #2", 0, 1)]
    [InlineData("a/b", 0, 1)]
    [InlineData("a\n", 0, 1)]
    [InlineData("a", -1, 1)]
    [InlineData("a", 10_001, 1)]
    [InlineData("a", 0, 0)]
    [InlineData("a", 0, 31)]
    public void Invalid_ones_are_refused(string name, int retries, int days)
    {
        SerfBuilder serf = new ServiceCollection().AddSerf(static _ => { });
        EventHandlerOptions options = new() { Name = name, Retries = retries, Timeout = TimeSpan.FromDays(days) };

        Assert.ThrowsAny<ArgumentException>(() => serf.AddEventHandler<Handler>("x", options));
    }

    [Fact(Timeout = 120_000)]
    public async Task They_apply_on_an_embedded_node()
    {
        Handler handler = new();
        EventHandlerOptions options = new() { Retries = 1, Timeout = TimeSpan.FromMilliseconds(100) };
        await using TestHost host = await TestHost.StartAsync(
            "a", serf => serf.AddEventHandler<Handler>("x", options).Services.AddSingleton(handler));

        foreach (string text in (string[])["throw", "hold", "next"])
        {
            await host.Cluster.PublishAsync("x", text);
        }

        await TestHost.UntilAsync(() => handler.Texts.Contains("next"), "the last event");
        Assert.Equal(["throw", "throw", "hold", "hold", "next"], handler.Texts.Take(5));
    }
}
