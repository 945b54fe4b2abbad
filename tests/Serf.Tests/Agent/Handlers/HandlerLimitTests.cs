using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>How long runs may take, and how many there may be.</summary>
public sealed class HandlerLimitTests
{
    private const string Output = "Debug agent: Event 'user' script output: ";

    private static readonly TimeSpan _short = TimeSpan.FromSeconds(0.3);

    // How far a shell comes within a limit is up to the machine: one that has not come far enough gets the next.
    private static readonly (string Text, TimeSpan Time)[] _limits =
    [
        ("300ms", TimeSpan.FromSeconds(0.3)), ("3s", TimeSpan.FromSeconds(3)), ("30s", TimeSpan.FromSeconds(30)),
    ];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_run_past_its_limit_is_ended_and_the_queue_goes_on(bool watchesByDescriptor)
    {
        const string Command = "read what; echo $what; [ $what = stay ] && exec sleep 1000; echo end";
        (string limit, IReadOnlyList<string> lines) = WithEnoughTime(
            time =>
            {
                using HandlerFixture bed = new(watchesByDescriptor: watchesByDescriptor);
                bed.Runner.SetLimits(time);
                bed.Configure("user=" + Command);
                bed.Runner.Invoke(HandlerFixture.User("e", "stay"));
                bed.Runner.Invoke(HandlerFixture.User("e", "go"));
                bed.Observer.WaitForEnds(2);
                return bed.Drain();
            },
            "stay\n",
            "go\nend\n");

        Assert.Equal(
            [
                $"Warn agent: Script '{Command}' exceeded its timeout of {limit}, terminating it",
                Output + "stay\n",
                $"Err agent: Error invoking script '{Command}': not finished within {limit}",
                Output + "go\nend\n",
            ],
            lines);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void One_that_does_not_obey_is_killed_with_all_that_it_started(bool watchesByDescriptor)
    {
        const string Command = "trap '' TERM; echo held; sleep 1000 & sleep 1000; sleep 1000";
        (string limit, IReadOnlyList<string> lines) = WithEnoughTime(
            time =>
            {
                using HandlerFixture bed = new(watchesByDescriptor: watchesByDescriptor, graceMilliseconds: 300);
                return RunOne(bed, time, Command);
            },
            "held\n");

        Assert.Equal(
            [
                $"Warn agent: Script '{Command}' exceeded its timeout of {limit}, terminating it",
                $"Warn agent: Script '{Command}' is still running 300ms after SIGTERM, killing it",
                Output + "held\n",
                $"Err agent: Error invoking script '{Command}': not finished within {limit}",
            ],
            lines);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "Long")]
    public void A_child_that_does_not_obey_is_killed_although_it_has_closed_the_output(bool watchesByDescriptor)
    {
        const string Command = "(trap '' TERM; echo held; exec sleep 1000 >/dev/null 2>&1) & wait";
        (_, IReadOnlyList<string> lines) = WithEnoughTime(
            time =>
            {
                using HandlerFixture bed = new(watchesByDescriptor: watchesByDescriptor, graceMilliseconds: 300);
                return RunOne(bed, time, Command);
            },
            "held\n");

        Assert.Contains($"Warn agent: Script '{Command}' is still running 300ms after SIGTERM, killing it", lines);
    }

