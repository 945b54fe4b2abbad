using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Fixtures;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Results;

public sealed class HandlerResultStoreTests : ILocalHandlers, IHostClock, IStoredResults
{
    private const string Failure = "exit status 1";

    private readonly List<string> _repeated = [];
    private readonly List<HandlerResult> _stored = [];
    private readonly List<string> _commands = [];
    private HandlerResultStore _store;
    private UserEvent? _storedEvent;
    private ulong _time;
    private int _handlerCount = 1;
    private Action? _duringSearch;

    public HandlerResultStoreTests() =>
        _store = new(new ClusterWorld(seed: 1).Add("n0", ClusterWorld.Plain).Serf, this, this, stored: null, gate: null);

    bool ILocalHandlers.IsEmpty => false;

    Instant IHostClock.Now => Now;

    long IHostClock.WallTime => 1;

    private Instant Now { get; set; }

    [Fact]
    public void After_hundreds_of_failed_runs_the_last_result_of_each_handler_counts()
    {
        UserEvent deploy = Deliver("deploy", runCount: 2);
        End(deploy, "quick");
        for (int attempt = 1; attempt <= 2 * Limits.RunResultCountMax; attempt++)
        {
            End(deploy, "stubborn", Failure, isOver: false);
        }

        Assert.Equal(RunState.Waiting, Report(deploy).State);
        End(deploy, "stubborn");
        EventReport report = Report(deploy);
        Assert.Equal((RunState.Ended, true), (report.State, report.IsSuccess));
        Assert.Equal("quick", report.Results[0].Command);
        Assert.Equal(Limits.RunResultCountMax, report.Results.Count);
    }

    [Fact]
    public void An_event_with_more_runs_than_kept_results_ends()
    {
        int count = Limits.RunResultCountMax + 1;
        UserEvent deploy = Deliver("deploy", count);
        foreach (int number in Enumerable.Range(0, count))
        {
            End(deploy, $"handler {number}");
        }

        Assert.Equal(RunState.Ended, Report(deploy).State);
    }

    [Fact]
    public void A_run_in_progress_is_not_forgotten_however_many_events_follow()
    {
        UserEvent deploy = Deliver("deploy", runCount: 2);
        End(deploy, "quick");
        PassOthers(3 * Limits.HistoryCountMax);
        Assert.Equal(RunState.Waiting, Report(deploy).State);

        End(deploy, "slow", Failure);
        EventReport report = Report(deploy);
        Assert.Equal((RunState.Ended, false), (report.State, report.IsSuccess));
        Assert.Equal(["quick", "slow"], report.Results.Select(result => result.Command));
    }

    [Fact]
    public void Results_are_kept_while_somebody_waits_for_them_and_no_longer()
    {
        (UserEvent deploy, UserEvent backup) = (Deliver("deploy", runCount: 1), Deliver("backup", runCount: 1));
        Assert.False(_store.IsAsked);
        Assert.Equal(RunState.Waiting, Report(deploy).State);
        End(deploy, "script");
        End(backup, "script");

        Now += TimeSpan.FromSeconds(9);
        PassOthers(3 * Limits.HistoryCountMax);
        Assert.True(_store.IsAsked);
        Assert.Equal((RunState.Ended, RunState.Unknown), (Report(deploy).State, Report(backup).State));

        Now += TimeSpan.FromSeconds(11);
        PassOthers(3 * Limits.HistoryCountMax);
        Assert.False(_store.IsAsked);
        Assert.Equal(RunState.Unknown, Report(deploy).State);
    }

    [Fact]
    public void A_question_whether_a_name_has_a_handler_waits_for_no_run()
    {
        EventReport? report = null;

        _store.Probe(HandlerProbe.For(ByteString.FromText("deploy"), isQuery: false), found => report = found);

        Assert.Equal(RunState.NotRun, report?.State);
        Assert.False(_store.IsAsked);
    }

