using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Deploys;
using Serf.Deploys.Alarms;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Once;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Cluster.Health;

public sealed class AlarmRulesTests
{
    private const long Now = 1_000_000_000;

    private static readonly ByteString _deploy = ByteString.FromText("deploy");

    private readonly List<MemberInfo> _members = [];
    private readonly SortedDictionary<string, NodeSummary> _summaries = new(StringComparer.Ordinal);
    private readonly List<KeptStatus> _kept = [];
    private readonly TurnReport _turns = TurnReport.Empty;

    [Fact]
    public void A_failed_batch_is_an_alarm_and_a_failed_plain_event_is_not()
    {
        Node("web1", Batch(2) with { State = RecordState.Failed, Failure = "exit status 3", NodeCount = 1 });
        Node("web2", Plain(1) with { State = RecordState.Failed });

        Assert.Equal(["Rollout of deploy v2 failed on web1|exit status 3"], Alarms());
    }

    [Fact]
    public void A_stopped_rollout_names_the_selected_nodes_that_it_has_left_behind()
    {
        Node("web1", Batch(2));
        Node("web2", Batch(1));
        Node("web3");
        Node("db1");
        Node("web4");
        _summaries["web4"] = new([], [], NewSince: 21);

        Assert.Equal(["Rollout of deploy v2 has reached only 1 of 3 nodes|left behind: web2, web3"], Alarms());

        // The same version has reached the others by hand.
        _summaries["web2"] = _summaries["web3"] = new([Plain(2)], []);
        Assert.Empty(Alarms());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_without_commands_is_in_the_alarms_of_events_only(bool isCommand)
    {
        RecordSummary batch = isCommand ? Batch(2) with { Key = RecordProbe.Commands } : Batch(2);
        Node("web1", batch);
        Node("web2", batch with { State = RecordState.Failed, Failure = "exit status 3" });
        Node("web3");
        Assert.Equal(2, Alarms().Count);

        _members[1] = _members[1] with { Tags = CommandsTag.AddTo(_members[1].Tags) };
        _members[2] = _members[2] with { Tags = CommandsTag.AddTo(_members[2].Tags) };

        Assert.Equal(isCommand ? 0 : 2, Alarms().Count);
    }

    [Fact]
    public void A_stopped_command_is_no_failure_and_a_stopped_deploy_is_called_so()
    {
        RecordSummary stopped = Batch(2) with { State = RecordState.Failed, Failure = "stopped by anna", NodeCount = 1 };
        Node("web1", stopped);
        Assert.Empty(Alarms());

        _summaries["web1"].Records[0] = stopped with { Mark = stopped.Mark with { Origin = RunOrigin.Kept } };
        Assert.Equal(["Rollout of deploy v2 was stopped on web1|stopped by anna"], Alarms());
    }

    [Fact]
    public void An_alarm_keeps_its_words_when_its_node_dies()
    {
        string[] expected = ["Rollout of deploy v2 failed on web2|exit status 127: curl: not found"];
        RolloutVerdict verdict = new(RolloutVerdict.Failed, 1, 2, 0, [ByteString.FromText("web2")], "a\ncurl: not found\n"u8.ToArray());
        ClosingEvent end = new(new(20, 2), _deploy, false, [], "web2: exit status 127", verdict with { FailureCount = 1 });
        Node("web1", Batch(2) with { NodeCount = 2 });
        Node("web2", Batch(2) with { State = RecordState.Failed, Failure = "exit status 127", NodeCount = 2 });
        _summaries["web1"].FailedRollouts.Add(FailedRollout.Of(new UserEvent(20, _deploy, "v2"u8.ToArray(), false), end));
        Assert.Equal(expected, Alarms());

        _summaries.Remove("web2");
        _members[1] = _members[1] with { Status = MemberStatus.Failed, IsExpected = true };
        Assert.Equal(expected, Alarms());
    }

    [Fact]
    public void A_rollout_in_progress_is_no_alarm()
    {
        Node("web1", Batch(2) with { IsRecent = true });
        Node("web2", Batch(1));
        Node("web3", Batch(1));

        Assert.Empty(Alarms());
    }

    [Fact]
    public void A_rollout_that_its_first_node_has_refused_is_an_alarm_until_a_later_one_begins()
    {
        Node("web1", Batch(1) with { NodeCount = 1 });
        Node("db1");
        _summaries["db1"] = NodeSummary.In([new NodeSummary([], []) { FailedRollouts = [Refused(2)] }.ToResult()])!;

        Assert.Equal(["Rollout of deploy v2 failed on web1|web1: refused"], Alarms());

        _summaries["web1"] = new([Batch(3) with { State = RecordState.Running, IsRecent = true }], []);
        Assert.Empty(Alarms());
    }

    [Fact]
    public void A_failed_rollout_has_one_alarm_and_does_not_wait_for_its_next_batch()
    {
        Node("web1", Batch(1));
        Node("web2", Batch(2) with { IsRecent = true });
        _summaries["web1"].FailedRollouts.Add(Refused(2));
        Assert.Equal(["Rollout of deploy v2 has reached only 1 of 3 nodes|left behind: web1"], Alarms());

        _summaries["web1"].Records[0] = Batch(2) with { State = RecordState.Failed, Failure = "exit status 3" };
        Assert.Equal(["Rollout of deploy v2 failed on web1|exit status 3"], Alarms());
    }

    [Fact]
    public void A_kept_rollout_that_a_later_node_has_refused_is_an_alarm_until_its_name_is_deleted()
    {
        Node("web1");
        Node("web2", Batch(2) with { IsRecent = true, Mark = Batch(2).Mark with { Origin = RunOrigin.Kept } });
        _summaries["web1"].FailedRollouts.Add(Refused(2) with { IsKept = true });
        Assert.Equal(["Rollout of deploy v2 failed on web1|web1: refused"], Alarms());

        _kept.Add(new(_deploy, 3, IsUnfinished: false, [], "", []));
        Assert.Empty(Alarms());
    }

    [Theory]
    [InlineData("web1", KeptNode.Failed, 1)]
    [InlineData("web1", KeptNode.Current, 0)]
    [InlineData("web2", KeptNode.Current, 0)]
    public void A_failure_counts_while_its_node_is_selected_and_lacks_the_kept_version(string selected, string state, int count)
    {
        Node("web1", Batch(1) with { State = RecordState.Failed, Mark = Batch(1).Mark with { Origin = RunOrigin.Kept } });
        _summaries["web1"].FailedRollouts.Add(Refused(1) with { IsKept = true });
        KeepV1(isUnfinished: false, new KeptNode(selected, state, ""));

        Assert.Equal(count, Alarms().Count);
    }

    [Theory]
    [InlineData(23, 2, "")]
    [InlineData(25, 2, "deploy v2 is on trial on web1|for more than a day")]
    [InlineData(-25, 2, "deploy v2 is on trial on web1|for more than a day")]
    [InlineData(1, 1, "deploy v1 is missing on web1|web1: version v2")]
    public void A_passed_trial_raises_nothing_for_a_day_while_it_is_the_last_rollout(int hours, ulong serial, string alarm)
    {
        PassedTrial trial = new(_deploy, serial, "v2", Now - (hours * TimeSpan.MillisecondsPerHour));
        Node("web1");
        _summaries["web1"] = NodeSummary.In([new NodeSummary([], []) { Trials = [trial] }.ToResult()])!;
        KeepV1(isUnfinished: true, new KeptNode("web1", KeptNode.Differs, "v2"));

        Assert.Equal(alarm, string.Concat(Alarms()));
    }

    [Theory]
    [InlineData(1, "")]
    [InlineData(3, "The first rollout of deploy has not finished")]
    public void A_node_learns_from_the_others_that_a_rollout_has_begun_since_a_deletion(ulong serial, string alarm)
    {
        Node("web1");
        _members[0] = _members[0] with { Tags = Tags.From([new(ByteString.FromText("kept.deploy"), ByteString.FromText("v2"))]) };
        _summaries["web1"] = NodeSummary.In([new NodeSummary([], []) { Begun = [new(_deploy, serial)] }.ToResult()])!;
        _kept.Add(new(_deploy, 2, IsUnfinished: false, [], "", []));

        Assert.Equal(alarm, string.Concat(Alarms()).Split('|')[0]);
    }

    [Fact]
    public void A_node_learns_from_the_others_of_a_name_that_has_never_been_kept()
    {
        Node("web1");
        KeyValuePair<ByteString, ByteString> tag = new(ByteString.FromText("kept.deploy"), ByteString.FromText("v2"));
        _members[0] = _members[0] with { Tags = Tags.From([tag]) };
        _summaries["web1"] = NodeSummary.In([new NodeSummary([], []) { Begun = [new(_deploy, 3)] }.ToResult()])!;

        Assert.Equal("The first rollout of deploy has not finished", Assert.Single(Alarms()).Split('|')[0]);
    }

    [Theory]
    [InlineData(HealthWait.NotPassed)]
    [InlineData(HealthWait.NotBack)]
    public void A_failed_check_of_the_kept_version_is_an_alarm_until_it_passes(string failure)
    {
        RecordSummary passed = KeptBatch(1, RecordState.Ok) with { Key = RecordProbe.KeyOfDeploy(_deploy) };
        Node("web1", passed with { State = RecordState.Failed, Failure = failure });
        EventTarget target = EventTarget.Of([], []).With(new KeepMark(KeepStep.Record, 1))
            .With(new KeptDetails { Label = "v1" }).With(new RemoteCommand(60));
        UserEvent record = new(1, target.AddTo(_deploy), "v1"u8.ToArray(), coalesce: false);
        _kept.Add(new(_deploy, 1, IsUnfinished: false, [new(record, "")], "", [new("web1", KeptNode.Current, "v1")]));
        Assert.Equal(
            "If an outage is the cause, mend that first. Only if there is none, install it again: serf deploy -force deploy v1",
            Assert.Single(Report().Alarms).Remedy);

        _summaries["web1"].Records[0] = passed;
        Assert.Empty(Alarms());
    }

    [Fact]
    public void A_node_that_has_a_kept_event_has_no_alarm_for_its_late_restart()
    {
        Node("web1", KeptBatch(1, RecordState.Failed) with { Failure = HealthWait.NotBack });
        KeepV1(isUnfinished: false, new KeptNode("web1", KeptNode.Current, "v1"));

        Assert.Empty(Alarms());
        Assert.Empty(Report().Notices);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_batch_is_in_progress_only_until_its_client_is_known_to_be_gone(bool isUnfinished)
    {
        Node("web1", KeptBatch(2, RecordState.Unchecked) with { IsRecent = true });
        KeepV1(isUnfinished, new KeptNode("web1", KeptNode.Pending, ""));
        Assert.Empty(Alarms());

        _turns.WithoutClient.Add(_deploy);
        Assert.Equal(["deploy v1 is missing on web1|web1: v2 has not passed its check yet"], Alarms());
    }

    [Theory]
    [InlineData(2, 1, "Repeat its command, or run: serf rollback deploy")]
    [InlineData(2, 0, "If only that version is to blame, run: serf rollback deploy v1")]
    [InlineData(1, 1, "Mend the cause, and run: serf rollback deploy v1")]
    public void The_alarm_and_the_notice_of_a_failure_lead_to_the_kept_version(ulong failed, ulong undoSerial, string remedy)
    {
        Node("web1", KeptBatch(failed, RecordState.Failed));
        KeepV1(isUnfinished: true, new KeptNode("web1", KeptNode.Failed, ""));
        _kept[0] = _kept[0] with { UndoSerial = undoSerial };
        _turns.Stopped.Add(_deploy);

        Assert.Equal(remedy, Assert.Single(Report().Alarms).Remedy);
        Assert.Equal(remedy, Assert.Single(Report().Notices).Remedy);
    }

    [Theory]
    [InlineData(KeptNode.Current, 1, "Mend the cause, and repeat its command. To give it up: serf rollback deploy$")]
    [InlineData(KeptNode.Differs, 1, "Mend the cause, .* Look for an outage first, .* Only if there is none, give it up: serf rollback deploy$")]
    [InlineData(KeptNode.Differs, 0, "Look for an outage first, .* If only that version is to blame, run: serf rollback deploy v1$")]
    public void A_rollback_that_could_take_a_second_server_is_named_only_after_a_look_for_an_outage(string other, ulong undoSerial, string remedy)
    {
        EventTarget target = EventTarget.Of([], []).With(new KeepMark(KeepStep.Record, 1))
            .With(new KeptDetails { Label = "v1" }).With(new RemoteCommand(60));
        UserEvent record = new(1, target.AddTo(_deploy), "v1"u8.ToArray(), coalesce: false);
        List<KeptNode> nodes = [new("web1", KeptNode.Failed, ""), new("web2", other, other == KeptNode.Current ? "v1" : "v2")];
        KeptStatus status = new(_deploy, 2, IsUnfinished: true, [new(record, "")], "", nodes) { UndoSerial = undoSerial };

        Assert.Matches(remedy, RolloutRemedies.OfAttempt(status));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("v1", true)]
    public void Force_is_not_advised_while_a_node_is_down_that_has_not_passed_the_version(string version, bool isAdvised)
    {
        Node("web1", KeptBatch(1, RecordState.Failed) with { Failure = HealthWait.NotPassed });
        KeepV1(isUnfinished: false, new("web1", KeptNode.Current, "v1"), new("web2", KeptNode.Down, version));

        Assert.Equal(isAdvised, Assert.Single(Report().Alarms).Remedy.Contains("serf deploy -force", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(KeptNode.Pending)]
    [InlineData(KeptNode.Failed)]
    public void Force_is_not_advised_while_a_node_is_out_of_service_that_still_counts_as_alive(string state)
    {
        Node("web1", KeptBatch(1, RecordState.Failed) with { Failure = HealthWait.NotPassed });
        KeepV1(isUnfinished: false, new("web1", KeptNode.Current, "v1"), new("web2", state, ""));

        Assert.Equal(
            "If an outage is the cause, mend that first. Get web2 into service, before you install it again with -force",
            Assert.Single(Report().Notices, static notice => notice.Kind == Alarm.Check).Remedy);
        Assert.DoesNotContain(Report().Alarms, static alarm => alarm.Remedy.Contains("deploy -force", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_rollback_alone_is_not_advised_while_the_kept_version_passes_nowhere(bool passesOnOne)
    {
        Node("web1", KeptBatch(2, RecordState.Failed));
        Node("web2", KeptBatch(1, RecordState.Failed) with { Failure = HealthWait.NotPassed });
        Node("web3", passesOnOne ? KeptBatch(1, RecordState.Ok) : KeptBatch(1, RecordState.Failed) with { Failure = HealthWait.NotPassed });
        KeepV1(isUnfinished: true, new("web1", KeptNode.Failed, ""), new("web2", KeptNode.Current, "v1"), new("web3", KeptNode.Current, "v1"));
        AttemptV2();

        List<string> remedies = Report().Alarms.ConvertAll(static alarm => alarm.Remedy);

        Assert.Equal(!passesOnOne, remedies[0].StartsWith("Mend the cause first: the kept version", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1, "failed", true)]
    [InlineData(1, "retrying", true)]
    [InlineData(2, "failed", false)]
    [InlineData(1, "serving", false)]
    public void The_way_back_has_a_caution_if_the_kept_version_has_failed_and_works_nowhere(ulong version, string state, bool hasCaution)
    {
        Node("web1", KeptBatch(2, RecordState.Failed));
        Node("web2", KeptBatch(version, state == "retrying" ? RecordState.Running : RecordState.Failed));
        Node("web3", KeptBatch(state == "serving" ? 1UL : 2, state == "serving" ? RecordState.Ok : RecordState.Failed));
        KeptNode third = state == "serving" ? new("web3", KeptNode.Current, "v1") : new("web3", KeptNode.Failed, "");
        KeepV1(isUnfinished: true, new("web1", KeptNode.Failed, ""), new("web2", KeptNode.Failed, ""), third);
        AttemptV2();

        string remedy = Report().Alarms.Find(static alarm => alarm.Nodes.Contains("web1"))!.Remedy;

        string caution = hasCaution ? "If an outage is the cause, mend that first: the kept version has failed on web2 too. " : "";
        Assert.Equal(caution + "Repeat its command, or run: serf rollback deploy", remedy);
    }

    [Fact]
    public void So_has_the_way_back_after_the_loss_of_a_node()
    {
        Node("web1");
        Node("web2", KeptBatch(1, RecordState.Failed) with { Failure = HealthWait.NotPassed });
        _members[0] = _members[0] with { Status = MemberStatus.Failed };
        _summaries["web2"].FailedRollouts.Add(Refused(2) with { IsKept = true });
        KeepV1(isUnfinished: true, new("web1", KeptNode.Down, ""), new("web2", KeptNode.Current, "v1"));
        AttemptV2();

        Assert.StartsWith(
            "If an outage is the cause, mend that first: the kept version has failed on web2 too. Find out what has taken web1 down",
            Report().Alarms.Find(static alarm => alarm.Nodes.Contains("web1"))!.Remedy,
            StringComparison.Ordinal);
    }

    [Fact]
    public void No_alarm_advises_a_plain_repeat_of_a_way_back_that_has_failed()
    {
        Node("web1", KeptBatch(1, RecordState.Failed));
        Node("web2", KeptBatch(2, RecordState.Ok));
        KeepV1(isUnfinished: true, new("web1", KeptNode.Failed, ""), new("web2", KeptNode.Differs, "v2"));
        _kept[0] = _kept[0] with { UndoSerial = 1 };

        Assert.Equal(2, Report().Alarms.Count);
        Assert.All(Report().Alarms, static one => Assert.Equal("Mend the cause, and run: serf rollback deploy v1", one.Remedy));
    }

    [Theory]
    [InlineData(true, 1, "Find out what has taken web1 down. To give the rollout up: serf rollback deploy")]
    [InlineData(true, 0, "Find out what has taken web1 down. If only that version is to blame, run: serf rollback deploy v1")]
    [InlineData(false, 1, "Mend the cause, and repeat its command. To give it up: serf rollback deploy")]
    [InlineData(false, 0, "Mend the cause, and repeat its command. If only that version is to blame, run: serf rollback deploy v1")]
    public void A_node_that_has_gone_down_or_refused_its_batch_needs_more_than_a_repeat(bool isDown, ulong undoSerial, string remedy)
    {
        Node("web1");
        Node("web2");
        _members[0] = _members[0] with { Status = isDown ? MemberStatus.Failed : MemberStatus.Alive };
        _summaries["web2"].FailedRollouts.Add(Refused(2) with { IsKept = true });
        KeepV1(isUnfinished: true, new KeptNode("web1", isDown ? KeptNode.Down : KeptNode.Current, "v1"));
        _kept[0] = _kept[0] with { UndoSerial = undoSerial };

        Assert.Equal(remedy, Assert.Single(Report().Alarms).Remedy);
    }

    [Fact]
    public void A_stopped_rollback_to_the_kept_version_is_to_be_finished_also_after_its_node_has_healed()
    {
        Node("web1");
        Node("web2");
        _summaries["web2"].FailedRollouts.Add(Refused(2) with { IsKept = true, Label = "v1" });
        KeepV1(isUnfinished: true, new KeptNode("web1", KeptNode.Current, "v1"));
        _kept[0] = _kept[0] with { UndoSerial = 1 };

        Assert.Equal("Mend the cause, and run: serf rollback deploy v1", Assert.Single(Report().Alarms).Remedy);
    }

    [Fact]
    public void A_plain_event_on_one_node_does_not_hide_a_rollout_that_has_stopped_on_another()
    {
        Node("web1", KeptBatch(2, RecordState.Ok));
        Node("web2", Plain(1) with { IsRecent = true });
        KeepV1(isUnfinished: true, new("web1", KeptNode.Differs, "v2"), new("web2", KeptNode.Current, "v1"));

        Assert.Equal(["deploy v1 is missing on web1|web1: version v2"], Alarms());
    }

    [Fact]
    public void A_trial_does_not_hide_a_catch_up_that_hangs()
    {
        Node("web1", Batch(2) with { IsRecent = true, Mark = Batch(2).Mark with { Origin = RunOrigin.Kept } });
        Node("web2", Plain(1) with { State = RecordState.Running, IsRecent = true, Mark = Plain(1).Mark with { Origin = RunOrigin.CatchUp } });
        _summaries["web1"].Trials.Add(new(_deploy, 2, "v2", Now));
        KeepV1(isUnfinished: true, new("web1", KeptNode.Differs, "v2"), new("web2", KeptNode.Pending, ""));

        Assert.Equal(["deploy v1 is missing on web2|web2: still installing"], Alarms());
    }

    [Theory]
    [InlineData("backup", "backup")]
    [InlineData("a $b", "'a $b'")]
    [InlineData("anna's", "NAME")]
    [InlineData("a\nb", "NAME")]
    public void A_remedy_is_safe_to_paste(string name, string word) =>
        Assert.EndsWith("-forget " + word, OnceRemedies.OfJob(new(name, long.MaxValue / 2, "n1", "lost")), StringComparison.Ordinal);

    [Fact]
    public void A_member_that_cannot_tell_may_have_had_its_batch()
    {
        Node("web1", Batch(2));
        Node("web2", Batch(2));
        Node("web3", Batch(2));
        Node("web4", Batch(1));
        _summaries.Remove("web3");
        Assert.Empty(Alarms());

        _summaries["web3"] = new([], []) { MayLackRecords = true };
        Assert.Empty(Alarms());
    }

    [Fact]
    public void A_rollout_for_named_nodes_blames_no_others()
    {
        Node("web1", Batch(2) with { NodeCount = 2 });
        Node("web2");
        Node("web3");

        Assert.Equal(["Rollout of deploy v2 has reached only 1 of 2 nodes|"], Alarms());
    }

    [Fact]
    public void A_kept_version_may_be_missing_only_while_it_is_on_its_way()
    {
        Node("web1");
        Node("web2");
        Node("web3");
        _members[2] = _members[2] with { Since = Now - 1000 };
        _kept.Add(new(
            _deploy, 1, IsUnfinished: true, [new(RecordOf("v1"), "")], "",
            [new("web1", KeptNode.Current, "v1"), new("web2", KeptNode.Differs, "v2"), new("web3", KeptNode.Pending, "")]));

        Assert.Equal(["deploy v1 is missing on web2|web2: version v2"], Alarms());

        _summaries["web1"] = new([Batch(2) with { State = RecordState.Running, IsRecent = true }], []);
        Assert.Empty(Alarms());
    }

    [Fact]
    public void A_server_that_waits_for_its_turn_lacks_the_version()
    {
        _kept.Add(new(
            _deploy, 1, IsUnfinished: true, [new(RecordOf("v2"), "")], "",
            [new("web1", KeptNode.Differs, "v1"), new("web2", KeptNode.Differs, "v1"), new("web3", KeptNode.Failed, "")]));
        TurnClaim claim = new(TurnKind.KeptEvent, _deploy, "v2", TurnStage.Waiting) { IsOfServer = true };

        _turns.Claims.AddRange([claim with { Node = "web1" }, claim with { Node = "web3" }]);
        Assert.StartsWith("deploy v2 is missing on web1, web2, web3|", Assert.Single(Alarms()), StringComparison.Ordinal);

        _turns.Claims.Add(claim with { IsOfServer = false });
        Assert.Empty(Alarms());
    }

    [Fact]
    public void A_rollout_has_stopped_only_if_no_member_can_have_its_client()
    {
        KeptStatus status = new(_deploy, 2, IsUnfinished: true, [], "", []);
        TurnSurvey survey = new();
        survey.Take("web1", [new TurnAnswer([]).ToResult()]);
        survey.EndRound(default);

        Assert.True(TurnReport.Of(survey, ["web1"], [status], [status]).HasStopped(status));
        Assert.False(TurnReport.Of(survey, ["web1", "silent"], [status], [status]).HasStopped(status));
        Assert.False(TurnReport.Of(survey, ["web1"], [status with { Serial = 1 }], [status]).HasStopped(status));
    }

    [Fact]
    public void A_later_period_overrules_a_failed_job_whatever_the_clocks_say()
    {
        Node("web1");
        _summaries["web1"].OnceEnds.Add(new("backup@2026-01-01", Now, "web1", "exit status 1"));
        Assert.Equal(["Job backup failed on web1|exit status 1 (backup@2026-01-01)"], Alarms());

        Node("web2");
        _summaries["web2"].OnceEnds.Add(new("backup@2026-01-02", Now - 5000, "web2", ""));
        Assert.Empty(Alarms());
    }

    [Theory]
    [InlineData("backup@2031-01-01", 0, true)]
    [InlineData("backup", 3_600_000, true)]
    [InlineData("backup", 5000, false)]
    [InlineData("backup@1970-01-13", 0, false)]
    public void A_success_from_the_future_overrules_no_failure(string key, long lead, bool hasAlarm)
    {
        Node("web1");
        Node("web2");
        _summaries["web1"].OnceEnds.Add(new(key, Now + lead, "web1", ""));
        _summaries["web2"].OnceEnds.Add(new("backup@1970-01-12", Now - 1000, "web2", "exit status 1"));

        Assert.Equal(hasAlarm ? 1 : 0, Alarms().Count);
    }

    [Fact]
    public void A_reader_whose_clock_is_behind_still_sees_a_failure()
    {
        Node("web1");
        Node("web2");
        _summaries["web1"].OnceEnds.Add(new("backup@1970-01-12", Now, "web1", ""));
        _summaries["web2"].OnceEnds.Add(new("backup@2026-01-01", Now, "web2", "exit status 1"));

        Assert.Single(Alarms());
    }

    [Fact]
    public void Two_voters_are_a_notice_and_no_alarm()
    {
        Node("lb1");
        Node("web1");
        Assert.Empty(Report().Notices);

        _summaries["web1"] = NodeSummary.In([(_summaries["web1"] with { VoterPair = ["web1", "web2"] }).ToResult()])!;

        Assert.Equal(["web1", "web2"], Assert.Single(Report().Notices).Nodes);
        Assert.Empty(Alarms());
    }

    [Theory]
    [InlineData(12_000, true, false, true)]
    [InlineData(12_000, false, false, false)]
    [InlineData(12_000, true, true, false)]
    [InlineData(900_000, true, false, false)]
    public void An_agent_that_has_just_started_takes_no_settled_member_for_new(
        long uptime, bool hasSettled, bool isStopping, bool hasAlarm)
    {
        Node("web1");
        _members[0] = _members[0] with { Since = Now - 11_000 };
        _summaries["web1"] = NodeSummary.In([new NodeSummary([], []) { HasSettled = hasSettled, IsStopping = isStopping }.ToResult()])!;
        KeepV1(isUnfinished: false, new KeptNode("web1", KeptNode.Pending, ""));

        AlarmRules rules = new(_members, _summaries, _kept, (_, _) => true, Now) { StartedAt = Now - uptime };

        Assert.Equal(hasAlarm, rules.Report([]).Alarms.Exists(alarm => alarm.Kind == Alarm.Version));
    }

    [Fact]
    public void A_job_that_its_user_has_interrupted_was_stopped()
    {
        Node("web1");
        _summaries["web1"].OnceEnds.Add(new("backup", Now, "web1", "signal: interrupt"));

        Assert.Equal(["Job backup was stopped on web1|signal: interrupt"], Alarms());
    }

    [Fact]
    public void A_summary_that_is_too_long_keeps_its_first_records()
    {
        RecordSummary record = Batch(2) with { Failure = new string('x', 200) };

        NodeSummary read = NodeSummary.In([new NodeSummary([.. Enumerable.Repeat(record, 64)], [], 7).ToResult()])!;

        Assert.True(read.MayLackRecords);
        Assert.InRange(read.Records.Count, 10, 20);
        Assert.Equal((record, 7UL), (read.Records[0], read.NewSince));
    }

    private static RecordSummary Batch(ulong version) =>
        new(_deploy, new(new(10 * version, 1), new(10 * version, 2), version, "", RunOrigin.Sent), RecordState.Ok)
        {
            Label = $"v{version}",
            NodeCount = 3,
            Filters = EventTarget.Of([], [new(ByteString.FromText("role"), ByteString.FromText("web"))]).Bytes,
        };

    private static RecordSummary KeptBatch(ulong version, RecordState state)
    {
        ulong content = ContentHash.Of(null, ByteString.FromText($"v{version}").Span.ToArray());
        RecordSummary batch = Batch(version);
        return batch with { State = state, Mark = batch.Mark with { Origin = RunOrigin.Kept, Content = content } };
    }

    private static UserEvent RecordOf(string label) => new(
        1, EventTarget.Of([], []).With(new KeepMark(KeepStep.Record, 1)).AddTo(_deploy), ByteString.FromText(label).Span.ToArray(), false);

    private static FailedRollout Refused(ulong version) => new(
        _deploy, new(10 * version, 2), new(10 * version, 1), IsKept: false, $"v{version}", "web1: refused", ["web1"]);

    private static RecordSummary Plain(ulong version) =>
        new(_deploy, new(new((10 * version) + 5, 1), default, version, "", RunOrigin.Sent), RecordState.Ok);

    private void KeepV1(bool isUnfinished, params KeptNode[] nodes)
    {
        UserEvent record = new(1, EventTarget.Of([], []).With(new KeepMark(KeepStep.Record, 1)).AddTo(_deploy), "v1"u8.ToArray(), false);
        _kept.Add(new(_deploy, isUnfinished ? 2UL : 1, isUnfinished, [new(record, "")], "", [.. nodes]));
    }

    private void AttemptV2()
    {
        EventTarget target = EventTarget.Of([], []).With(new KeepMark(KeepStep.Attempt, 2));
        _kept[0] = _kept[0] with { UndoSerial = 1, Attempt = new(new(2, target.AddTo(_deploy), "v2"u8.ToArray(), false), "") };
    }

    private void Node(string name, params RecordSummary[] records)
    {
        Tags tags = Tags.From([new(ByteString.FromText("role"), ByteString.FromText(name[..^1]))]);
        _members.Add(new(ByteString.FromText(name), default, tags, MemberStatus.Alive, default));
        _summaries[name] = new([.. records], []);
    }

    private AlarmReport Report() => new AlarmRules(_members, _summaries, _kept, (_, _) => true, Now) { Turns = _turns }.Report([]);

    private List<string> Alarms() => Report().Alarms.ConvertAll(alarm => $"{alarm.Text}|{alarm.Reason}");
}
