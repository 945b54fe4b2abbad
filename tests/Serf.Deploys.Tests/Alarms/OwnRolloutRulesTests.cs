using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Deploys.Alarms;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Deploys.Tests.Alarms;

/// <summary>What web1 says of the rollouts of the event <c>deploy</c>.</summary>
public sealed class OwnRolloutRulesTests
{
    private const long Now = 1_000_000_000;

    private static readonly ByteString _deploy = ByteString.FromText("deploy");
    private static readonly EventId _rollout = new(20, 2);

    private readonly List<MemberInfo> _members = [Member("web1"), Member("web2")];
    private readonly RolloutSummary _summary = new([]);
    private readonly LastRollouts _rollouts = new();
    private readonly List<KeptStatus> _kept = [];
    private readonly List<TurnClaim> _claims = [];

    [Fact]
    public void A_failed_batch_counts_and_a_failed_plain_event_does_not()
    {
        Record(Batch(21, "web1"), RecordState.Failed);
        Assert.Equal(["deploy"], Alarms().Failed);

        Record(new UserEvent(30, _deploy, null, false), RecordState.Failed);
        Assert.Empty(Alarms().Failed);
    }

    [Fact]
    public void A_node_has_missed_a_rollout_until_it_has_run_its_batch()
    {
        _rollouts.Take(Batch(21, "web2"));
        Assert.Equal(["deploy"], Alarms().Missed);

        _rollouts.Take(Batch(22, "web1"));
        Assert.Equal(["deploy"], Alarms().Missed);

        Record(Batch(22, "web1"), RecordState.Ok);
        Assert.Empty(Alarms().Missed);
    }

    [Fact]
    public void A_rollout_for_other_nodes_is_not_missed()
    {
        _rollouts.Take(Batch(21, "db1", role: "db"));
        Assert.Empty(Alarms().Missed);

        // Both of its nodes have had their batch.
        _rollouts.Take(Batch(22, "web2"));
        Assert.Empty(Alarms().Missed);
    }

    [Fact]
    public void A_newer_event_replaces_a_rollout_that_has_stopped()
    {
        _rollouts.Take(Batch(21, "web2"));
        _rollouts.Take(new UserEvent(19, _deploy, null, false));
        _rollouts.Take(new UserEvent(29, ByteString.FromText("other"), null, false));
        Assert.Equal(["deploy"], Alarms().Missed);

        _rollouts.Take(new UserEvent(30, _deploy, null, false));
        Assert.Empty(Alarms().Missed);
    }

    [Fact]
    public void A_failed_rollout_is_aborted_while_another_live_node_is_its_cause()
    {
        _summary.FailedRollouts.Add(new(_deploy, _rollout, new(22, 1), IsKept: false, "v2", "refused", ["web2"]));
        Assert.Equal(["deploy"], Alarms().Aborted);

        Record(Batch(21, "web1"), RecordState.Ok);
        Assert.Equal(["deploy"], Alarms().Aborted);

        _members.RemoveAt(1);
        Assert.Empty(Alarms().Aborted);
    }

    [Fact]
    public void The_node_that_has_failed_explains_a_rollout_also_after_a_retry()
    {
        _summary.FailedRollouts.Add(new(_deploy, _rollout, new(21, 1), IsKept: false, "v2", "exit status 1", ["web1"]));
        Record(Batch(21, "web1"), RecordState.Failed);
        Assert.Equal(["deploy"], Alarms().Explained);

        Record(Batch(21, "web1"), RecordState.Ok);
        Assert.Equal(["deploy"], Alarms().Explained);
    }

    [Fact]
    public void A_rollout_runs_while_its_batch_is_recent_or_its_client_has_a_claim()
    {
        Record(Batch(21, "web1"), RecordState.Ok, isRecent: true);
        Assert.Equal(["deploy"], Alarms().Running);

        Record(Batch(21, "web1"), RecordState.Ok);
        _claims.Add(new(TurnKind.KeptEvent, _deploy, "v2", TurnStage.Installing) { IsOfServer = true });
        Assert.Empty(Alarms().Running);

        _claims.Add(new(TurnKind.KeptEvent, _deploy, "v2", TurnStage.Active));
        Assert.Equal(["deploy"], Alarms().Running);
    }

    [Theory]
    [InlineData(KeptNode.Current, false, false)]
    [InlineData(KeptNode.Refused, false, true)]
    [InlineData(KeptNode.Pending, false, true)]
    [InlineData(KeptNode.Pending, true, true)]
    [InlineData(KeptNode.Failed, true, true)]
    public void A_node_lacks_the_kept_version_also_during_a_catch_up(string state, bool isInstalling, bool isLacking)
    {
        UserEvent version = new(1, _deploy, "v1"u8.ToArray(), false);
        _kept.Add(new(_deploy, 1, IsUnfinished: false, [new(version, "")], "", [new("web1", state, "")]));
        if (isInstalling)
        {
            Record(version, RecordState.Running, isRecent: true);
            _summary.Records[0] = _summary.Records[0] with { Mark = RunMark.Of(version) with { Origin = RunOrigin.CatchUp } };
        }

        Assert.Equal(isLacking, Alarms().Lacking.Contains("deploy"));
        Assert.Empty(Alarms().Running);
    }

    [Theory]
    [InlineData(false, false, true)]
    [InlineData(true, false, false)]
    [InlineData(true, true, true)]
    public void A_slow_batch_leaves_it_to_the_agent_of_its_client_to_report_the_rollout(
        bool isSlow, bool hasClient, bool isRunning)
    {
        UserEvent version = new(1, _deploy, "v1"u8.ToArray(), false);
        _kept.Add(new(_deploy, 2, IsUnfinished: true, [new(version, "")], "", [new("web1", KeptNode.Pending, "")]));
        RunMark batch = RunMark.Of(Batch(21, "web1")) with { Origin = RunOrigin.Kept };
        _summary.Records.Add(new(_deploy, batch, RecordState.Unchecked) { IsRecent = true, IsSlow = isSlow });
        _claims.Add(new(TurnKind.KeptEvent, _deploy, "v2", TurnStage.Active) { IsOfServer = !hasClient });
        _members.Clear();
        _members.Add(Member("web1"));

        Assert.Equal(isRunning, Alarms().Running.Contains("deploy"));
        Assert.Equal(!isRunning, Alarms().Lacking.Contains("deploy"));
    }

    private static MemberInfo Member(string name) =>
        new(ByteString.FromText(name), default, Tags.From([Role("web")]), MemberStatus.Alive, default);

    private static KeyValuePair<ByteString, ByteString> Role(string role) =>
        new(ByteString.FromText("role"), ByteString.FromText(role));

    /// <summary>Of a rollout for two nodes.</summary>
    private static UserEvent Batch(ulong time, string node, string role = "web")
    {
        EventTarget target = EventTarget.Of([], [Role(role)]).ForBatch([ByteString.FromText(node)], _rollout, new(2, null));
        return new(time, target.AddTo(_deploy), "v2"u8.ToArray(), false)
        {
            Delivery = node == "web1" ? DeliveryKind.Handlers : DeliveryKind.NotSelected,
        };
    }

    private void Record(UserEvent run, RecordState state, bool isRecent = false)
    {
        _summary.Records.Clear();
        _summary.Records.Add(new(_deploy, RunMark.Of(run), state) { IsRecent = isRecent });
    }

    private OwnRollouts Alarms() =>
        new OwnRolloutRules(_members[0], _members, _summary, _kept, _claims, (_, _) => true, Now).Apply(_rollouts.Progress);
}
