using System;
using System.Linq;
using System.Threading.Tasks;
using Serf.Agent.Runs;
using Serf.Agent.Store;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Tests.Handlers;
using Xunit;

namespace Serf.Tests.Agent;

public sealed class RunBookTests
{
    [Fact]
    public void After_hundreds_of_failed_runs_the_last_result_of_each_handler_counts()
    {
        using HandlerBed bed = new();
        RunBook book = BookOf(bed);
        HandlerInvocation run = HandlerBed.User("deploy");
        UserEvent happened = (UserEvent)run.Event;
        book.Delivered(happened, runCount: 2);
        End(book, run, "quick", new RunOutcome(null), isOver: true);
        for (int attempt = 1; attempt <= 2 * Limits.RunResultCountMax; attempt++)
        {
            End(book, run with { Attempt = attempt }, "stubborn", new RunOutcome("exit status 1"), isOver: false);
        }

        Assert.Equal(RunState.Waiting, Report(book, happened).State);
        End(book, run, "stubborn", new RunOutcome(null), isOver: true);
        EventReport report = Report(book, happened);
        Assert.Equal((RunState.Ended, true), (report.State, report.IsSuccess));
        Assert.Equal("quick", report.Results[0].Command);
        Assert.Equal(Limits.RunResultCountMax, report.Results.Count);
    }

    [Fact]
    public void An_event_with_more_runs_than_kept_results_ends()
    {
        using HandlerBed bed = new();
        RunBook book = BookOf(bed);
        HandlerInvocation run = HandlerBed.User("deploy");
        int count = Limits.RunResultCountMax + 1;
        book.Delivered((UserEvent)run.Event, count);
        foreach (int number in Enumerable.Range(0, count))
        {
            End(book, run, $"handler {number}", new RunOutcome(null), isOver: true);
        }

        Assert.Equal(RunState.Ended, Report(book, (UserEvent)run.Event).State);
    }

    [Fact]
    public void A_run_in_progress_is_not_forgotten_however_many_events_follow()
    {
        using HandlerBed bed = new();
        RunBook book = BookOf(bed);
        HandlerInvocation run = HandlerBed.User("deploy");
        UserEvent happened = (UserEvent)run.Event;
        book.Delivered(happened, runCount: 2);
        End(book, run, "quick", new RunOutcome(null), isOver: true);
        PassOthers(book, 3 * Limits.HistoryCountMax);
        Assert.Equal(RunState.Waiting, Report(book, happened).State);

        End(book, run, "slow", new RunOutcome("exit status 3"), isOver: true);
        EventReport report = Report(book, happened);
        Assert.Equal((RunState.Ended, false), (report.State, report.IsSuccess));
        Assert.Equal(["quick", "slow"], report.Results.Select(result => result.Command));
    }

    [Fact]
    public void Results_that_somebody_waits_for_are_not_forgotten_and_others_are()
    {
        using HandlerBed bed = new();
        RunBook book = BookOf(bed);
        HandlerInvocation[] runs = [HandlerBed.User("deploy"), HandlerBed.User("backup")];
        foreach (HandlerInvocation run in runs)
        {
            book.Delivered((UserEvent)run.Event, runCount: 1);
        }

        Assert.Equal(RunState.Waiting, Report(book, (UserEvent)runs[0].Event).State);
        foreach (HandlerInvocation run in runs)
        {
            End(book, run, "script", new RunOutcome(null), isOver: true);
        }

        bed.Configure("true");
        PassOthers(book, 3 * Limits.HistoryCountMax);
        Assert.Equal(RunState.Ended, Report(book, (UserEvent)runs[0].Event).State);
        Assert.Equal(RunState.Unknown, Report(book, (UserEvent)runs[1].Event).State);
    }

    [Fact]
    public void An_event_that_finds_no_room_is_never_a_success()
    {
        using HandlerBed bed = new();
        bed.Configure("true");
        RunBook book = BookOf(bed);
        HandlerInvocation first = HandlerBed.User("first");
        book.Delivered((UserEvent)first.Event, runCount: 1);
        for (int number = 1; number < Limits.RunEventCountMax; number++)
        {
            book.Delivered((UserEvent)HandlerBed.User($"waiting {number}").Event, runCount: 1);
        }

        HandlerInvocation late = HandlerBed.User("deploy");
        UserEvent happened = (UserEvent)late.Event;
        book.Delivered(happened, runCount: 2);
        Assert.Equal(RunState.Unknown, Report(book, happened).State);

        // There is room again when one of its two handlers ends.
        End(book, first, "script", new RunOutcome(null), isOver: true);
        PassOthers(book, 2 * Limits.HistoryCountMax);
        End(book, late, "quick", new RunOutcome(null), isOver: true);
        Assert.False(Report(book, happened).IsFinal);
    }

    [Fact]
    public void A_request_to_run_a_failed_handler_again_has_no_effect_twice()
    {
        using HandlerBed bed = new();
        bed.Configure("user:deploy=false");
        RunBook book = BookOf(bed);
        HandlerInvocation run = HandlerBed.User("deploy");
        UserEvent happened = (UserEvent)run.Event;
        RunOutcome failure = new("exit status 1");
        book.Delivered(happened, runCount: 2);
        End(book, run, "false", failure, isOver: true);
        End(book, run, "removed", failure, isOver: true);
        Assert.Equal(RunState.Ended, Report(book, happened).State);
        Assert.Equal(RunState.Waiting, Report(book, happened, retry: 7).State);
        Assert.Equal(RunState.Waiting, Report(book, happened, retry: 7).State);
        bed.Observer.WaitForEnds(1);

        End(book, run with { Attempt = 2, IsRepeat = true }, "false", failure, isOver: true);
        Assert.Equal(RunState.Ended, Report(book, happened, retry: 7).State);
    }

    private static RunBook BookOf(HandlerBed bed) => new(
        bed.Runner,
        new RecentEvents(),
        happened => HandlerBed.Invocation(happened),
        work => work(),
        new SignatureGate((_, _, _) => false, new UsedSignatures([], null, 0), null),
        new JobReports(new LonelyNode(NodeAddress.FromIPv4(0x7F000001, 7946)).Node));

    private static void End(RunBook book, HandlerInvocation run, string command, RunOutcome outcome, bool isOver) =>
        book.Ended(run, RunBook.ResultOf(run, command, outcome, isOver));

    private static void PassOthers(RunBook book, int count)
    {
        for (int number = 0; number < count; number++)
        {
            HandlerInvocation other = HandlerBed.User($"other {number}");
            book.Delivered((UserEvent)other.Event, runCount: 1);
            End(book, other, "script", new RunOutcome(null), isOver: true);
        }
    }

    private static EventReport Report(RunBook book, UserEvent happened, ulong retry = 0)
    {
        TaskCompletionSource<EventReport> report = new();
        book.Find(happened.Id, new RetryOrder(retry), report.SetResult);
        Assert.True(report.Task.Wait(TimeSpan.FromSeconds(60)), "No answer");
        return report.Task.Result;
    }
}
