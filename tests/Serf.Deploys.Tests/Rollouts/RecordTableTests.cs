using System;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys.Records;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>The records of a node, and the body of their file. <c>StateFileTests</c> damage the file.</summary>
public sealed class RecordTableTests
{
    private static readonly HealthWait _health = new("curl localhost", NodeReturn.Reboot, TimeSpan.FromMinutes(10));

    private static byte[] Body => RecordTable.Format.Unwrap(Samples.Of(RecordTable.FileName, "1.20")).Body;

    [Fact]
    public void A_file_of_version_1_opens_whole()
    {
        RecordTable table = RecordTable.Decode(Body);
        RunRecord failed = table.Find(Text("deploy"))!.Run.ToRecord();
        RecordedRun command = table.Find(RecordProbe.For(RecordProbe.Commands))!.Run;

        table.Verify();
        Assert.Equal(("3f6c0c52-8d1e-4b7a-9c55-0a1b2c3d4e5f", false), (table.Boot, table.HasUnrecordedPast));
        Assert.Equal(RecordState.Ok, table.Find(Text("notify"))!.Run.State);
        Assert.Equal((RunMark.Of(Batch("deploy")), RecordState.Failed, "exit status 3"), (failed.Mark, failed.State, failed.Failure));
        Assert.Equal("no room\n"u8, failed.Output);
        Assert.Equal((RecordState.Unchecked, 700_000L, true), (command.State, command.Deadline, command.IsCutOff));
        Assert.Equal(_health, command.Event!.Plan!.Health);
        Assert.Equal(Body, table.Encode());
    }

    [Fact]
    public void The_names_that_release_1_24_has_stored_with_a_success_are_no_output()
    {
        RecordTable table = RecordTable.Decode(Body);
        table.Find(Text("notify"))!.Run.Output = "//app/port/"u8.ToArray();

        RunRecord stored = RecordTable.Decode(table.Encode()).Find(Text("notify"))!.Run.ToRecord();

        Assert.Equal(RecordState.Ok, stored.State);
        Assert.Empty(stored.Output);
    }

    [Fact]
    public void A_body_that_ends_within_a_record_keeps_the_earlier_ones_and_admits_the_loss()
    {
        RecordTable table = RecordTable.Decode(Body.AsSpan(..^1));

        Assert.Equal([Text("notify"), Text("deploy")], table.Slots.Select(static slot => slot.Key));
        Assert.True(table.HasUnrecordedPast);
    }

    [Fact]
    public void An_unchecked_run_whose_event_was_altered_is_dropped_and_never_checked()
    {
        byte[] body = Body;
        body[^1] ^= 1;

        RecordTable table = RecordTable.Decode(body);

        Assert.Null(table.Find(RecordProbe.Commands));
        Assert.True(table.HasUnrecordedPast);
    }

    [Fact]
    public void A_further_name_replaces_plain_events_and_then_successes_and_failures_before_runs_in_progress()
    {
        RecordTable table = new() { HasUnrecordedPast = false };
        Add("running", RecordState.Running);
        Add("failed", RecordState.Failed);
        Add("used", RecordState.Ok);
        Add("ok", RecordState.Ok);
        table.Use(Text("plain")).Run = new RecordedRun { Event = new UserEvent(1, Text("plain"), null, false) };
        _ = table.Use(Text("used"));
        while (table.Slots.Count < RecordTable.SlotCountMax)
        {
            Add($"name{table.Slots.Count}", RecordState.Running);
        }

        Assert.False(table.HasUnrecordedPast);
        foreach (string name in (string[])["plain", "ok", "used", "failed", "running"])
        {
            Assert.NotNull(table.Find(Text(name)));
            Add($"after-{name}", RecordState.Running);
            Assert.Null(table.Find(Text(name)));
        }

        table.Verify();
        Assert.True(table.HasUnrecordedPast);

        void Add(string name, RecordState state) =>
            table.Use(Text(name)).Run = new RecordedRun { Event = Batch(name), State = state };
    }

    [Fact]
    public void Deleted_deploys_never_replace_the_record_of_a_kept_one()
    {
        RecordTable table = new() { IsKept = static name => name == Text("app0") };
        EventTarget deploy = EventTarget.Of([], []).With(new KeepMark(KeepStep.Batch, 1))
            .With(new KeptDetails { Label = "v1" }).With(new RemoteCommand(60));

        for (int index = 0; index <= RecordTable.SlotCountMax; index++)
        {
            ByteString name = Text($"app{index}");
            table.Use(name).Run = new RecordedRun { Event = new(7, deploy.AddTo(name), [2], false), State = RecordState.Ok };
        }

        Assert.NotNull(table.Find(Text("app0")));
        Assert.Null(table.Find(Text("app1")));
    }

    [Fact]
    public void The_restarts_between_failed_catch_ups_are_counted_in_the_file_up_to_a_limit()
    {
        UserEvent version = Batch("app");
        RunMark mark = RunMark.Of(version) with { Rollout = default, Origin = RunOrigin.CatchUp };
        RecordTable table = new();
        int count = 0;

        for (int restart = 1; restart <= RunRecord.RestartCountMax + 1; restart++)
        {
            RecordedRun failed = new() { KnownMark = mark, State = RecordState.Failed, RestartCount = count };
            Assert.Equal(0, failed.RestartCountBefore(version));
            table.Use(Text("app")).Run = failed;
            table = RecordTable.Decode(table.Encode());
            count = table.Find(Text("app"))!.Run.RestartCountBefore(version);
            Assert.Equal(Math.Min(restart, RunRecord.RestartCountMax), count);
        }

        RecordedRun last = table.Find(Text("app"))!.Run;
        Assert.Equal(0, last.RestartCountBefore(new UserEvent(8, Text("app"), [3], false)));
        Assert.Equal(0, (last with { State = RecordState.Ok }).RestartCountBefore(version));
    }

    [Theory]
    [InlineData("v1", 1)]
    [InlineData("v2", 0)]
    public void The_restarts_of_a_deploy_do_not_count_for_another_label(string label, int expected)
    {
        EventTarget target = EventTarget.Of([], []).With(new KeepMark(KeepStep.Batch, 1)).With(new RemoteCommand(60));
        UserEvent Deploy(string version) => new(7, target.With(new KeptDetails { Label = version }).AddTo(Text("app")), [2], false);
        RunMark mark = RunMark.Of(Deploy("v1")) with { Origin = RunOrigin.CatchUp };
        RecordTable table = new();
        table.Use(Text("app")).Run = new() { Event = Deploy("v1"), KnownMark = mark, State = RecordState.Failed };

        RecordedRun stored = RecordTable.Decode(table.Encode()).Find(Text("app"))!.Run;

        Assert.Equal(expected, stored.RestartCountBefore(Deploy(label)));
    }

    private static ByteString Text(string text) => ByteString.FromText(text);

    private static UserEvent Batch(string name) =>
        new(7, new EventTarget([], Tags.Empty).ForBatch([Text("web1")], new(5, 9)).AddTo(Text(name)), [2], false);
}
