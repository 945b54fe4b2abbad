using System;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation;
using Serf.Simulation.Nodes;
using Serf.Simulation.Stores;
using Serf.Swim;
using Serf.Swim.PushPull;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Members;

public sealed class RemovalsTests
{
    private const int NodeCount = 4;
    private const int Absent = 2;
    private const int Old = 3;

    // Written at the start of a world. n2 is alive, and in the appendix it has the status time 7, and n3 is removed.
    // The node's own status time is 100.
    private const string FileOf118 = "01" + "80A0F1C2B134" + "00" + "00026E320000";
    private const string FileOf119 = FileOf118 + "00000000" + "01" + "0700" + "00" + "0164" + OwnNames + "026E33093C01";

    // The node was n0, with its data in place 5 and the address 10.0.0.1:7946.
    private const string OwnNames = "01026E30" + "05" + "0D31302E302E302E313A37393436";

    private static readonly ByteString _old = SimHost.NameOf(Old);
    private static readonly TimeSpan _memory = TimeSpan.FromMinutes(30);

    private readonly MemoryDirectory _folder = new();
    private readonly SimWorld _world = new(1, new SimOptions
    {
        NodeCount = NodeCount,
        Swim = SwimOptions.Lan,
        Serf = new SerfOptions { ReconnectTimeout = _memory, TombstoneTimeout = _memory },
        Chaos = TimeSpan.Zero,
        LatencyMin = TimeSpan.FromMilliseconds(1),
        LatencyMax = TimeSpan.FromMilliseconds(2),
    });

    public RemovalsTests() => _world.Chaos.Skip();

    // Each node's file is named by its slot.
    private byte[] FirstFile { get => _folder.Files["0"]; set => _folder.Files["0"] = value; }

    [Fact]
    public void A_node_that_was_down_learns_of_a_prune_from_nodes_that_have_restarted_since()
    {
        FormAndLoseOld();
        Kill(Absent);
        Prune();
        Run(600);
        Restart(0, through: 1);
        Restart(1, through: 0);

        Assert.Equal(MemberStatus.Failed, StatusOfOld(Start(Absent)));
        Join(Absent, through: 0);
        AssertOldIs(MemberStatus.None);

        Kill(Absent);
        Assert.Equal(MemberStatus.None, StatusOfOld(Start(Absent)));
    }

    [Fact]
    public void A_prune_on_a_node_that_is_not_back_yet_holds_although_its_clock_is_behind()
    {
        FormAndLoseOld();
        Kill(Absent);
        for (int count = 0; count < 5; count++)
        {
            Start(Old);
            Join(Old, through: 0);
            Kill(Old);
        }

        Run(30);
        Start(Absent).ForceLeave(_old, prune: true);
        Join(Absent, through: 0);

        AssertOldIs(MemberStatus.None);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(100, true)]
    public void A_join_with_a_higher_time_ends_a_removal_only_if_it_came_after_it(byte ageOfRemoval, bool isEnded)
    {
        FormAndLoseOld();
        Start(Old);
        Join(Old, through: 0);
        Kill(Old);
        Run(30);

        // From the other side of a partition, whose clock has stayed at 1.
        SerfPushPull state = new() { LamportTime = 2, Removed = [2, (byte)'n', (byte)'3', 1, ageOfRemoval, 1] };
        MergeOnFirst(state);
        Run(120);

        AssertOldIs(isEnded ? MemberStatus.Failed : MemberStatus.None);
    }

    [Fact]
    public void A_node_that_has_only_missed_the_gossip_learns_of_a_prune_in_a_regular_exchange()
    {
        FormAndLoseOld();
        SerfPushPull state = new() { LamportTime = 51, Removed = [2, (byte)'n', (byte)'3', 50, 0, 1] };

        // A removal from a state is not gossiped, and nobody joins, so only digests can reveal it.
        SimHost first = MergeOnFirst(state);
        Assert.Equal((MemberStatus.None, MemberStatus.Failed), (StatusOfOld(first), StatusOfOld(_world.Hosts[Absent]!)));
        Run(120);

        AssertOldIs(MemberStatus.None);
    }

