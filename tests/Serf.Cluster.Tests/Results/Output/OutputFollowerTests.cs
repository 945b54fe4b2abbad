using System;
using System.Linq;
using System.Text;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Fixtures;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Results.Output;

/// <summary>One node follows the output of another. <c>CommandWorldTests</c> has whole clusters.</summary>
public sealed class OutputFollowerTests : IReportingStore, IOutputStore
{
    private static readonly ByteString _other = ByteString.FromText("n1");

    private readonly ClusterWorld _world = ClusterWorld.Joined(2, seed: 1, ClusterWorld.Plain);
    private readonly Sink _sink = new();
    private EventReport _report = new(RunState.Waiting, []);
    private (string Text, ulong Series, long Start) _output = ("one\n", 1, 0);

    public OutputFollowerTests() => _world.Hosts.ForEach(host => (host.Runs, host.Outputs) = (this, this));

    [Theory]
    [InlineData("one\ntwo\n", 4, "one\ntwo\n")]
    [InlineData("again\ntwo\n", 0, "one\n[?]again\ntwo\n")]
    [InlineData("ontwo\n", 2, "one\n[?]two\n")]
    [InlineData("on", 2, "one\n[?]")]
    [InlineData("", 0, "one\n[?]")]
    public void After_a_restart_no_byte_is_repeated_or_lost_without_a_mark(string text, long start, string expected)
    {
        Watch(_sink);
        _world.Run(1);
        (_output, _report) = ((text, 2, start), Ended("", "one\n"));
        _world.Run(5);

        Assert.Equal($"<Waiting>{expected}<Ended>.", _sink.Shown);
    }

    [Theory]
    [InlineData("one\n", "one\n<Ended>.")]
    [InlineData("", "[?]<Ended>.")]
    public void The_output_of_an_interrupted_run_is_fetched(string text, string expected)
    {
        (_output.Text, _report) = (text, Ended(RunOutcome.Interrupted.Failure!, ""));
        Watch(_sink);
        _world.Run(1);

        Assert.Equal(expected, _sink.Shown);
    }

    [Fact]
    public void The_mark_comes_before_the_report_that_a_node_is_down()
    {
        Watch(_sink);
        _world.Run(1);
        _world.Kill(_world.Hosts[1]);
        _world.Run(30);

        Assert.Equal("<Waiting>one\n[?]<Down>.", _sink.Shown);
    }

    [Fact]
    public void Output_is_live_although_no_packet_passes()
    {
        _world.Net.PacketPasses = (_, _) => false;
        Watch(_sink);
        _world.Run(3);
        Assert.Equal("<Waiting>one\n", _sink.Shown);

        (_output.Text, _report) = ("one\ntwo\n", Ended("", "one\ntwo\n"));
        _world.Run(5);
        Assert.Equal("<Waiting>one\ntwo\n<Ended>.", _sink.Shown);
    }

    [Fact]
    public void A_silent_node_does_not_delay_the_end()
    {
        _world.Hosts[1].Runs = null;
        Watch(_sink, seconds: 2);
        _world.Net.PacketPasses = (_, _) => false;
        _world.Run(2.1);

        Assert.Equal("<Silent>.", _sink.Shown);
    }

    [Theory]
    [InlineData(true, "<Waiting>new\n<Ended>.")]
    [InlineData(false, "<Waiting><Ended>.")]
    public void A_newer_event_that_replaces_the_first_has_its_own_output(bool isFollowed, string shown)
    {
        Sink sink = new() { FollowsReplacement = isFollowed };
        _output.Text = "";
        Watch(sink);
        _world.Run(1);
        _report = Ended("", "new\n") with { ReplacedBy = new EventId(2, 2) };
        _world.Run(2);

        Assert.Equal(shown, sink.Shown);
    }

    [Theory]
    [InlineData(true, "<Waiting>one\n<Ended>.")]
    [InlineData(false, "<Waiting>[?]<Ended>.")]
    public void A_sink_without_shared_output_gets_only_the_events_own(bool isOwn, string shown)
    {
        Sink sink = new() { TakesSharedOutput = false };
        _output.Series = isOwn ? OutputPiece.OwnSeriesBit : 1;
        Watch(sink);
        _world.Run(1);
        _report = Ended("exit status 1", "one\n");
        _world.Run(5);

        Assert.Equal(shown, sink.Shown);
    }

    [Fact]
    public void Readers_leave_room_for_others_and_an_abandoned_follow_frees_its_own()
    {
        Assert.Equal(16, Enumerable.Range(0, 40).Count(_ => Watch(new Sink { IsReadOnly = true })));
        Assert.True(Watch(_sink));
        Assert.Equal(15, Enumerable.Range(0, 40).Count(_ => Watch(new Sink())));
        _world.Hosts[0].Serf.AbandonRunWatch(_sink);
        Assert.True(Watch(new Sink()));
        _world.Run(70);

        Assert.Equal("", _sink.Shown);
        Assert.Equal(32, Enumerable.Range(0, 40).Count(_ => Watch(new Sink())));
    }

    void IHandlerResultStore.Report(EventId id, Action<EventReport> found) => found(_report);

    void IOutputStore.Read(EventId id, long offset, int sizeMax, Action<OutputPiece, Instant> found)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(_output.Text);
        int start = (int)Math.Min(offset, bytes.Length);
        OutputPiece piece = new(start, bytes.AsMemory(start), bytes.Length) { Series = _output.Series, SeriesStart = _output.Start };
        _world.Net.Schedule(TimeSpan.Zero, () => found(piece, _world.Now));
    }

    private static EventReport Ended(string failure, string output) =>
        new(RunState.Ended, [new HandlerResult("run", 1, failure, default, 0, Encoding.UTF8.GetBytes(output), IsOver: true)]);

    private bool Watch(Sink sink, int seconds = 60) => _world.Hosts[0].Serf.BeginRunWatch(
        new EventId(1, 2), true, default, Limits.RunOutputSizeMax, TimeSpan.FromSeconds(seconds), sink, _world.Now, _other) is null;

    private sealed class Sink : IOutputSink
    {
        public string Shown { get; private set; } = "";

        public bool IsReadOnly { get; init; }

        public bool FollowsReplacement { get; init; } = true;

        public bool TakesSharedOutput { get; init; } = true;

        public bool WantsOutput => true;

        public bool HasRoomForOutput => true;

        public void Printed(ByteString node, long skipped, ReadOnlySpan<byte> bytes) =>
            Shown += (skipped < 0 ? "[?]" : skipped > 0 ? $"[{skipped}]" : "") + Encoding.UTF8.GetString(bytes);

        public void Reported(ByteString node, EventReport report) => Shown += $"<{report.State}>";

        public void Ended() => Shown += ".";
    }
}
