using System;
using System.Collections.Generic;
using System.Text.Json;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Top;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Tests.Cli;

/// <summary>How commands show and count members that have stopped, retired or vanished.</summary>
public sealed class AbsentMemberTests : IDisposable
{
    private const long Hour = 3_600_000;

    private readonly CliServer _server = new();

    public AbsentMemberTests()
    {
        Add("ci1", MemberStatus.Alive, NodeLifetime.Ephemeral, isExpected: false);
        Add("ci2", MemberStatus.Failed, NodeLifetime.Ephemeral, isExpected: false);
        Add("old", MemberStatus.Left, NodeLifetime.Lasting, isExpected: false);
        Add("web1", MemberStatus.Alive, NodeLifetime.Lasting, isExpected: false);
        Add("web2", MemberStatus.Left, NodeLifetime.Lasting, isExpected: true);
    }

    public void Dispose() => _server.Dispose();

    [Fact]
    public void The_list_marks_stopped_and_ephemeral_members_after_the_usual_columns() => Assert.Equal(
        """
        ci1   127.0.0.1:1  alive   a=b  (ephemeral)
        ci2   127.0.0.1:1  failed  a=b  (ephemeral)
        old   127.0.0.1:1  left    a=b
        web1  127.0.0.1:1  alive   a=b
        web2  127.0.0.1:1  left    a=b  (stopped)

        """,
        CliRun.Of(_server, "members").Output);

    [Fact]
    public void The_json_has_the_new_keys_only_for_members_with_a_lifetime()
    {
        _server.AddMember("x", 1, MemberStatus.Failed);
        using JsonDocument json = JsonDocument.Parse(CliRun.Of(_server, "members", "-format=json").Output);

        Assert.Equal(
            ["ephemeral False", "ephemeral False", "lasting False", "lasting False", "lasting True", ""],
            json.RootElement.GetProperty("members").EnumerateArray().Select(member => string.Join(
                ' ', member.EnumerateObject().Where(key => key.Name is "lifetime" or "expected").Select(key => key.Value))));
    }

    [Fact]
    public void Only_a_client_that_deploys_leaves_out_an_overdue_server()
    {
        _server.MemberList[^1] = _server.MemberList[^1] with { IsOverdue = true };
        using RpcClient client = RpcClient.Connect(_server.Address, "");
        Assert.Contains(client.MembersOfCluster(), member => member is { IsOverdue: true, IsExpected: true });

        client.OmitsOverdue = true;

        Assert.DoesNotContain(client.MembersOfCluster(), member => member.IsExpected);
    }

    [Fact]
    public void A_client_that_asks_for_no_details_gets_none()
    {
        using RpcClient client = RpcClient.Connect(_server.Address, "");
        Assert.Equal(-1, client.Call(RpcCommands.Members).Body.AsSpan().IndexOf("Lifetime"u8));
    }

    [Theory]
    [InlineData("web2", "n: 2 alive, 1 left, 1 stopped, 1 vanished, 1 alarm", true)]
    [InlineData("", "n: 2 alive, 1 left, 1 vanished", false)]
    public void Top_is_red_for_a_stopped_member_and_not_for_a_vanished_one(string stopped, string summary, bool isBad)
    {
        List<RpcMember> members = Members().FindAll(member => !member.IsExpected || $"{member.Name}" == stopped);

        // An agent applies the same rules, and answers with an empty report if they find nothing.
        TopState state = new TopState("n", members, null, null).WithMemberAlarms();
        ScreenRow first = TopLayout.Draw(state with { Alarms = state.Alarms ?? new([], []) }, Hour)[0];

        Assert.Equal(new ScreenRow(summary, isBad ? Colour.Bad : Colour.Good), first);
    }

    [Fact]
    public void A_dry_run_lists_the_stopped_member_and_needs_no_hint_for_those_that_are_gone() => Assert.Equal(
        new CliRun(0, "Event: deploy\nNodes: ci1, web1, web2 (stopped)\n", "Dry run: nothing was sent\n"),
        CliRun.Of(_server, "event", "-dry-run", "deploy"));