    [Fact]
    public void An_awaited_event_of_this_node_needs_no_search_and_is_forgotten_like_others()
    {
        _store = new(new ClusterWorld(seed: 1).Add("n0", ClusterWorld.Plain).Serf, this, this, this, gate: null);
        UserEvent job = new(1, ByteString.FromText("q"), [], coalesce: false) { IsOwn = true, IsAwaited = true, Position = 0 };
        _handlerCount = 0;
        _store.Delivered(job, runCount: 0);
        Assert.Equal(RunState.NoHandler, Report(job).State);

        PassOthers(2 * Limits.HistoryCountMax);

        Assert.Equal(RunState.Unknown, Report(job).State);
    }

    [Fact]
    public void Stored_events_without_a_run_displace_no_results_and_are_still_reported()
    {
        _store = new(new ClusterWorld(seed: 1).Add("n0", ClusterWorld.Plain).Serf, this, this, this, gate: null);
        UserEvent deploy = Deliver("deploy", runCount: 1);
        End(deploy, "script");
        UserEvent? last = null;
        for (ulong position = 0; position < 3 * Limits.HistoryCountMax; position++)
        {
            last = Event("metric", coalesce: false);
            last.Position = position;
            _store.Delivered(last, runCount: 0);
        }

        Assert.Equal(RunState.Ended, Report(deploy).State);
        (_storedEvent, _handlerCount) = (last, 0);
        Assert.Equal(RunState.NoHandler, Report(last!).State);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_late_first_run_does_not_hide_a_failure_that_only_the_store_has(bool isRestarted)
    {
        UserEvent deploy = _storedEvent = Event("deploy", coalesce: false);
        deploy.Position = 0;
        _stored.Add(new HandlerResult("quick", 1, Failure, default, 0, [], IsOver: true));
        _store = new(new ClusterWorld(seed: 1).Add("n0", ClusterWorld.Plain).Serf, this, this, this, gate: null)
        {
            FirstPosition = isRestarted ? 1UL : 0,
        };
        if (!isRestarted)
        {
            End(deploy, "quick", Failure);
            PassOthers(2 * Limits.HistoryCountMax);
        }

        End(deploy, "slow");

        Assert.Equal(["quick", "slow"], Report(deploy).Results.Select(static result => result.Command));
    }

    [Fact]
    public void An_event_that_finds_no_room_is_never_a_success()
    {
        UserEvent first = Deliver("first", runCount: 1);
        for (int number = 1; number < HandlerResultStore.EventCountMax; number++)
        {
            Deliver($"waiting {number}", runCount: 1);
        }

        UserEvent late = Deliver("deploy", runCount: 2);
        Assert.Equal(RunState.Unknown, Report(late).State);

        // There is room again when one of its two handlers ends.
        End(first, "script");
        PassOthers(2 * Limits.HistoryCountMax);
        End(late, "quick");
        Assert.False(Report(late).IsFinal);
    }

    [Fact]
    public void A_request_to_run_a_failed_handler_again_has_no_effect_twice()
    {
        UserEvent deploy = Deliver("deploy", runCount: 3);
        End(deploy, "true");
        End(deploy, "false", Failure);
        End(deploy, "removed", Failure);
        Assert.Equal(RunState.Ended, Report(deploy).State);
        Assert.Empty(_repeated);

        Assert.Equal(RunState.Waiting, Retry(deploy, 7).State);
        Assert.Equal(RunState.Waiting, Retry(deploy, 7).State);
        End(deploy, "false", Failure, isRepeat: true);
        Assert.Equal(RunState.Ended, Retry(deploy, 7).State);
        Assert.Equal(["deploy: false"], _repeated);
    }

    [Theory]
    [InlineData(1, RunState.Waiting)]
    [InlineData(60, RunState.Ended)]
    internal void A_retry_runs_at_most_once_although_many_events_pass_during_its_search(int seconds, RunState first)
    {
        UserEvent deploy = _storedEvent = Event("deploy", coalesce: true);
        deploy.Position = 0;
        _stored.Add(new HandlerResult("script", 1, Failure, default, 0, [], IsOver: true));
        _store = new(new ClusterWorld(seed: 1).Add("n0", ClusterWorld.Plain).Serf, this, this, this, gate: null);
        _duringSearch = () =>
        {
            Now += TimeSpan.FromSeconds(seconds);
            PassOthers(2 * Limits.HistoryCountMax);
        };

        EventReport report = Retry(deploy, 7);
        _duringSearch = null;
        Retry(deploy, 7);

        Assert.Equal(["deploy: script"], _repeated);
        Assert.Equal((first, first == RunState.Ended), (report.State, report.Results[0].Kind.IsRefusal));
    }

    [Fact]
    public void A_retry_after_a_kill_does_not_repeat_a_run_whose_result_is_lost()
    {
        UserEvent deploy = _storedEvent = Event("deploy", coalesce: false);
        deploy.Position = 0;
        _stored.Add(new HandlerResult("retried", 1, Failure, default, 0, [], IsOver: false));
        _stored.Add(new HandlerResult("given up", 1, Failure, default, 0, [], IsOver: false));
        _stored.Add(new HandlerResult("given up", 2, Failure, default, 0, [], IsOver: true));
        _store = new(new ClusterWorld(seed: 1).Add("n0", ClusterWorld.Plain).Serf, this, this, this, gate: null);

        Assert.Equal([FailureKind.ResultLost, FailureKind.Exited], Report(deploy).LastResults.Select(result => result.Kind));
        Retry(deploy, 7);
        End(deploy, "given up", isRepeat: true);

        Assert.Equal(["deploy: given up"], _repeated);
        Assert.Equal((true, false), (Report(deploy).IsFinal, Report(deploy).IsSuccess));
    }

    [Theory]
    [InlineData(true, "renamed")]
    [InlineData(false, "first", "second")]
    public void After_a_kill_the_success_of_one_handler_does_not_stand_for_another(
        bool isSuccess, params string[] commands)
    {
        UserEvent deploy = _storedEvent = Event("deploy", coalesce: false);
        deploy.Position = 0;
        _commands.AddRange(commands);
        _stored.Add(new HandlerResult("first", 1, "", default, 0, [], IsOver: true));
        _store = new(new ClusterWorld(seed: 1).Add("n0", ClusterWorld.Plain).Serf, this, this, this, gate: null);

        Assert.Equal((true, isSuccess), (Report(deploy).IsFinal, Report(deploy).IsSuccess));
    }

    [Fact]
    public void A_retry_that_would_undo_a_newer_event_is_refused_with_the_reason()
    {
        UserEvent older = Deliver("deploy", runCount: 1, coalesce: true);
        End(older, "script", Failure);
        UserEvent newer = Deliver("deploy", runCount: 1, coalesce: true);
        End(newer, "script");

        HandlerResult refusal = Assert.Single(Retry(older, 7).Results);

        Assert.Equal(FailureKind.Refused, refusal.Kind);
        Assert.Contains(newer.Id.ToString(), refusal.Failure, StringComparison.Ordinal);
        Assert.Equal(Failure, Assert.Single(Report(older).Results).Failure);
        Assert.Empty(_repeated);
    }

    [Theory]
    [InlineData(false, 1, 2, false)]
    [InlineData(false, 2, 1, true)]
    [InlineData(true, 1, 2, true)]
    public void Batches_are_ordered_by_their_rollouts_and_commands_must_not_overlap(
        bool isCommand, ulong firstRollout, ulong secondRollout, bool isOutOfOrder)
    {
        UserEvent Batch(ulong rollout)
        {
            EventTarget target = EventTarget.Of([], []).ForBatch([ByteString.FromText("n0")], new EventId(rollout, 7));
            target = isCommand ? target.With(new RemoteCommand(60)) : target;
            UserEvent batch = new(10 + ++_time, target.AddTo(RemoteCommand.EventName), [(byte)rollout], coalesce: false)
            {
                Delivery = isCommand ? DeliveryKind.Command : DeliveryKind.Handlers,
            };
            _store.Delivered(batch, runCount: 1);
            return batch;
        }

        (UserEvent first, UserEvent second) = (Batch(firstRollout), Batch(secondRollout));
        End(first, "script");
        End(second, "script");

        Assert.Equal(isOutOfOrder ? second.Id : null, Report(first).OutOfOrderWith);
        Assert.Equal(isOutOfOrder ? first.Id : null, Report(second).OutOfOrderWith);
    }

    [Fact]
    public void The_report_and_the_retry_of_a_replaced_event_are_those_of_the_newer_one()
    {
        (UserEvent older, UserEvent newer) = (Event("old", coalesce: true), Event("old", coalesce: true));
        _store.Merging(older);
        _store.Merging(newer);
        Assert.Equal(RunState.Waiting, Report(older).State);
        Assert.False(_store.Delivered(newer, runCount: 1));
        End(newer, "script", Failure);

        Assert.Equal((newer.Id, NodeOutcome.Failed), (Report(older).ReplacedBy, Report(older).Outcome));
        Assert.Equal(RunState.Waiting, Retry(older, 7).State);
        End(newer, "script", isRepeat: true);
        Assert.True(Report(older).IsSuccess);
    }

    [Fact]
    public void After_two_replacements_the_report_names_the_event_whose_runs_it_has()
    {
        (UserEvent first, UserEvent second) = (Event("deploy", coalesce: true), Event("deploy", coalesce: true));
        UserEvent third = Deliver("deploy", runCount: 1, coalesce: true);
        End(third, "script");
        (first.Replacement, second.Replacement) = (second, third);
        _store.Merging(first);
        _store.Merging(second);

        Assert.Equal((third.Id, true), (Report(first).ReplacedBy, Report(first).IsSuccess));
    }

    [Fact]
    public void Verify_finds_the_end_of_a_retry_that_has_not_begun()
    {
        UserEvent deploy = Deliver("deploy", runCount: 1);
        End(deploy, "script", Failure);
        _store.Verify();

        End(deploy, "script", isRepeat: true);

        Assert.Throws<InvariantException>(_store.Verify);
    }

    [Fact]
    public void Verify_finds_an_event_that_has_given_way_to_an_earlier_one()
    {
        (UserEvent older, UserEvent newer) = (Event("deploy", coalesce: true), Event("deploy", coalesce: true));
        newer.Replacement = older;
        _store.Merging(newer);

        Assert.Throws<InvariantException>(_store.Verify);
    }

    void ILocalHandlers.Describe(UserEvent userEvent, Action<EventHandling> found) =>
        found(new(_handlerCount, 0, IsPending: false) { Commands = _commands });

    void IStoredResults.FindRuns(EventId id, Action<UserEvent?, List<HandlerResult>> found) => found(_storedEvent, [.. _stored]);

    void IStoredResults.FindVersions(EventVersions versions, Action done)
    {
        _duringSearch?.Invoke();
        done();
    }

    void IStoredResults.Add(EventId id, HandlerResult result) => _stored.Add(result);

    void ILocalHandlers.HasHandler(EventId probe, Action<bool> found) => found(true);

    void ILocalHandlers.Repeat(UserEvent userEvent, List<HandlerResult> failures, Admission? admission, Action missing)
    {
        foreach (HandlerResult failure in failures)
        {
            if (failure.Command == "removed")
            {
                missing();
            }
            else
            {
                _repeated.Add($"{userEvent.Name}: {failure.Command}");
            }
        }
    }

    OutputHolder? ILocalHandlers.HolderOf(EventId id) => null;

    private UserEvent Event(string name, bool coalesce) =>
        new(++_time, ByteString.FromText(name), BitConverter.GetBytes(_time), coalesce) { Delivery = DeliveryKind.Handlers };

    private UserEvent Deliver(string name, int runCount, bool coalesce = false)
    {
        UserEvent userEvent = Event(name, coalesce);
        _store.Delivered(userEvent, runCount);
        return userEvent;
    }

    private void End(UserEvent userEvent, string command, string failure = "", bool isOver = true, bool isRepeat = false) =>
        _store.Ended(userEvent, new HandlerResult(command, 1, failure, default, 0, [], isOver), isRepeat);

    private void PassOthers(int count)
    {
        for (int number = 0; number < count; number++)
        {
            End(Deliver($"other {number}", runCount: 1), "script");
        }
    }

    private EventReport Report(UserEvent userEvent)
    {
        List<EventReport> reports = [];
        _store.Report(userEvent.Id, reports.Add);
        _store.Verify();
        return Assert.Single(reports);
    }

    private EventReport Retry(UserEvent userEvent, ulong number)
    {
        List<EventReport> reports = [];
        _store.Retry(userEvent.Id, new RetryRequest(number), reports.Add);
        _store.Verify();
        return Assert.Single(reports);
    }
}
