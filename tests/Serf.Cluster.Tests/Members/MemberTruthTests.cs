using System;
using System.Collections.Generic;
using Serf.Cluster.Delivery;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation;
using Serf.Simulation.Checkers;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Members;

/// <summary>Applying the merged member events gives the members as they are.</summary>
public sealed class MemberTruthTests
{
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(1);
    private readonly RecordingEffects _effects = new();
    private readonly MemberCoalescer _members;
    private readonly SortedDictionary<ByteString, MemberInfo> _list = [];
    private Instant _now = new(1_000_000_000);

    public MemberTruthTests() => _members = new(TimeSpan.FromSeconds(3), Quiet, _effects);

    [Theory]

    // A window each; + joins, ~ has new tags, - leaves, ! fails, x is reaped; the digit is the address or the tags.
    [InlineData("+1 ~2", "member-join a 1/2")]
    [InlineData("+1 | ~2 ~3", "member-join a 1/1; member-update a 1/3")]
    [InlineData("+1 | -1 +1", "member-join a 1/1; member-leave a 1/1; member-join a 1/1")]
    [InlineData("+1 | -1 +1 ~2", "member-join a 1/1; member-leave a 1/1; member-join a 1/2")]
    [InlineData("+1 | -1 +2", "member-join a 1/1; member-leave a 1/1; member-join a 2/2")]
    [InlineData("+1 | !1 +1", "member-join a 1/1")]
    [InlineData("+1 | !1 +1 ~2", "member-join a 1/1; member-update a 1/2")]
    [InlineData("+1 | !1 +2", "member-join a 1/1; member-failed a 1/1; member-join a 2/2")]
    [InlineData("+1 | ~2 ~1 | !1 +1", "member-join a 1/1; member-update a 1/1")]
    [InlineData("+1 | !1 -1", "member-join a 1/1; member-failed a 1/1; member-leave a 1/1")]
    [InlineData("+1 | !1 | +1 !1", "member-join a 1/1; member-failed a 1/1")]
    [InlineData("+1 | !1 | +2 !2", "member-join a 1/1; member-failed a 1/1; member-failed a 2/2")]
    [InlineData("+1 | !1 | x1 +1", "member-join a 1/1; member-failed a 1/1; member-reap a 1/1; member-join a 1/1")]
    [InlineData("+1 | !1 | -1 x1", "member-join a 1/1; member-failed a 1/1; member-leave a 1/1; member-reap a 1/1")]
    [InlineData("+1 | !1 +2 !2 +3", "member-join a 1/1; member-failed a 1/1; member-failed a 2/2; member-join a 3/3")]
    [InlineData("+1 !1 +1", "member-join a 1/1")]
    [InlineData("+1 -1", "member-leave a 1/1")]
    [InlineData("+1 | -1 +1 !1", "member-join a 1/1; member-leave a 1/1; member-failed a 1/1")]
    public void Of_a_window_that_is_told_which_leads_to_the_present(string history, string told)
    {
        foreach (string step in history.Split(' '))
        {
            if (step == "|")
            {
                Pass();
            }
            else
            {
                Change("a", step[0], step[1] - '0');
            }
        }

        Pass();
        Assert.Equal(told, string.Join("; ", _effects.Events.Select(Describe)));
    }

    [Fact]
    public void Several_members_are_told_of_in_one_event_of_each_kind()
    {
        foreach (string name in new[] { "a", "b", "c" })
        {
            Change(name, '+', 1);
        }

        Pass();
        _effects.Events.Clear();
        Change("a", '-', 1);
        Change("b", '!', 1);
        Change("d", '+', 1);
        Change("a", '+', 2);
        Change("b", '-', 1);
        Change("c", '~', 2);
        Pass();
        Assert.Equal(
            ["member-failed b 1/1", "member-leave a 1/1 b 1/1", "member-update c 1/2", "member-join a 2/2 d 1/1"],
            _effects.Events.Select(Describe));
    }

    [Fact]
    public void A_leave_comes_with_the_join_that_a_user_event_waits_for()
    {
        Change("a", '+', 1);
        Change("b", '+', 1);
        Pass();
        _effects.Events.Clear();
        Change("a", '-', 1);
        Change("b", '-', 1);
        Change("a", '+', 1);
        _members.ReleaseJoins();
        Assert.Equal(["member-leave a 1/1", "member-join a 1/1"], _effects.Events.Select(Describe));
        _members.Flush();
        Assert.Equal("member-leave b 1/1", Describe(_effects.Events[^1]));
    }

