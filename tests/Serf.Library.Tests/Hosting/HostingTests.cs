using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics.Metrics;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Serf.Library.Tests.Client;
using Serf.Native;
using Xunit;
using Metric = Serf.Primitives.Diagnostics.Metric;

namespace Serf.Library.Tests.Hosting;

public sealed class HostingTests
{
    [Fact]
    public void The_section_sets_the_options()
    {
        TestHost host = new(
            "a", serf => serf.Services.AddSerf(options => options.Node.Label += "2"),
            "Join:0=x", "join=y, z", "Tags:role=web", "Tags:empty=", "Profile=wan", "RetryInterval=00:00:09", "Label=1",
            "Agent=", "Token=t");

        SerfHostingOptions options = host.Get<IOptions<SerfHostingOptions>>().Value;

        Assert.Equal(["x", "y", "z"], options.Node.Join);
        Assert.Equal(new Dictionary<string, string> { ["role"] = "web", ["empty"] = "" }, options.Node.Tags);
        Assert.Equal(
            ("a", NetworkProfile.Wan, TimeSpan.FromSeconds(9), "12", "t", 9216),
            (options.Node.Name, options.Node.Profile, options.Node.RetryInterval, options.Node.Label, options.Token,
                options.Node.EventSizeLimit));
        Assert.Null(options.Node.GivenEventSizeLimit);
    }

    [Theory]
    [InlineData("EncryptonKey=x", "EncryptonKey")]
    [InlineData("EventSizeLimit=many", "EventSizeLimit")]
    [InlineData("Tags=role", "Tags")]
    [InlineData("WithdrawalDelay=4", "00:00:04")]
    [InlineData("JoinTimeout=2", "00:00:04")]
    [InlineData("JoinTimeout=15s", "00:00:04")]
    [InlineData("Lifetime=ShortLived", "Unspecified, Lasting, Ephemeral")]
    [InlineData("Profile=fast", "Lan, Wan, Local")]
    [InlineData("Join=AAECAwQFBgcICQoLDA0ODw==", "The join address (not shown: it may be a secret) is")]
    [InlineData("Join=[\"AAECAwQFBgcICQoLDA0ODw==\"]", "The join address (not shown: it may be a secret) is")]
    [InlineData("Join=http://127.0.0.1", "'http://127.0.0.1'")]
    [InlineData("EncryptionKey=short", "EncryptionKey")]
    public async Task A_wrong_setting_stops_the_start(string setting, string named)
    {
        await using TestHost host = new("a", null, setting);

        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => host.Host.StartAsync());

        Assert.Contains(named, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Join=", true)]
    [InlineData("Join=,", true)]
    [InlineData("Label=", false)]
    public async Task An_empty_join_is_a_warning(string setting, bool warns)
    {
        await using TestHost host = await TestHost.StartAsync("a", null, setting);

        Assert.Equal(warns, host.Lines.Any(static line =>
            line.Level == LogLevel.Warning && line.Text.Contains("Join is empty", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Settings_that_an_agent_does_not_take_are_a_warning()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await agent.StartAsync();

        await using TestHost host = await TestHost.StartAsync(
            "a", null, "Agent=" + agent.RpcAddress, "Tags:role=web", "Join=" + agent.GossipAddress);

        Assert.Contains(host.Lines, static line => line.Level == LogLevel.Warning
            && line.Text.Contains("Ignoring Name, Tags, Join, because Agent", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Each_event_gets_a_scope_and_a_failure_is_logged()
    {
        ConcurrentQueue<string> seen = [];
        await using TestHost host = new("a", serf => serf.AddEventHandler<Recorder>("x").Services.AddSingleton(seen));
        ValueTask beforeTheStart = host.Cluster.PublishAsync("x", "early");
        await host.Host.StartAsync();
        await beforeTheStart;
        await host.Cluster.PublishAsync("other", "no");
        await host.Cluster.PublishAsync("x", "throw");
        await host.Cluster.PublishAsync("x", "wait");

        await TestHost.UntilAsync(() => seen.Contains("wait"), "the last event");
        await TestHost.UntilAsync(() => host.Lines.Any(line => line.Error is FormatException), "the failure");
        await host.Host.StopAsync(new CancellationToken(canceled: true));

        Assert.Equal(["early", "disposed", "throw", "disposed", "wait", "disposed"], seen);
        Assert.True(host.Lines.First(line => line.Error is FormatException).Level >= LogLevel.Warning);
    }

    [Fact]
    public async Task Health_follows_the_members_and_the_node()
    {
        await using TestHost a = await TestHost.StartAsync("a");
        Assert.Equal(HealthStatus.Degraded, await a.HealthAsync());

        await using TestHost b = await TestHost.StartAsync("b", null, $"Join={a.Address}");
        await TestHost.UntilAsync(async () => await a.HealthAsync() == HealthStatus.Healthy, "two members");
        await b.Host.StopAsync();

        Assert.Equal(HealthStatus.Unhealthy, await b.HealthAsync());
        await TestHost.UntilAsync(() => a.Cluster.Members["b"].State == MemberState.Left, "the leave");
        Assert.Equal(HealthStatus.Degraded, await a.HealthAsync());
    }

    [Fact]
    public async Task The_meter_counts_events_without_their_names()
    {
        await using TestHost host = new("a");
        ConcurrentDictionary<string, double> sums = [];
        ConcurrentDictionary<string, string?> units = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == "Serf.Native" && instrument.Meter.Scope == host.Get<IMeterFactory>())
            {
                units[instrument.Name] = instrument.Unit;
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>(
            (instrument, value, _, _) => sums.AddOrUpdate(instrument.Name, value, (_, sum) => sum + value));
        listener.SetMeasurementEventCallback<int>(
            (instrument, value, tags, _) => sums[$"{instrument.Name} {tags[0].Value}"] = value);
        listener.Start();
        await host.Host.StartAsync();

        await host.Cluster.PublishAsync("chosen", "1");
        await host.Cluster.PublishAsync("chosen", "2");
        await TestHost.UntilAsync(() => sums.GetValueOrDefault("serf.events") == 2, "the count of events");
        listener.RecordObservableInstruments();

        Assert.Equal((1, 0), (sums["serf.members alive"], sums["serf.members failed"]));
        Assert.Equal("{event}", units["serf.events"]);
        Assert.DoesNotContain(sums.Keys, name => name.Contains("chosen", StringComparison.Ordinal));
    }

    [Fact]
    public void Every_metric_of_a_node_has_a_unit_and_a_description() => Assert.All(
        Metric.All.Where(metric => metric.Key.Split('.') is [not ("runtime" or "agent"), .., not ""]),
        metric => Assert.True(MetricTexts.Of(metric) is ({ Length: > 0 }, { Length: > 0 }), metric.Key));

    private sealed class Recorder(ConcurrentQueue<string> seen) : IClusterEventHandler, IDisposable
    {
        public async ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel)
        {
            seen.Enqueue(received.Text);
            await Task.Delay(received.Text switch { "throw" => throw new FormatException(), "wait" => -1, _ => 0 }, cancel);
        }

        public void Dispose() => seen.Enqueue("disposed");
    }
}