    [Fact]
    public void A_removal_holds_where_its_own_time_has_come_first_as_a_status_time()
    {
        FormAndLoseOld();
        SimHost first = _world.Hosts[0]!;
        Merge(new() { LamportTime = 51, Statuses = [new(_old, 50)] });
        Merge(new() { LamportTime = 51, Removed = [2, (byte)'n', (byte)'3', 50, 0, 1] });

        Assert.Equal(MemberStatus.None, StatusOfOld(first));

        void Merge(SerfPushPull state)
        {
            byte[] bytes = new byte[WireCodec.SizeOf(state)];
            _ = WireCodec.Write(state, bytes);
            first.Enter(() => ((ISwimObserver)first.Serf).MergeRemoteState(bytes, join: false, StreamId.None, _world.Now));
        }
    }

    [Fact]
    public void A_removed_machine_that_returns_counts_again_also_after_a_peer_has_repeated_its_removal()
    {
        FormAndLoseOld();
        Prune();
        Kill(Absent);
        Start(Old);
        Join(Old, through: 0);
        AssertOldIs(MemberStatus.Alive);
        Kill(Old);
        Run(30);
        Kill(0);
        Kill(1);
        Start(0);
        Start(1);

        Assert.Equal(MemberStatus.None, StatusOfOld(Start(Absent)));
        Join(Absent, through: 0);
        Join(1, through: Absent);

        AssertOldIs(MemberStatus.Failed);
    }

    [Fact]
    public void A_running_node_refutes_a_removal_that_it_hears_of_late()
    {
        FormAndLoseOld();
        Prune();
        Run(600);
        Start(Old);

        _world.Hosts[0]!.Join([TargetOf(Old)]);
        Run(3);
        AssertOldIs(MemberStatus.Alive);
        Kill(Old);
        Run(60);

        AssertOldIs(MemberStatus.Failed);
    }

    [Fact]
    public void A_peer_that_still_calls_a_removed_node_alive_does_not_bring_it_back()
    {
        FormAndLoseOld(pausesAbsent: true);
        Prune();
        Restart(0, through: 1);
        Kill(1);
        Start(1);
        _world.Hosts[Absent]!.Resume();
        _world.Hosts[1]!.Join([TargetOf(Absent)]);
        Run(0.02);
        Assert.True(StatusOfOld(_world.Hosts[1]!) is MemberStatus.Alive or MemberStatus.Leaving);

        Run(120);

        AssertOldIs(MemberStatus.None);
    }

    [Fact]
    public void A_peer_that_lists_a_removed_node_as_leaving_does_not_end_the_removal()
    {
        FormAndLoseOld();
        Prune();
        SimHost first = _world.Hosts[0]!;
        ulong later = first.Serf.ClockTimes.Member + 1;
        SerfPushPull state = new() { LamportTime = later + 1, Statuses = new StatusTime[] { new(_old, later) } };
        byte[] bytes = new byte[WireCodec.SizeOf(state)];
        _ = WireCodec.Write(state, bytes);

        first.Enter(() => ((ISwimObserver)first.Serf).MergeRemoteState(bytes, join: false, StreamId.None, _world.Now));

        AssertOldIs(MemberStatus.None);
    }

    [Fact]
    public void A_removal_expires()
    {
        FormAndLoseOld();
        Prune();
        Assert.True(FirstFile.AsSpan().IndexOf(_old.Span) >= 0);

        Run(_memory.TotalSeconds + 60);
        Restart(0, through: 1);

        Assert.Equal(-1, FirstFile.AsSpan().IndexOf(_old.Span));
    }

    [Theory]
    [InlineData(FileOf118, false)]
    [InlineData(FileOf119, true)]
    public void The_files_of_all_releases_are_read(string file, bool hasAppendix)
    {
        FirstFile = Convert.FromHexString(file);

        SimHost host = Start(0);
        Run(1);

        Assert.Equal(["n0", "n2"], host.Serf.MembersOfCluster(_world.Now).Select(member => $"{member.Name}"));
        Assert.Contains(OwnNames, Convert.ToHexString(FirstFile), StringComparison.Ordinal);
        Assert.Equal(hasAppendix, Convert.ToHexString(FirstFile).Contains("026E3309", StringComparison.Ordinal));
    }