    [Fact]
    public void A_failure_that_a_list_has_shown_is_told_although_it_is_over()
    {
        Change("a", '+', 1);
        Pass();
        _effects.Events.Clear();
        Change("a", '!', 1);
        _members.OnMembersListed();
        Change("a", '+', 1);
        Pass();
        Assert.Equal(["member-failed a 1/1", "member-join a 1/1"], _effects.Events.Select(Describe));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [Trait("Category", "Long")]
    public void Whatever_happens_in_whatever_windows_nobody_is_left_with_a_wrong_member(ulong seed)
    {
        SimRandom random = new(seed);
        MemberViewChecker everything = new();
        MemberViewChecker balancer = new(hearsAll: false);
        MemberViewChecker late = new();
        MemberBacklog backlog = new(100);
        for (int round = 0; round < 3000; round++)
        {
            MemberViewChecker client = new();
            for (int count = random.Below(12); count > 0; count--)
            {
                Happen("n" + random.Below(5), random);
                if (random.Below(8) == 0)
                {
                    _members.ReleaseJoins();
                }
            }

            // A client begins with a list in the middle of a window.
            int heard = _effects.Events.Count;
            client.Begin([.. _list.Values]);
            _members.OnMembersListed();
            Happen("n" + random.Below(5), random);
            Happen("n" + random.Below(5), random);
            Pass();
            for (int index = 0; index < _effects.Events.Count; index++)
            {
                MemberEvent told = (MemberEvent)_effects.Events[index];
                Assert.Null(everything.Observe(told));
                Assert.Null(balancer.Observe(told));
                backlog.Add(told);
                if (index >= heard)
                {
                    // It may receive an event for what it already knows from the list.
                    _ = client.Observe(told);
                }
            }

            _effects.Events.Clear();
            Assert.Null(everything.Compare([.. _list.Values]));
            Assert.Null(balancer.Compare([.. _list.Values]));
            Assert.Null(client.Compare([.. _list.Values]));
            if (random.Below(10) == 0)
            {
                Assert.All(backlog.Take(), told => Assert.Null(late.Observe(told)));
                Assert.Null(late.Compare([.. _list.Values]));
            }
        }
    }

    // Something that can happen to a member as it is.
    private void Happen(string name, SimRandom random)
    {
        MemberStatus status = _list.GetValueOrDefault(ByteString.FromText(name))?.Status ?? MemberStatus.None;
        string possible = status switch
        {
            MemberStatus.Alive => "~-!",
            MemberStatus.Failed => "+-x",
            MemberStatus.Left => "+x",
            _ => "+",
        };
        Change(name, possible[random.Below(possible.Length)], 1 + random.Below(2));
    }

    private void Change(string name, char change, int number)
    {
        ByteString key = ByteString.FromText(name);
        Tags tags = SerfHost.TagsOf(("v", number.ToString(System.Globalization.CultureInfo.InvariantCulture)));
        MemberInfo before = _list.GetValueOrDefault(key)
            ?? new MemberInfo(key, default, tags, MemberStatus.None, default);
        MemberInfo up = before with { Tags = tags, Status = MemberStatus.Alive };
        (SerfEventKind kind, MemberInfo after) = change switch
        {
            '+' => (SerfEventKind.MemberJoin, up with { Address = NodeAddress.FromIPv4((uint)number, 7946) }),
            '~' => (SerfEventKind.MemberUpdate, up),
            '-' => (SerfEventKind.MemberLeave, before with { Status = MemberStatus.Left }),
            '!' => (SerfEventKind.MemberFailed, before with { Status = MemberStatus.Failed }),
            _ => (SerfEventKind.MemberReap, before),
        };
        _list[key] = after;
        if (change == 'x')
        {
            _list.Remove(key);
        }

        _members.Absorb(new MemberEvent(kind, [after]), _now);
    }

    private void Pass()
    {
        _now += Quiet;
        _members.Advance(_now);
    }

    private static string Describe(SerfEvent serfEvent) => serfEvent + " " + string.Join(
        ' ',
        ((MemberEvent)serfEvent).Members.Select(member =>
            $"{member.Name} {member.Address.IpText()[^1]}/{member.Tags["v"u8]}"));
}
