using System;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Configuration;

public sealed class BackoffOptionTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("serf-backoff-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("'event_handlers': ['one:hooks,backoff:10s-6h=x']")]
    [InlineData("'event_workers': ['one:hooks,backoff:10s-6h=x', 'one:mail,retries:3=x']")]
    [InlineData("'event_handlers': ['one:hooks,retries:0,backoff:10s-6h=x'], 'handler_retries': 3")]
    public void It_is_refused_without_retries(string settings)
    {
        SerfException error = Assert.Throws<SerfException>(() => Load(settings));

        Assert.Contains("'one:hooks' has backoff but no retries", error.Message, StringComparison.Ordinal);
        Assert.Contains("one:hooks,retries:20,backoff:10s-6h", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'event_handlers': ['one:hooks,retries:1,backoff:10s-6h=x']")]
    [InlineData("'event_handlers': ['one:hooks,backoff:10s-6h=x'], 'handler_retries': 3")]
    [InlineData("'event_handlers': ['one:hooks,backoff:10s-6h=x', 'one:hooks,retries:1=x']")]
    public void The_retries_may_be_those_of_the_handler_or_of_the_agent(string settings) =>
        Assert.NotNull(Load(settings).EventHandlers[0].Options.Backoff);

    private AgentOptions Load(string settings)
    {
        File.WriteAllText(Path.Combine(_folder, "a.json"), "{" + settings.Replace('\'', '"') + "}");
        AgentConfig flags = new();
        flags.Add(Settings.EventStore, "events");
        return AgentOptions.Load(new AgentArguments(flags, [_folder]), AgentMachine.Local);
    }
}
