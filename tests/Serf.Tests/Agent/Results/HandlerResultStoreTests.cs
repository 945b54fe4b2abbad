using System;
using System.Linq;
using System.Threading.Tasks;
using Serf.Agent.Results;
using Serf.Agent.Store;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Tests.Agent.Handlers;
using Xunit;

namespace Serf.Tests.Agent.Results;

public sealed class HandlerResultStoreTests
{
    [Fact]
    public void After_hundreds_of_failed_runs_the_last_result_of_each_handler_counts()
    {
        using HandlerFixture bed = new();
        HandlerResultStore book = BookOf(bed);
        HandlerInvocation run = HandlerFixture.User("deploy");
        UserEvent userEvent = (UserEvent)run.Event;
        book.Delivered(userEvent, runCount: 2);
        End(book, run, "quick", new RunOutcome(null), isOver: true);
        for (int attempt = 1; attempt <= 2 * Limits.RunResultCountMax; attempt++)
        {
            End(book, run with { Attempt = attempt }, "stubborn", new RunOutcome("exit status 1"), isOver: false);
        }

        Assert.Equal(RunState.Waiting, Report(book, userEvent).State);
        End(book, run, "stubborn", new RunOutcome(null), isOver: true);
        EventReport report = Report(book, userEvent);
        Assert.Equal((RunState.Ended, true), (report.State, report.IsSuccess));
        Assert.Equal("quick", report.Results[0].Command);
        Assert.Equal(Limits.RunResultCountMax, report.Results.Count);
    }

    [Fact]
    public void An_event_with_more_runs_than_kept_results_ends()
    {
        using HandlerFixture bed = new();
        HandlerResultStore book = BookOf(bed);
        HandlerInvocation run = HandlerFixture.User("deploy");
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
        using HandlerFixture bed = new();
        HandlerResultStore book = BookOf(bed);
        HandlerInvocation run = HandlerFixture.User("deploy");
        UserEvent userEvent = (UserEvent)run.Event;
        book.Delivered(userEvent, runCount: 2);
        End(book, run, "quick", new RunOutcome(null), isOver: true);
        PassOthers(book, 3 * Limits.HistoryCountMax);
        Assert.Equal(RunState.Waiting, Report(book, userEvent).State);

        End(book, run, "slow", new RunOutcome("exit status 3"), isOver: true);
        EventReport report = Report(book, userEvent);
        Assert.Equal((RunState.Ended, false), (report.State, report.IsSuccess));
        Assert.Equal(["quick", "slow"], report.Results.Select(result => result.Command));
    }

    [Fact]
    public void Results_that_somebody_waits_for_are_not_forgotten_and_others_are()
    {
        using HandlerFixture bed = new();
        HandlerResultStore book = BookOf(bed);
        HandlerInvocation[] runs = [HandlerFixture.User("deploy"), HandlerFixture.User("backup")];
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
        using HandlerFixture bed = new();
        bed.Configure("true");
        HandlerResultStore book = BookOf(bed);
        HandlerInvocation first = HandlerFixture.User("first");
        book.Delivered((UserEvent)first.Event, runCount: 1);
        for (int number = 1; number < HandlerResultStore.EventCountMax; number++)
        {
            book.Delivered((UserEvent)HandlerFixture.User($"waiting {number}").Event, runCount: 1);
        }

        HandlerInvocation late = HandlerFixture.User("deploy");
        UserEvent userEvent = (UserEvent)late.Event;
        book.Delivered(userEvent, runCount: 2);
        Assert.Equal(RunState.Unknown, Report(book, userEvent).State);

        // There is room again when one of its two handlers ends.
        End(book, first, "script", new RunOutcome(null), isOver: true);
        PassOthers(book, 2 * Limits.HistoryCountMax);
        End(book, late, "quick", new RunOutcome(null), isOver: true);
        Assert.False(Report(book, userEvent).IsFinal);
    }

    [Fact]
    public void A_request_to_run_a_failed_handler_again_has_no_effect_twice()
    {
        using HandlerFixture bed = new();
        bed.Configure("user:deploy=false");
        HandlerResultStore book = BookOf(bed);
        HandlerInvocation run = HandlerFixture.User("deploy");
        UserEvent userEvent = (UserEvent)run.Event;
        RunOutcome failure = new("exit status 1");
        book.Delivered(userEvent, runCount: 2);
        End(book, run, "false", failure, isOver: true);
        End(book, run, "removed", failure, isOver: true);
        Assert.Equal(RunState.Ended, Report(book, userEvent).State);
        Assert.Equal(RunState.Waiting, Report(book, userEvent, retry: 7).State);
        Assert.Equal(RunState.Waiting, Report(book, userEvent, retry: 7).State);
        bed.Observer.WaitForEnds(1);

        End(book, run with { Attempt = 2, IsRepeat = true }, "false", failure, isOver: true);
        Assert.Equal(RunState.Ended, Report(book, userEvent, retry: 7).State);
    }

    private static HandlerResultStore BookOf(HandlerFixture bed) => new(
        bed.Runner,
        new RecentEvents(),
        userEvent => HandlerFixture.Invocation(userEvent),
        work => work(),
        new SignatureGate((_, _, _) => false, new UsedSignatures([], null, 0), null),
        new JobReports(new LonelyNode(NodeAddress.FromIPv4(0x7F000001, 7946)).Node));

    private static void End(HandlerResultStore book, HandlerInvocation run, string command, RunOutcome outcome, bool isOver) =>
        book.Ended(run, HandlerResultStore.ResultOf(run, command, outcome, isOver));

    private static void PassOthers(HandlerResultStore book, int count)
    {
        for (int number = 0; number < count; number++)
        {
            HandlerInvocation other = HandlerFixture.User($"other {number}");
            book.Delivered((UserEvent)other.Event, runCount: 1);
            End(book, other, "script", new RunOutcome(null), isOver: true);
        }
    }

    private static EventReport Report(HandlerResultStore book, UserEvent userEvent, ulong retry = 0)
    {
        TaskCompletionSource<EventReport> report = new();
        book.Find(userEvent.Id, new RetryRequest(retry), report.SetResult);
        Assert.True(report.Task.Wait(TimeSpan.FromSeconds(60)), "No answer");
        return report.Task.Result;
    }
}
