using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.Threading.Tasks;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Hosting;

/// <summary>A host with an embedded node on a free port, unless the settings name an agent. It records its log.</summary>
internal sealed class TestHost : IAsyncDisposable, ILoggerProvider, ILogger
{
    public TestHost(string name, Action<SerfBuilder>? add = null, params string[] settings)
    {
        HostApplicationBuilder builder =
            Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "test" });
        builder.Configuration.AddCommandLine(
            [$"Serf:Name={name}", "Serf:Bind=127.0.0.1:0", .. settings.Select(setting => $"Serf:{setting}")]);
        builder.Logging.AddProvider(this);
        SerfBuilder serf = builder.Services.AddSerf(builder.Configuration.GetSection("Serf"));
        builder.Services.AddHealthChecks().AddSerf(aliveMin: 2);
        add?.Invoke(serf);
        Host = builder.Build();
    }

    public IHost Host { get; }

    public ConcurrentQueue<(LogLevel Level, string Text, Exception? Error)> Lines { get; } = [];

    public ISerfCluster Cluster => Get<ISerfCluster>();

    public string Address => Cluster.Members[Cluster.Name].Address.ToString();

    public IReadOnlyDictionary<string, string> Tags => Cluster.Members[Cluster.Name].Tags;

    public static async Task<TestHost> StartAsync(string name, Action<SerfBuilder>? add = null, params string[] settings)
    {
        TestHost host = new(name, add, settings);
        await host.Host.StartAsync();
        return host;
    }

    public static Task UntilAsync(Func<bool> condition, string what) =>
        UntilAsync(() => Task.FromResult(condition()), what);

    public static async Task UntilAsync(Func<Task<bool>> condition, string what)
    {
        for (Stopwatch watch = Stopwatch.StartNew(); !await condition(); await Task.Delay(25))
        {
            Assert.True(watch.Elapsed < TimeSpan.FromSeconds(90), "Waited in vain for " + what);
        }
    }

    public T Get<T>()
        where T : notnull => Host.Services.GetRequiredService<T>();

    public async Task<HealthStatus> HealthAsync() => (await Get<HealthCheckService>().CheckHealthAsync()).Status;

    public async ValueTask DisposeAsync()
    {
        await Host.StopAsync();
        await ((IAsyncDisposable)Host).DisposeAsync();
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    void IDisposable.Dispose()
    {
    }

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        Lines.Enqueue((logLevel, formatter(state, exception), exception));
}