    [Fact]
    public void A_rollout_has_no_place_for_those_that_are_gone() => Assert.Equal(
        "Event: deploy\nBatch 1 of 3: ci1\nBatch 2 of 3: web1\nBatch 3 of 3: web2 (stopped)\n",
        CliRun.Of(_server, "event", "-dry-run", "-batch=1", "deploy").Output);

    [Fact]
    public void Stopped_members_keep_a_rollout_from_starting()
    {
        Add("web3", MemberStatus.Left, NodeLifetime.Lasting, isExpected: true);

        CliRun run = CliRun.Of(_server, "event", "-dry-run", "-batch=1", "deploy");

        Assert.Equal((1, "Error: 2 of 4 nodes are down, more than one batch: web2, web3. Nothing was sent\n"), run.Result);
        Assert.Contains("web3 has been missing since 1970-01-01 01:00:00Z (stopped ", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("100%", 1, "use -expect=alive")]
    [InlineData("2", 1, "lower -expect")]
    [InlineData("alive", 0, null)]
    public void A_wait_that_a_member_fails_tells_how_to_go_on(string expected, int status, string? remedy)
    {
        _server.Reports.AddRange([("web1", new(RunState.Ended, [])), ("web2", new EventReport(RunState.Down, []))]);

        CliRun run = CliRun.Of(_server, "event", "-wait", "-expect=" + expected, "deploy");

        Assert.Equal(status, run.Status);
        Assert.Matches(
            remedy is null ? "^$" : $"^Hint: web2 has been missing since .*\nHint: .* -prune web2\nHint: .* it, {remedy}\n",
            run.Error);
    }

    [Fact]
    public void A_rotation_that_fails_explains_only_the_members_that_are_expected()
    {
        _server.Refusal = "members are away: web2";

        Assert.Matches("^Hint: web2 has been .*\nHint: if web2 .*\nHint: .* use -force.*\n$", CliRun.Of(_server, "keys", "-rotate").Error);
    }

    [Fact]
    public void The_hints_are_bounded_and_begin_with_the_longest_absence()
    {
        _server.MemberList.RemoveRange(0, 3);
        for (int number = 1; number <= 1000; number++)
        {
            Add($"n{number}", MemberStatus.Failed, NodeLifetime.Unspecified, isExpected: true, since: Hour + (number * 60_000));
        }

        Assert.Equal(
            [
                "web2 has been missing since 1970-01-01 01:00:00Z (stopped 2d ago)",
                "n1 has been missing since 1970-01-01 01:01:00Z (failed 1d ago)",
                "n2 has been missing since 1970-01-01 01:02:00Z (failed 1d ago)",
                "n3 has been missing since 1970-01-01 01:03:00Z (failed 1d ago)",
                "n4 has been missing since 1970-01-01 01:04:00Z (failed 1d ago)",
                "996 more are missing; see 'serf members -detailed'",
                "this node sees no other live member, so it may be the one that is cut off",
                "remove each one that is gone for good: serf force-leave -prune NAME",
                "to go on without them, use -force",
            ],
            MissingHints.Lines(Members(), static _ => true, "use -force", 49 * Hour));
    }

    [Fact]
    public void A_name_in_the_hints_stays_text()
    {
        _server.MemberList.Clear();
        Add("-a;\e", MemberStatus.Failed, NodeLifetime.Unspecified, isExpected: true, since: 0);

        Assert.Equal(
            [
                @"-a;\x1b is missing (failed); the agent does not know since when",
                @"if -a;\x1b is gone for good, remove it: serf force-leave -prune -- ""$(printf '\055a;\033')""",
            ],
            MissingHints.Lines(Members(), static _ => true, remedy: null, Hour));
    }

    private List<RpcMember> Members() => [.. new RpcMembers(_server.MemberList, isDetailed: true)];

    private void Add(string name, MemberStatus status, NodeLifetime lifetime, bool isExpected, long since = Hour)
    {
        _server.AddMember(name, 1, status, ("a", "b"));
        _server.MemberList[^1] = _server.MemberList[^1] with { Lifetime = lifetime, IsExpected = isExpected, Since = since };
    }
}