    [Fact]
    public void Without_a_snapshot_the_intents_of_a_node_are_later_than_those_of_its_last_run()
    {
        FirstFile = Convert.FromHexString(FileOf119);

        Assert.Contains(new("member_time", "101"), Start(0).Serf.Stats());
    }

    [Fact]
    public void A_node_takes_nothing_from_a_damaged_file_and_replaces_it()
    {
        byte[] damaged = Convert.FromHexString(FileOf119)[..^1];
        FirstFile = damaged;

        Assert.Single(Start(0).Serf.MembersOfCluster(_world.Now));
        Run(1);

        Assert.Equal(damaged, _folder.Files["0.damaged"]);
        Assert.False(new MemberFormat().Unwrap(FirstFile).IsDamaged);
    }

    private static NodeAddress AddressOf(int slot) => NodeAddress.FromIPv4(0x0A000001 + (uint)slot, 7946);

    private static JoinTarget TargetOf(int slot) => new($"{AddressOf(slot)}", AddressOf(slot), null);

    private void FormAndLoseOld(bool pausesAbsent = false)
    {
        Start(0);
        for (int slot = 1; slot < NodeCount; slot++)
        {
            Start(slot);
            Join(slot, through: 0);
        }

        if (pausesAbsent)
        {
            // Nothing waits in its socket either.
            _world.Hosts[Absent]!.Pause();
            _world.Network.Cut(0, Absent, _world.Now + TimeSpan.FromSeconds(40));
            _world.Network.Cut(1, Absent, _world.Now + TimeSpan.FromSeconds(40));
        }

        Kill(Old);
        Run(30);
        AssertOldIs(MemberStatus.Failed);
    }

    private SimHost MergeOnFirst(SerfPushPull state)
    {
        byte[] bytes = new byte[WireCodec.SizeOf(state)];
        _ = WireCodec.Write(state, bytes);
        SimHost first = _world.Hosts[0]!;
        first.Enter(() => ((ISwimObserver)first.Serf).MergeRemoteState(bytes, join: false, StreamId.None, _world.Now));
        return first;
    }

    private void Prune()
    {
        _world.Hosts[0]!.ForceLeave(_old, prune: true);
        Run(5);
        AssertOldIs(MemberStatus.None);
    }

    private SimHost Start(int slot)
    {
        SimHost host = new(_world, slot, AddressOf(slot), Tags.Empty, _world.Random.Seed());
        host.Serf.KeepMembers(_folder, $"{slot}", Write, _world.Now, place: 5);
        _world.Put(host);
        host.Start();
        return host;

        void Write(Func<string?> work, Action<string?, Instant> written) =>
            _world.Schedule(TimeSpan.Zero, () => host.Enter(() => written(work(), _world.Now)));
    }

    private void Join(int slot, int through)
    {
        _world.Hosts[slot]!.Join([TargetOf(through)]);
        Run(5);
    }

    private void Kill(int slot) => _world.Remove(_world.Hosts[slot]!);

    private void Restart(int slot, int through)
    {
        Kill(slot);
        Start(slot);
        Join(slot, through);
    }

    private void Run(double seconds) => _world.RunUntil(_world.Now + TimeSpan.FromSeconds(seconds));

    // As a deploy counts it, which includes nodes that only peers or the file name.
    private MemberStatus StatusOfOld(SimHost host) =>
        host.Serf.MembersOfCluster(_world.Now).Find(member => member.Name == _old)?.Status ?? MemberStatus.None;

    private void AssertOldIs(MemberStatus status) =>
        Assert.All(_world.Hosts.OfType<SimHost>().Where(host => !host.IsPaused), host => Assert.Equal(status, StatusOfOld(host)));
}