    [Fact]
    public void A_stopped_run_is_ended_too()
    {
        using HandlerFixture bed = new(graceMilliseconds: 3_600_000);
        bed.Runner.SetLimits(_short);

        IReadOnlyList<string> lines = bed.RunOne("user=kill -STOP $$", HandlerFixture.User("e"));

        Assert.Equal("Err agent: Error invoking script 'kill -STOP $$': not finished within 300ms", lines[^1]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_child_that_holds_the_output_after_the_handlers_end_is_ended_at_the_limit(
        bool watchesByDescriptor)
    {
        (string limit, IReadOnlyList<string> lines) = WithEnoughTime(
            time =>
            {
                using HandlerFixture bed = new(watchesByDescriptor: watchesByDescriptor);
                return RunOne(bed, time, "sleep 1000 & echo done");
            },
            "done\n");

        Assert.Equal(
            [
                $"Warn agent: Script 'sleep 1000 & echo done' exceeded its timeout of {limit}, terminating it",
                Output + "done\n",
                $"Err agent: Error invoking script 'sleep 1000 & echo done': not finished within {limit}",
            ],
            lines);
    }

    [Fact]
    public void What_holds_the_output_in_a_session_of_its_own_lives_and_is_waited_for_no_longer()
    {
        (string limit, IReadOnlyList<string> lines) = WithEnoughTime(
            time =>
            {
                using HandlerFixture bed = new(graceMilliseconds: 300);
                bed.MakeFifo("let-go");

                // It ends when the test reads from it.
                IReadOnlyList<string> lines = RunOne(
                    bed, time, "setsid sh -c 'echo apart; echo lives > @/let-go' & sleep 1000");
                if (lines.Contains(Output + "apart\n"))
                {
                    Assert.Equal("lives\n", bed.ReadFifo("let-go"));
                }

                return lines;
            },
            "apart\n");

        Assert.Contains(Output + "apart\n", lines);
        Assert.EndsWith($": not finished within {limit}", lines[^1]);
    }

    [Fact]
    public void Detached_work_of_a_handler_that_ended_in_time_goes_on()
    {
        using HandlerFixture bed = new();
        bed.Runner.SetLimits(TimeSpan.FromSeconds(10));
        bed.MakeFifo("detached");

        IReadOnlyList<string> lines = bed.RunOne(
            "user=(echo lives > @/detached) >/dev/null 2>&1 & echo done", HandlerFixture.User("e"));

        Assert.Equal([Output + "done\n"], lines);
        Assert.Equal("lives\n", bed.ReadFifo("detached"));
    }

    [Fact]
    public void A_query_is_not_answered_by_a_run_that_was_ended()
    {
        using HandlerFixture bed = new();
        bed.Runner.SetLimits(_short);

        bed.RunOne("query=trap 'echo late; exit 0' TERM; sleep 1000 & wait", HandlerFixture.Query("q"));

        Assert.Empty(bed.Observer.Responses);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(10, true)]
    public void Only_with_a_limit_a_handler_has_a_group_of_its_own(int limitSeconds, bool isOwn)
    {
        using HandlerFixture bed = new();
        bed.Runner.SetLimits(TimeSpan.FromSeconds(limitSeconds));

        IReadOnlyList<string> lines = bed.RunOne(
            "user=read -r _ _ _ _ group _ < /proc/$$/stat; echo $group $$", HandlerFixture.User("e"));

        string[] numbers = lines[0][Output.Length..].TrimEnd('\n').Split(' ');
        string ours = File.ReadAllText("/proc/self/stat").Split(") ")[^1].Split(' ')[2];
        Assert.Equal(isOwn ? numbers[1] : ours, numbers[0]);
    }

    [Fact]
    public void No_more_run_at_once_than_configured_and_more_when_that_is_raised()
    {
        using HandlerFixture bed = new();
        bed.Runner.SetLimits(TimeSpan.Zero, 2);
        string[] names = ["a", "b", "c"];
        foreach (string name in names)
        {
            bed.MakeFifo(name);
        }

        bed.Configure([.. names.Select(name => $"user:e=echo {name} runs > @/{name}"), "user:probe=touch @/probed"]);
        bed.Runner.Invoke(HandlerFixture.User("e"));
        bed.Runner.Invoke(HandlerFixture.User("probe"));

        // Two wait for a reader; the third and the probe wait for their turn.
        Assert.False(File.Exists(bed.PathOf("probed")));
        bed.Runner.SetLimits(TimeSpan.Zero, 4);
        bed.Observer.WaitForEnds(1);
        Assert.True(File.Exists(bed.PathOf("probed")));
        foreach (string name in names)
        {
            Assert.Equal($"{name} runs\n", bed.ReadFifo(name));
        }
    }

    [Fact]
    public void One_at_a_time_handlers_take_turns()
    {
        using HandlerFixture bed = new();
        bed.Runner.SetLimits(TimeSpan.Zero, 1);
        bed.MakeFifo("start");
        bed.Configure("user:hold=cat @/start", "user:e=echo a >> @/log", "user:e=echo b >> @/log");

        bed.Runner.Invoke(HandlerFixture.User("hold"));
        for (int count = 0; count < 3; count++)
        {
            bed.Runner.Invoke(HandlerFixture.User("e"));
        }

        bed.WriteFifo("start", "go");
        bed.Observer.WaitForEnds(7);
        Assert.Equal(["a", "b", "a", "b", "a", "b"], File.ReadAllLines(bed.PathOf("log")));
    }

    [Fact]
    public void Draining_is_told_of_when_the_last_event_has_been_given_to_its_handler()
    {
        using HandlerFixture bed = new();
        bed.MakeFifo("hold");
        bed.Configure("user=cat @/hold");
        bed.Runner.Invoke(HandlerFixture.User("e"));
        bed.Runner.Invoke(HandlerFixture.User("e"));

        Assert.True(bed.Runner.BeginDrain(toTheEnd: false));
        bed.WriteFifo("hold", "first");
        bed.Observer.WaitForLine("Info drained");

        Assert.Equal([Output + "first", "Info drained"], bed.Observer.Lines);
        Assert.True(bed.Runner.BeginDrain(toTheEnd: true));
        bed.WriteFifo("hold", "second");
        bed.Observer.WaitFor(lines => lines.Count(line => line == "Info drained") == 2, "the end of all");
        Assert.Contains(Output + "second", bed.Observer.Lines);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void One_that_was_asked_to_end_is_waited_for_by_a_drain_and_others_are_not()
    {
        using HandlerFixture bed = new();
        bed.MakeFifo("hold");
        bed.MakeFifo("other");
        bed.Configure("user:other=cat @/other");
        bed.Runner.Invoke(HandlerFixture.User("other"));
        bed.Runner.BeginDrain(toTheEnd: false);
        bed.Observer.WaitForLine("Info drained");

        bed.Runner.SetLimits(TimeSpan.FromSeconds(2), concurrency: 64);
        string command = "trap 'cat @/hold; exit' TERM; sleep 1000 & wait".Replace("@", bed.Folder);
        bed.Configure("user:e=" + command);
        bed.Runner.Invoke(HandlerFixture.User("e"));
        bed.Observer.WaitForLine($"Warn agent: Script '{command}' exceeded its timeout of 2s, terminating it");
        Assert.True(bed.Runner.BeginDrain(toTheEnd: false));
        bed.WriteFifo("hold", "cleaned");
        bed.Observer.WaitFor(lines => lines.Count(line => line == "Info drained") == 2, "the end of the second");

        Assert.Contains(Output + "cleaned", bed.Observer.Lines);
        bed.WriteFifo("other", "");
    }

    [Fact]
    public void What_the_end_leaves_unhandled_is_counted()
    {
        RecordingObserver observer;
        using (HandlerFixture bed = new())
        {
            observer = bed.Observer;
            bed.MakeFifo("begin");
            bed.MakeFifo("hold");
            bed.Configure("user=echo > @/begin; cat @/hold");
            for (int count = 0; count < 4; count++)
            {
                bed.Runner.Invoke(HandlerFixture.User("e"));
            }

            bed.ReadFifo("begin");
            bed.WriteFifo("hold", "first");
            bed.ReadFifo("begin");
            bed.Runner.Dispose();
            bed.WriteFifo("hold", "second");
        }

        Assert.Equal("Warn agent: Events still unhandled at shutdown: 2", observer.Lines[^1]);
    }

    /// <summary>Does the run with longer and longer limits, until it has printed all that it is to print.</summary>
    private static (string Limit, IReadOnlyList<string> Lines) WithEnoughTime(
        Func<TimeSpan, IReadOnlyList<string>> run, params string[] printed)
    {
        (string Limit, IReadOnlyList<string> Lines) last = default;
        foreach ((string text, TimeSpan time) in _limits)
        {
            last = (text, run(time));

            // A run that should succeed can also exceed a short limit between its last output and its exit.
            int lateCount = last.Lines.Count(
                static line => line.Contains("exceeded its timeout", StringComparison.Ordinal));
            if (lateCount <= 1 && printed.All(output => last.Lines.Contains(Output + output)))
            {
                break;
            }
        }

        return last;
    }

    private static IReadOnlyList<string> RunOne(HandlerFixture bed, TimeSpan limit, string command)
    {
        bed.Runner.SetLimits(limit);
        return bed.RunOne("user=" + command, HandlerFixture.User("e"));
    }
}
