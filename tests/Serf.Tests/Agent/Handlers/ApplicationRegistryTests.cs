using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading.Tasks;
using Serf.Agent.Handlers;
using Serf.Cluster.Handlers;
using Serf.Host;
using Serf.Hosts;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>The life of an application's handler. No run reaches these clients.</summary>
public sealed class ApplicationRegistryTests : StoredHandlerFixture
{
    private ApplicationRegistry _registry;
    private ulong _lastInstance;

    public ApplicationRegistryTests() => _registry = NewRegistry();

    [Fact]
    public void An_absent_application_is_expected_across_a_restart_and_then_only_its_progress_is_kept()
    {
        _registry.Remove(Connect("Shop"));
        Send(2);
        RestartAgent();
        _registry.Advance(MonotonicClock.Now + (ApplicationRegistry.AbsenceMax / 2));
        Until(() => Runner.Ask() is [{ Command: "app Shop", Waiting: 2, Pause: "for its application" }], "two events");

        _registry.Advance(MonotonicClock.Now + ApplicationRegistry.AbsenceMax);
        Assert.Empty(Runner.Ask());
        Send(1);
        RestartAgent();
        Assert.Empty(Runner.Ask());

        Connect("Shop");
        Assert.Equal((0UL, true), ProgressOf("app Shop"));
    }

    [Fact]
    public void Another_application_does_not_inherit_the_progress_of_one_that_is_given_up()
    {
        _registry.Remove(Connect("Shop/Items"));
        Send(2);
        _registry.OnSkipped("app Shop/Items");

        Connect("Blog/Items");

        Assert.Equal((2UL, false), ProgressOf("app Blog/Items"));
    }

    [Fact]
    public void Overlapping_deploys_leave_no_handler_and_no_progress_behind()
    {
        JobClient old = Connect("Shop");
        JobClient next = Connect("Shop");
        Assert.Equal((0UL, true), ProgressOf("app Shop #2"));
        _registry.Stop(old);
        _registry.Remove(old);
        Assert.Equal("app Shop #2", Assert.Single(Runner.Ask()).Command);
        Send(2);

        Connect("Shop");
        _registry.Remove(next);

        Assert.Equal((2UL, true), ProgressOf("app Shop"));
        Assert.Equal(["copy", "handler"], Files());
    }

    [Fact]
    public void After_an_earlier_release_has_run_the_handler_begins_anew_with_a_gap()
    {
        _registry.Remove(Connect("Shop"));
        Send(2);
        Leave();
        string path = Directory.GetFiles(Places, "handler-*").Single();
        File.Move(path, Path.Join(Places, "removed-" + Path.GetFileName(path)["handler-".Length..]));
        _registry = NewRegistry();

        Connect("Shop");

        Assert.Equal((2UL, true), ProgressOf("app Shop"));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void At_the_limit_only_a_handler_that_is_given_up_makes_room()
    {
        _registry.Remove(Connect("Old/Items"));
        for (int number = 1; number < ApplicationRegistry.CountMax; number++)
        {
            Connect($"A{number}/Items");
        }

        Assert.Contains("128", Add(new Client(), "New/Items"), StringComparison.Ordinal);

        _registry.OnSkipped("app Old/Items");
        Connect("New/Items");

        Assert.Equal(ApplicationRegistry.CountMax, Runner.Ask().Count);
        Assert.Equal(2 * ApplicationRegistry.CountMax, Files().Length);
    }

    private ApplicationRegistry NewRegistry()
    {
        ApplicationRegistry? registry = null;
        registry = new(
            Runner, Runner.Loop.Applications, new CheckpointDirectory(Places, Store.End, Observer),
            () => Runner.Configure(registry!.Rules), static () => MonotonicClock.Now, Observer);
        Runner.Configure(registry.Rules);
        return registry;
    }

    private void RestartAgent()
    {
        _ = Runner.Ask();
        Leave();
        _registry = NewRegistry();
    }

    private Client Connect(string name)
    {
        Client client = new();
        Assert.Null(Add(client, name));
        return client;
    }

    private string? Add(Client client, string name) => _registry.Add(
        client, new("user", ByteString.FromText("item")), default, new() { Handler = name, Instance = ++_lastInstance });

    private (ulong First, bool HasGap) ProgressOf(string command)
    {
        TaskCompletionSource<(ulong, bool)> found = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Runner.Do(scheduler =>
        {
            HandlerProgress? progress =
                scheduler.Table.Queues.Find(queue => queue.Command == command)?.Source?.Checkpoint.Progress;
            found.SetResult(progress is null ? (ulong.MaxValue, false) : (progress.First, progress.Gaps.IsOpen));
        });
        Until(() => found.Task.IsCompleted, "the handler thread");
        return found.Task.Result;
    }

    private string[] Files() =>
    [
        .. Directory.GetFiles(Places).Select(static path => Path.GetFileName(path).Split('-')[0])
            .Where(static kind => kind is "handler" or "copy" or "idle" or "removed").Order(StringComparer.Ordinal),
    ];

    private sealed class Client : JobClient
    {
        public override void Begin(int run, HandlerInvocation invocation, IReadOnlyList<HandlerInvocation> next) =>
            throw new NotSupportedException();

        public override void BeginGap() => throw new NotSupportedException();

        public override void Cancel(int run, string reason) => throw new NotSupportedException();

        public override void End() => throw new NotSupportedException();
    }
}
