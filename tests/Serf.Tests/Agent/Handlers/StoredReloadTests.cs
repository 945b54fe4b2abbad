using System;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>Reloads while events from an event store flow.</summary>
public sealed class StoredReloadTests : StoredHandlerFixture
{
    [Fact]
    [Trait("Category", "Long")]
    public void Reloads_with_edited_commands_do_not_stop_handlers_that_save_their_progress()
    {
        string[] Handlers(int version) =>
            [.. Enumerable.Range(0, 10).Select(number => $"user=true # {number} version {version}")];
        Configure(Handlers(0));
        int count = 0;
        bool isOver = false;
        Task saving = OnThreadOfItsOwn(() =>
        {
            while (!Volatile.Read(ref isOver))
            {
                Runner.Do(static scheduler => scheduler.Table.SaveCheckpoints());
                _ = Runner.Ask();
            }
        });
        Task reloading = OnThreadOfItsOwn(() =>
        {
            for (int version = 1; version <= 300; version++)
            {
                Send(1);
                Configure(Handlers(version));
                Volatile.Write(ref count, version);
            }
        });

        // The limit is for one reload: how long all of them take is the disk's matter.
        int seen = -1;
        while (!HasEnded(reloading))
        {
            int present = Volatile.Read(ref count);
            Assert.True(present > seen, $"Reload {present + 1} hangs");
            seen = present;
        }

        Volatile.Write(ref isOver, true);
        Assert.True(HasEnded(saving), "A handler hangs");
        Until(() => Runner.Ask().All(one => one is { Waiting: 0, IsRunning: false }), "all events are handled");
        Assert.Equal(10, Runner.Ask().Count(one => one.Position == 300));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_change_that_is_taken_back_at_a_later_restart_repeats_nothing(bool isFilterChanged)
    {
        string first = $"user:item={Record("first")}";
        string changed = isFilterChanged ? $"user:item,user:more={Record("first")}" : $"user:item={Record("second")}";
        Configure(first);
        Send(1);
        Await(1);
        foreach (string next in new[] { changed, changed, changed, first, first })
        {
            Restart(next);
            Send(2);
            Until(() => Runner.Ask().All(one => one is { Waiting: 0, IsRunning: false }), "all events are handled");
        }

        Assert.Equal(Enumerable.Range(0, 11).Select(number => $"{number} 1"), Lines().Select(line => line.Split(' ', 2)[1]));
        Assert.DoesNotContain(Observer.Lines, line => line.Contains("missing", StringComparison.Ordinal));
    }

    [Fact]
    public void The_log_names_events_that_wait_for_a_handler_that_is_gone()
    {
        Configure("user:item=sleep 0.2");
        Send(4);
        Configure("user:other=true");
        Assert.Contains(Runner.Ask(), one => one.Command == "true");
        Assert.Contains(Observer.Lines, line => line.Contains("is no longer configured", StringComparison.Ordinal));
    }

    private static bool HasEnded(Task task) => task.Wait(TimeSpan.FromSeconds(60));

    private static Task OnThreadOfItsOwn(Action work) => Task.Factory.StartNew(
        work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
