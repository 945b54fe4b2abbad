using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Watch;
using Serf.Cluster.Members;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Cli.Watch;

/// <summary>Each letter is a member.</summary>
public sealed class MemberListDebouncerTests
{
    private readonly List<string> _told = [];
    private MemberListDebouncer _list;

    public MemberListDebouncerTests() => _list = new MemberListDebouncer(0, 50, 60_000, _told.Add);

    [Fact]
    public void Without_rules_it_is_the_list_of_the_agent()
    {
        _list = new MemberListDebouncer(0, 100, 60_000, _told.Add);
        Check((0, "abcd", "abcd"), (200, "ab", "ab"), (400, "", ""), (600, "e", "e"));
        Assert.Empty(_told);
    }

    [Fact]
    public void A_member_goes_after_the_settle_time_which_a_return_begins_anew()
    {
        _list = new MemberListDebouncer(5000, 100, 60_000, _told.Add);
        Check((0, "ab", "ab"), (1000, "ac", "abc"), (5000, "abc", "abc"), (5500, "ac", "abc"));
        Check((10_499, "ac", "abc"), (10_500, "ac", "ac"));
    }

    [Fact]
    public void A_change_comes_at_once_and_a_missing_member_stays_as_last_seen()
    {
        _list = new MemberListDebouncer(5000, 100, 60_000, _told.Add);
        _list.Update([Member('a')], 0);
        Assert.Equal("leaving", Assert.Single(_list.Update([Member('a') with { Status = "leaving" }], 1)).Status);
        Assert.Equal("leaving", Assert.Single(_list.Update([], 2)).Status);
    }

    [Fact]
    public void Exactly_the_share_may_go_and_more_of_them_later()
    {
        Check((0, "abcd", "abcd"), (200, "ab", "ab"), (2400, "a", "a"));
        Assert.Empty(_told);
    }

    [Fact]
    public void More_than_the_share_is_held_until_the_time_is_over_and_new_members_come_meanwhile()
    {
        Check((0, "abcd", "abcd"), (1000, "a", "abcd"), (2000, "ae", "abcde"), (60_999, "ae", "abcde"));
        Check((61_000, "ae", "ae"), (61_200, "a", "a"));
        Assert.Equal(
            ["3 of 4 members are gone at once, keeping the old list for up to 1m0s", "3 of 5 members are gone, switching to the new list"],
            _told);
    }

    [Fact]
    public void Deaths_that_trickle_in_count_together() =>
        Check((0, "abcd", "abcd"), (1000, "abc", "abc"), (2000, "ab", "ab"), (3000, "a", "abcd"), (9000, "", "abcd"));

    [Fact]
    public void Members_that_return_one_by_one_change_nothing()
    {
        Check((0, "abcd", "abcd"), (200, "", "abcd"), (5000, "a", "abcd"), (5500, "abc", "abcd"), (6900, "abcd", "abcd"));
        Assert.Equal("all members are back", _told[^1]);
        Check((7000, "abc", "abc"));
    }

    [Fact]
    public void One_that_does_not_return_with_the_others_goes_soon() =>
        Check((0, "abcd", "abcd"), (200, "", "abcd"), (400, "abc", "abcd"), (2200, "abc", "abc"));

    [Fact]
    public void An_absence_within_the_settle_time_begins_no_hold()
    {
        _list = new MemberListDebouncer(1000, 50, 60_000, _told.Add);
        Check((0, "ab", "ab"), (200, "", "ab"), (1000, "", "ab"), (1200, "ab", "ab"));
        Assert.Empty(_told);
    }

    [Fact]
    public void A_late_look_does_not_get_around_the_hold()
    {
        _list = new MemberListDebouncer(1000, 50, 60_000, _told.Add);
        Check((0, "ab", "ab"), (200, "", "ab"), (30_000, "", "ab"), (90_000, "", ""));
    }

    [Fact]
    public void An_agent_that_has_rejoined_gets_time_to_learn_of_the_rest()
    {
        _list = new MemberListDebouncer(0, 100, 60_000, _told.Add);
        Check((0, "abcd", "abcd"), (200, "abc", "abc"));
        _list.RecordGap();
        Check((1000, "a", "abc"), (2000, "ab", "abc"), (3000, "b", "bc"), (5999, "b", "bc"), (6000, "b", "b"));
    }

    [Fact]
    public void An_agent_that_comes_back_alone_is_cut_off_if_the_list_has_others()
    {
        Check((0, "a", "a"));
        Assert.False(_list.MayBeCutOff);
        _list.RecordGap();
        Assert.True(_list.MayBeCutOff);
        Assert.True(_list.IsCutOff([Member('x'), Member('a') with { Status = "failed" }]));
        Assert.False(_list.IsCutOff([Member('x'), Member('y')]));
        Assert.False(_list.IsCutOff([Member('a')]));

        _list = new MemberListDebouncer(0, 100, 60_000, _told.Add);
        _list.RecordGap();
        Assert.False(_list.MayBeCutOff);
    }

    private static RpcMember Member(char name) => new() { Name = ByteString.FromText(name.ToString()), Status = "alive" };

    private void Check(params (long Now, string Present, string Expected)[] steps)
    {
        foreach ((long now, string present, string expected) in steps)
        {
            List<RpcMember> list = _list.Update([.. present.Select(Member)], now);
            Assert.Equal((now, expected), (now, string.Concat(list.Select(member => member.Name.ToString()).Order())));
        }
    }
}
