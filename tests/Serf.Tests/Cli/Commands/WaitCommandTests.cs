using System;
using Serf.Cluster.Members;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Cli.Commands;

public sealed class WaitCommandTests : IDisposable
{
    private readonly CliServer _server = new();

    public WaitCommandTests()
    {
        _server.AddMember("db2", 2, MemberStatus.Alive, ("role", "db"));
        _server.AddMember("db1", 1, MemberStatus.Alive, ("role", "db"));
        _server.AddMember("web1", 3, MemberStatus.Alive, ("role", "web"));
        _server.AddMember("db3", 4, MemberStatus.Failed, ("role", "db"));
    }

    public void Dispose() => _server.Dispose();

    [Fact]
    public void It_ends_when_enough_members_are_alive()
    {
        CliRun run = CliRun.Of(_server, "wait", "-alive=2", "-tag=role=db");
        Assert.Equal((0, ""), (run.Status, run.Error));
        Assert.Equal("db1  127.0.0.1:1  alive  role=db\ndb2  127.0.0.1:2  alive  role=db\n", run.Output);
    }

    [Fact]
    public void It_names_those_that_are_there_when_the_time_is_over()
    {
        CliRun run = CliRun.Of(_server, "wait", "-alive=3", "-tag=role=db", "-name=.*1", "-timeout=1ms");
        Assert.Equal(1, run.Status);
        Assert.Equal("db1  127.0.0.1:1  alive  role=db\n", run.Output);
        Assert.Equal("Error: 1 of 3 members are alive after 1ms\n", run.Error);
    }

    [Fact]
    public void It_explains_the_missing_members_that_match()
    {
        Assert.Contains(
            "Hint: db3 is missing", CliRun.Of(_server, "wait", "-alive=3", "-tag=role=db", "-timeout=1ms").Error,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Without_an_agent_it_says_so_when_the_time_is_over() => Assert.Equal(
        (1, "Error connecting to Serf agent: dial tcp 127.0.0.1:1: connect: connection refused\n"),
        CliRun.Of(null, "wait", "-rpc-addr=127.0.0.1:1", "-timeout=300ms").Result);

    [Fact]
    public void For_no_members_it_waits_until_the_agent_answers_and_needs_no_token()
    {
        using CliServer guarded = new() { AuthKey = ByteString.FromText("token") };
        Assert.Equal((1, "Error waiting for members: Authentication required\n"), CliRun.Of(guarded, "wait").Result);
        Assert.Equal((0, ""), CliRun.Of(guarded, "wait", "-alive=0").Result);
        Assert.Equal(
            (1, "Error connecting to Serf agent: dial tcp 127.0.0.1:1: connect: connection refused\n"),
            CliRun.Of(null, "wait", "-rpc-addr=127.0.0.1:1", "-alive=0", "-timeout=300ms").Result);
    }

    [Theory]
    [InlineData("-name=(", "Error: error parsing regexp: missing closing ): `(`\n")]
    [InlineData("-tag=role", "Error: Invalid tag: 'role'\n")]
    [InlineData("-format=xml", "Encoding error: Invalid output format \"xml\"\n")]
    public void A_wrong_flag_is_refused_at_once(string flag, string error) =>
        Assert.Equal((1, error), CliRun.Of(_server, "wait", flag).Result);

    [Fact]
    public void Readiness_needs_no_token_and_its_failure_has_the_reason()
    {
        using CliServer guarded = new() { AuthKey = ByteString.FromText("token"), NotReadyReason = "no route" };
        CliRun run = CliRun.Of(guarded, "wait", "-ready", "-timeout=1ms");
        Assert.Equal((1, "", "Error: after 1ms, the agent is not ready: no route\n"), (run.Status, run.Output, run.Error));

        guarded.NotReadyReason = null;
        Assert.Equal((0, ""), CliRun.Of(guarded, "wait", "-ready").Result);
    }

    [Theory]
    [InlineData("-alive=3", null, 0)]
    [InlineData("-alive=3", "leaving", 1)]
    [InlineData("-alive=4", null, 1)]
    [InlineData("-name=db3", null, 1)]
    [InlineData("-tag=role=cache", null, 1)]
    public void Readiness_and_members_are_both_required(string flag, string? obstacle, int status)
    {
        _server.NotReadyReason = obstacle;
        Assert.Equal(status, CliRun.Of(_server, "wait", "-ready", flag, "-timeout=1ms").Status);
    }
}
